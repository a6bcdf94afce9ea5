// A shell command on a pseudo-terminal, in which a test can press Ctrl-C. Needs `script` from util-linux.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { stripVTControlCharacters } from 'node:util'
import { reapOnExit } from '@streambus/testkit/reaper'
import { eventually, withTimeout } from '../../../tools/wait.ts'
import { isOnPath } from '../../support/installed.ts'

/** Long enough for `npm start` to install the dependencies. */
const WAIT_MS_MAX = 300_000
const STOP_MS_MAX = 60_000
const TAIL_CHARACTERS = 2_000

export async function hasTerminals(): Promise<boolean> {
  return process.platform === 'linux' && (await isOnPath('script'))
}

export class TerminalCommand {
  readonly command: string
  readonly #child: ChildProcessWithoutNullStreams
  readonly #closed: Promise<number | null>
  #output = ''
  #isRunning = true

  constructor(command: string, { cwd, env }: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }) {
    this.command = command
    // Like an interactive shell, this one survives Ctrl-C and reports the command's exit code.
    const args = ['--quiet', '--return', '--flush', '--command', `trap : INT; ${command}`, '/dev/null']
    const child = spawn('script', args, { cwd, env: { ...env, SHELL: '/bin/sh' } })
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (this.#output += text))
    // The command may exit just before Ctrl-C.
    child.stdin.on('error', () => {})
    if (child.pid !== undefined) child.once('exit', reapOnExit(child.pid))
    this.#child = child
    this.#closed = new Promise(resolve => child.once('close', resolve))
    child.once('close', () => (this.#isRunning = false))
  }

  /** Without colors and carriage returns. */
  get output(): string {
    return stripVTControlCharacters(this.#output).replaceAll('\r', '')
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Rejects if the command exits without having printed `pattern`. */
  async untilPrinted(pattern: RegExp, timeoutMs = WAIT_MS_MAX): Promise<void> {
    const check = (): void => {
      if (!pattern.test(this.output)) throw this.#error(`has not printed ${pattern}`)
    }
    await eventually(() => (this.#isRunning ? check() : undefined), timeoutMs)
    check()
  }

  /** Waits for exit code 0. */
  async completed(): Promise<void> {
    const code = await withTimeout(this.#closed, `the exit of "${this.command}"`, STOP_MS_MAX)
    if (code !== 0) throw this.#error(`has exited with ${code}`)
  }

  /** Presses Ctrl-C, and waits for a graceful shutdown. */
  async interrupt(): Promise<void> {
    if (!this.#isRunning) throw this.#error('has exited before Ctrl-C')
    this.#child.stdin.write('\u0003')
    await this.completed()
  }

  /** For the cleanup. If Ctrl-C does not stop the command, closes the terminal. */
  async close(): Promise<void> {
    if (this.#isRunning) await this.interrupt().catch(() => this.#child.kill('SIGKILL'))
    await this.#closed
  }

  #error(problem: string): Error {
    return new Error(`"${this.command}" ${problem}; its output ends with:\n${this.output.slice(-TAIL_CHARACTERS)}`)
  }
}
