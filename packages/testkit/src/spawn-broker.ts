// Runs a broker in a process of its own, which tests can kill and restart on the same data.
import fs from 'node:fs'
import type { AgentCommands } from './agent/agent.ts'
import {
  checkSetupOptions,
  PROCESS_OPTIONS,
  type ProcessOptions,
  rejectMemoryWithDataDir,
  type SetupOptions
} from './setup/options.ts'
import { ProcessNode } from './setup/process-node.ts'
import { Setup } from './setup/setup.ts'
import { TestSetup } from './setup/test-setup.ts'

/** The settings in `config` reach the broker as environment variables. */
export interface SpawnOptions extends SetupOptions, ProcessOptions {}

/** The broker as users run it, in a child process that exits when this process does. */
export class SpawnedBroker extends TestSetup {
  readonly #setup: Setup<ProcessNode>
  readonly #node: ProcessNode

  private constructor(setup: Setup<ProcessNode>) {
    super(setup)
    this.#setup = setup
    this.#node = setup.nodes[0] as ProcessNode
  }

  /** Resolves when the broker is ready. Throws with its output if it exits first or takes over 2 min. */
  static async start(options: SpawnOptions = {}): Promise<SpawnedBroker> {
    const starter = 'SpawnedBroker.start'
    checkSetupOptions(starter, options, PROCESS_OPTIONS)
    rejectMemoryWithDataDir(options)
    // Copy this environment variable into `config`, because the testkit's default would otherwise override it.
    const delayMs = options.environment?.['STREAMBUS_GROUP_INITIAL_REBALANCE_DELAY_MS']
    const config = { ...(delayMs !== undefined && { 'group.initial.rebalance.delay.ms': delayMs }), ...options.config }
    const setup = await Setup.start<ProcessNode>(options, {
      starter,
      reservesPorts: true,
      nodes: [{ host: options.host, config, create: nodeOptions => new ProcessNode({ ...options, ...nodeOptions }) }]
    })
    return new SpawnedBroker(setup)
  }

  /** @internal */
  get agent(): AgentCommands | null {
    return this.#node.agent
  }

  get pid(): number {
    return this.#node.pid
  }

  get isRunning(): boolean {
    return this.#node.isRunning
  }

  /** The tail of stdout and stderr. */
  get output(): string {
    return this.#node.output
  }

  /** The process's resident set size (RSS) in bytes. Linux only. */
  get residentBytes(): number {
    const status = fs.readFileSync(`/proc/${this.pid}/status`, 'latin1')
    return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1] ?? Number.NaN) * 1024
  }

  /**
   * Restarts the broker on its ports, and on its data unless `stop` removed that. Throws if the broker is still running
   * or was started with `memory`.
   */
  async start(): Promise<void> {
    await this.#setup.restart(this.#node)
  }

  /** Freezes the process and leaves its connections open, like a hung machine. Not available on Windows. */
  pause(): void {
    this.#node.pause()
  }

  /** Resumes the process after `pause`. */
  resume(): void {
    this.#node.resume()
  }

  /** Kills the process like `kill -9`, and waits for its exit. Writes in the page cache survive. */
  async kill(): Promise<void> {
    await this.#setup.kill()
  }

  /** Graceful shutdown that keeps the data. Returns the exit code; null if the process had to be killed. */
  async terminate(): Promise<number | null> {
    return this.#node.terminate()
  }

  /** Shuts down gracefully, and removes the data unless `dataDir` was set. Throws if the exit code is not 0. */
  async stop(): Promise<void> {
    await this.#setup.stop()
  }
}
