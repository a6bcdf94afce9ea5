// One broker process of a local cluster, restarted if it exits.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Clock, Timer } from '@streambus/base'

const CLI_PATH = fileURLToPath(new URL('../../bin/streambus.js', import.meta.url))

export interface BrokerProcessOptions {
  readonly clock: Clock
  /** Arguments of `streambus start`. */
  readonly args: readonly string[]
  readonly restartDelayMs: number
  /** Receives the broker's log lines and notices about the process. */
  readonly log: (line: string) => void
}

export class BrokerProcess {
  readonly #options: BrokerProcessOptions
  #child: ChildProcess | null = null
  #restartTimer: Timer | null = null
  #isStopping = false

  constructor(options: BrokerProcessOptions) {
    this.#options = options
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** Resolves with the broker's "ready" output line, or with its exit code if it cannot start. */
  async start(): Promise<string | number> {
    const { args, log, clock, restartDelayMs } = this.#options
    // A separate process group: Ctrl-C signals the terminal's whole group, but the brokers must stop one at a time.
    const child = spawn(process.execPath, [...process.execArgv, CLI_PATH, 'start', ...args, '--with-parent'], {
      detached: true,
      windowsHide: true,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc']
    })
    this.#child = child
    const exitEvent = once(child, 'exit') as Promise<[number | null, string | null]>
    createInterface({ input: child.stderr as NodeJS.ReadableStream }).on('line', log)
    const lines = createInterface({ input: child.stdout as NodeJS.ReadableStream })
    const readyEvent = once(lines, 'line') as Promise<[string]>
    const [lineOrExitCode] = await Promise.race([readyEvent, exitEvent])
    if (typeof lineOrExitCode !== 'string') {
      this.#child = null
      return lineOrExitCode ?? 1
    }
    void exitEvent.then(([code, signal]) => {
      this.#child = null
      if (this.#isStopping) return
      log(`exited (${signal ?? `exit code ${code}`}); restarting in ${restartDelayMs / 1000} s`)
      this.#restartTimer = clock.after(restartDelayMs, () => void this.#restart())
    })
    return lineOrExitCode
  }

  async #restart(): Promise<void> {
    const result = await this.start()
    if (this.#isStopping) return
    const isRunning = typeof result === 'string'
    this.#options.log(
      isRunning ? `restarted (pid ${this.pid})` : `could not restart (exit code ${result}), and stays down`
    )
  }

  /** Shuts the broker down gracefully. Resolves when it has exited. */
  async stop(): Promise<void> {
    this.#isStopping = true
    this.#restartTimer?.cancel()
    const child = this.#child
    if (child === null) return
    const exitEvent = once(child, 'exit')
    // Close the IPC channel instead of sending SIGTERM, which on Windows skips the graceful shutdown.
    if (child.connected) child.disconnect()
    await exitEvent
  }
}
