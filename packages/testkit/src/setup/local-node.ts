// A test broker that runs in this process.
import { readFileSync } from 'node:fs'
import type { Clock, Disk, DiskError, Prng } from '@streambus/base'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import {
  type Addresses,
  type Broker,
  type BrokerOptions,
  type Config,
  createPinoLog,
  identified,
  isLogLevel,
  type Log,
  type LogControl,
  loadConfig,
  SILENT_LOG
} from '@streambus/broker'
import { type Agent, type AgentCommands, createAgent } from '../agent/agent.ts'
import { brokerOptionsForDisk, memoryStorage } from '../agent/memory-storage.ts'
import type { BrokerNode, NodeOptions } from './broker-node.ts'
import { forwardLine } from './logger.ts'
import { type Settings, withBoundPorts } from './settings.ts'

export interface LocalOptions extends NodeOptions {
  readonly disk?: Disk | undefined
  readonly clock?: Clock | undefined
  readonly prng?: Prng | undefined
  readonly log?: Log | undefined
  /** Whether the data is temporary, in which case the console's history is not stored. */
  readonly isTemporary?: boolean
}

const VERSION = '0.0.0-test'

const FIXED_LOG_CONTROL: LogControl = {
  rootLevel: 'fatal',
  loggerLevels: new Map(),
  loggerNames: new Set(),
  setLevel() {},
  setLoggerLevel: () => true
}

export class LocalNode implements BrokerNode {
  addresses: Addresses | null = null
  fatal: DiskError | null = null
  readonly #options: LocalOptions
  #settings: Settings
  /** The disk to use, or undefined for the real disk. */
  #disk: Disk | undefined
  #lastRun: Agent | null = null
  #isRunning = false
  #pendingStart: Promise<void> | null = null
  #cancelStart = new AbortController()
  #shutdown: Promise<void> | null = null

  constructor(options: LocalOptions) {
    this.#options = options
    this.#settings = options.settings
    this.#disk = options.disk
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  get agent(): AgentCommands | null {
    return this.#isRunning ? (this.#lastRun?.commands ?? null) : null
  }

  /** The running broker, or the one that ran last. */
  get broker(): Broker {
    if (this.#lastRun === null) throw new Error('the broker has not started')
    return this.#lastRun.broker
  }

  async start(): Promise<void> {
    if (this.#isRunning || this.#pendingStart !== null) throw new Error('the broker is already running')
    this.#cancelStart = new AbortController()
    this.#pendingStart = this.#start(this.#cancelStart.signal)
    await this.#pendingStart.finally(() => {
      this.#pendingStart = null
    })
  }

  stop(): Promise<void> {
    return this.#shutDown(true)
  }

  kill(): Promise<void> {
    return this.#shutDown(false)
  }

  async #start(signal: AbortSignal): Promise<void> {
    // Wait for the previous shutdown. Its error has already gone to the caller of `stop` or `kill`.
    await this.#shutdown?.catch(() => {})
    const { rig } = this.#options
    const run = createAgent(await this.#brokerOptions(signal), rig.host, rig.state)
    this.#lastRun = run
    this.fatal = null
    this.addresses = await run.broker.start(signal)
    this.#settings = withBoundPorts(this.#settings, this.addresses)
    this.#shutdown = null
    this.#isRunning = true
  }

  async #shutDown(isClean: boolean): Promise<void> {
    // Cancel a start in progress, because a broker without a quorum would never finish starting.
    this.#cancelStart.abort()
    if (this.#pendingStart !== null) await this.#pendingStart.catch(() => {})
    if (this.#isRunning) {
      this.#isRunning = false
      this.#shutdown = this.broker.stop({ isClean })
    }
    await this.#shutdown
  }

  async #brokerOptions(cancelled: AbortSignal): Promise<BrokerOptions> {
    const { starter, memory, isTemporary, prng = nodePrng, clock = nodeClock } = this.#options
    const config = await loadConfig({ flags: this.#settings, flagsFrom: starter, readFile: file => readFileSync(file) })
    if (memory) this.#disk ??= memoryStorage(config.values['log.dirs'])
    const storage = this.#disk === undefined ? { disk: nodeDisk } : brokerOptionsForDisk(this.#disk, clock)
    const { log, control } = this.#createLog(config, clock)
    return {
      ...storage,
      config: await identified(config, { disk: storage.disk, clock, prng, log: () => log, cancelled }),
      clock,
      ...(isTemporary === true && { historyBackend: null }),
      prng,
      log,
      logControl: control,
      version: VERSION,
      onFatal: error => this.#fail(error, log),
      onLeft: error => error !== undefined && this.#handleFatalError(error)
    }
  }

  /** Silent unless the caller has passed a logger or set `log.level`. */
  #createLog({ values, sources }: Config, clock: Clock): { readonly log: Log; readonly control: LogControl } {
    const { log, logger } = this.#options
    if (log !== undefined || !sources.has('log.level')) return { log: log ?? SILENT_LOG, control: FIXED_LOG_CONTROL }
    const level = values['log.level']
    return createPinoLog({
      level: isLogLevel(level) ? level : 'info',
      destination: { write: line => (logger === undefined ? process.stderr.write(line) : forwardLine(logger, line)) },
      format: values['log.format'] === 'text' ? 'text' : 'json',
      clock,
      version: VERSION,
      environment: values['environment'],
      brokerId: values['node.id'],
      clusterId: () => this.#lastRun?.broker.clusterId ?? null
    })
  }

  #fail(error: DiskError, log: Log): void {
    if (this.fatal !== null) return
    this.fatal = error
    log.fatal('the broker is stopping because of a fatal error', { event: 'fatal', err: error })
    this.#handleFatalError(error)
  }

  #handleFatalError(error: Error): void {
    // Ignore a shutdown error here. A later `stop` or `kill` rejects with it.
    this.kill().catch(() => {})
    this.#options.onFatal(error)
  }
}
