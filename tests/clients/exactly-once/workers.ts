// The processes of a client under test.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'

const OUTPUT_CHARACTERS_MAX = 4_000

/** Logs an event of the client or the broker. */
export type LogProgress = (line: string) => void

/** One process for each command. */
export class Workers {
  readonly #workers: Worker[]
  readonly #commands: readonly (readonly string[])[]
  readonly #log: LogProgress
  #killCount = 0

  constructor(commands: readonly (readonly string[])[], log: LogProgress) {
    this.#commands = commands
    this.#log = log
    this.#workers = commands.map(command => new Worker(command, log))
  }

  /** The tail of each process's output. */
  get said(): string {
    return this.#workers.map(({ said }) => said).join('\n')
  }

  get hasOneEnded(): boolean {
    return this.#workers.some(({ hasEnded }) => hasEnded)
  }

  /** Kills the next process in turn with SIGKILL, and restarts it. Does nothing if there is only one process. */
  async killOne(): Promise<void> {
    if (this.#workers.length < 2) return
    const index = this.#killCount++ % this.#workers.length
    await this.#workers[index]?.kill()
    this.#workers[index] = new Worker(this.#commands[index] as readonly string[], this.#log)
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#workers.map(worker => worker.kill()))
  }
}

class Worker {
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>
  said = ''

  constructor([command = '', ...args]: readonly string[], log: LogProgress) {
    this.#child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    this.#exited = once(this.#child, 'exit')
    const end = (): void => void this.#child.kill('SIGKILL')
    process.on('exit', end)
    this.#child.once('exit', () => process.off('exit', end))
    const note = (chunk: Buffer): void => {
      this.said = (this.said + chunk.toString()).slice(-OUTPUT_CHARACTERS_MAX)
      log(chunk.toString().trimEnd())
    }
    this.#child.stdout?.on('data', note)
    this.#child.stderr?.on('data', note)
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null
  }

  async kill(): Promise<void> {
    if (!this.hasEnded) this.#child.kill('SIGKILL')
    await this.#exited
  }
}
