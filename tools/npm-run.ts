// Runs an npm script of this repository as a child process.
import { spawn } from 'node:child_process'

export interface NpmRunOptions {
  readonly args?: readonly string[]
  readonly env?: NodeJS.ProcessEnv
  /** Returns stdout and stderr as `output` instead of printing them. */
  readonly capture?: boolean
}

export function npmRun(script: string, options: NpmRunOptions = {}): Promise<{ passed: boolean; output: string }> {
  const { args = [], env = process.env, capture = false } = options
  const child = spawn('npm', ['run', '--silent', script, '--', ...args], {
    stdio: capture ? ['ignore', 'pipe', 'pipe'] : 'inherit',
    shell: process.platform === 'win32',
    env
  })
  const chunks: Buffer[] = []
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk: Buffer) => chunks.push(chunk))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', code => resolve({ passed: code === 0, output: Buffer.concat(chunks).toString() }))
  })
}
