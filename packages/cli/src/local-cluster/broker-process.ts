// One broker process of a local cluster, restarted if it exits.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Clock, Timer } from '@streambus/base'

const MAIN = fileURLToPath(new URL('../../bin/streambus.js', import.meta.url))
/** The restart delay, which is long enough to observe a failover. */
const RESTART_MS = 2_000

export interface BrokerProcessOptions {
  readonly clock: Clock
  /** Arguments of `streambus start`. */
  readonly args: readonly string[]
  /** Receives the broker's log lines and notices about the process. */
  readonly log: (line: string) => void
}

export class BrokerProcess {
  readonly #options: BrokerProcessOptions
  #child: ChildProcess | null = null
  #restart: Timer | null = null
  #isStopping = false

  constructor(options: BrokerProcessOptions) {
    this.#options = options
  }

  /** Resolves with its ready line, or with its exit code when it cannot start. */
  async start(): Promise<string | number> {
    const { args, log, clock } = this.#options
    // A separate process group: Ctrl-C signals the terminal's whole group, but the brokers must stop one at a time.
    const child = spawn(process.execPath, [...process.execArgv, MAIN, 'start', ...args, '--with-parent'], {
      detached: true,
      windowsHide: true,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc']
    })
    this.#child = child
    const exited = once(child, 'exit') as Promise<[number | null, string | null]>
    createInterface({ input: child.stderr as NodeJS.ReadableStream }).on('line', log)
    const lines = createInterface({ input: child.stdout as NodeJS.ReadableStream })
    const ready = once(lines, 'line') as Promise<[string]>
    const [first] = await Promise.race([ready, exited])
    if (typeof first !== 'string') {
      this.#child = null
      return first ?? 1
    }
    void exited.then(([code, signal]) => {
      this.#child = null
      if (this.#isStopping) return
      log(`exited (${signal ?? `exit code ${code}`}); restarting in ${RESTART_MS / 1000} s`)
      this.#restart = clock.after(RESTART_MS, () => void this.start())
    })
    return first
  }

  /** Shuts the broker down gracefully. Resolves when it has exited. */
  async stop(): Promise<void> {
    this.#isStopping = true
    this.#restart?.cancel()
    const child = this.#child
    if (child === null) return
    const exited = once(child, 'exit')
    // Not SIGTERM, which on Windows terminates the process without a graceful shutdown.
    if (child.connected) child.disconnect()
    await exited
  }
}
