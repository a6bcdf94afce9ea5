// Runs an npm script of this repository as a child process.
import { spawn } from 'node:child_process'
import path from 'node:path'

export interface NpmRunOptions {
  readonly args?: readonly string[]
  readonly env?: NodeJS.ProcessEnv
  /** Returns stdout and stderr as `output` instead of printing them. */
  readonly capture?: boolean
}

/** The program and arguments that run npm without a shell. On Windows `npm` is a batch file, which needs one. */
export function npmCommand(args: readonly string[]): [program: string, args: string[]] {
  if (process.platform !== 'win32') return ['npm', [...args]]
  const bundled = path.join(path.dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js')
  return [process.execPath, [process.env['npm_execpath'] ?? bundled, ...args]]
}

export function npmRun(script: string, options: NpmRunOptions = {}): Promise<{ passed: boolean; output: string }> {
  const { args = [], env = process.env, capture = false } = options
  const child = spawn(...npmCommand(['run', '--silent', script, '--', ...args]), {
    stdio: capture ? ['ignore', 'pipe', 'pipe'] : 'inherit',
    env
  })
  const chunks: Buffer[] = []
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk: Buffer) => chunks.push(chunk))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', code => resolve({ passed: code === 0, output: Buffer.concat(chunks).toString() }))
  })
}
