// A child process of a long test. Its output is kept, and it does not outlive the test.
import { type ChildProcess, spawn } from 'node:child_process'
import { reapOnExit } from '@streambus/testkit/reaper'
import { until, withTimeout } from '../../tools/wait.ts'
import type { Cleanup } from '../faults/durability/cleanup.ts'

const WAIT_MS_MAX = 180_000
const TAIL_CHARACTERS = 2_000

interface ProgramOptions {
  readonly name: string
  readonly cleanup: Cleanup
  readonly env: NodeJS.ProcessEnv
  readonly onOutput: (text: string) => void
}

export class Program {
  /** Both stdout and stderr. */
  output = ''
  isRunning = true
  readonly #name: string
  readonly #child: ChildProcess
  /** Resolves with the exit code or the signal. */
  readonly #closed: Promise<number | string | null>

  constructor([command = '', ...args]: readonly string[], { name, cleanup, env, onOutput }: ProgramOptions) {
    const child = spawn(command, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    const append = (text: string): void => {
      this.output += text
      onOutput(text)
    }
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', append)
    child.on('error', error => append(error.message)).once('close', () => (this.isRunning = false))
    if (child.pid !== undefined) child.once('exit', reapOnExit(child.pid))
    this.#name = name
    this.#child = child
    this.#closed = new Promise(resolve => child.once('close', (code, signal) => resolve(code ?? signal)))
    cleanup.add(name, () => this.kill())
  }

  get pid(): number {
    return this.#child.pid as number
  }

  /** Rejects if the program exits without having printed `pattern`. */
  async untilPrinted(pattern: RegExp): Promise<void> {
    await until(() => pattern.test(this.output) || !this.isRunning, `${this.#name} prints ${pattern}`, WAIT_MS_MAX)
    if (!pattern.test(this.output)) this.checkRunning()
  }

  checkRunning(): void {
    if (!this.isRunning) throw this.#error('has exited unexpectedly')
  }

  /** Waits for exit code 0, and resolves with the output. */
  async completed(timeoutMs = WAIT_MS_MAX): Promise<string> {
    const status = await withTimeout(this.#closed, `the exit of ${this.#name}`, timeoutMs)
    if (status !== 0) throw this.#error(`has exited with ${status}`)
    return this.output
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  /** Resolves when the program has exited, with any status. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal)
    await this.#closed
  }

  #error(problem: string): Error {
    return new Error(`${this.#name} ${problem}; its output ends with:\n${this.output.slice(-TAIL_CHARACTERS)}`)
  }
}
