// Runs seeds in a warm child process, and replaces the process when a mutant hangs or crashes it.
import { type ChildProcess, fork } from 'node:child_process'

/** A seed takes well under a second. The margin is for a cold process on a busy machine. */
const WATCHDOG_MS = 60_000
/** Ends an endless loop that allocates before it affects the machine. */
const HEAP_MB_MAX = 1_024

export interface SeedRequest {
  readonly seed: number
  /** Null: a baseline run. */
  readonly mutantId: string | null
  readonly isTraced?: boolean
}

export interface SeedResult {
  /** The violated invariant, HANG or PROCESS_EXIT; null: the seed passes. */
  readonly failure: string | null
  /** The mutants that would have changed a value in this baseline run. */
  readonly infected: readonly string[]
  /** The trace, or the error output of a process that has failed. */
  readonly lines: readonly string[]
}

export interface Simulator {
  /** One run at a time. */
  run(request: SeedRequest): Promise<SeedResult>
  /** Ends the process. The next run starts a new one. */
  stop(): void
}

export class SimulatorProcess implements Simulator {
  readonly #script: URL
  readonly #watchdogMs: number
  #child: ChildProcess | null = null
  #stderr = ''

  constructor(script = new URL('./seed-worker.ts', import.meta.url), watchdogMs = WATCHDOG_MS) {
    this.#script = script
    this.#watchdogMs = watchdogMs
  }

  async run(request: SeedRequest): Promise<SeedResult> {
    const child = this.#child ?? (await this.#start())
    this.#stderr = ''
    child.send(request)
    return this.#nextMessage(child, this.#watchdogMs)
  }

  stop(): void {
    this.#child?.kill('SIGKILL')
    this.#child = null
  }

  /** Throws if the simulator does not load, because that is no evidence against a mutant. */
  async #start(): Promise<ChildProcess> {
    const execArgv = [`--max-old-space-size=${HEAP_MB_MAX}`]
    const child = fork(this.#script, { execArgv, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
    this.#child = child
    child.stderr?.on('data', chunk => (this.#stderr += chunk))
    await this.#nextMessage(child, WATCHDOG_MS)
    if (this.#child === null) throw new Error(`the simulator does not start:\n${this.#stderr}`)
    return child
  }

  #nextMessage(child: ChildProcess, timeoutMs: number): Promise<SeedResult> {
    return new Promise(resolve => {
      const finish = (result: SeedResult): void => {
        clearTimeout(watchdog)
        child.off('message', finish).off('close', onClose)
        resolve(result)
      }
      const fail = (failure: string): void => {
        this.stop()
        finish({ failure, infected: [], lines: [this.#stderr] })
      }
      const onClose = (): void => fail('PROCESS_EXIT')
      const watchdog = setTimeout(() => fail('HANG'), timeoutMs)
      child.on('message', finish).on('close', onClose)
    })
  }
}
