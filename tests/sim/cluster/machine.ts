// A simulated machine: a disk that can lose what was not synced, and on it one life of a broker after the other.
import { Broker, type Config, identified, type Log, loadConfig } from '@streambus/broker'
import { inlineRunner } from '@streambus/broker/inline-compaction'
import { TimedDisk } from '../kit/disk.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import type { Random } from '../kit/random.ts'
import type { SimStore } from '../kit/sim-store.ts'
import type { SimTcp } from '../kit/tcp.ts'
import type { Timeline } from '../kit/timeline.ts'
import type { Trace } from '../trace.ts'
import type { Running } from './parts.ts'

const PORT = 9_000
export const LOG_DIR = '/data'

const SETTINGS = {
  'admin.listener': 'none',
  'schema.registry.listener': 'none',
  'metrics.enabled': 'false',
  'log.dirs': LOG_DIR,
  'group.initial.rebalance.delay.ms': '0',
  // Small, so that segments end often.
  'log.segment.bytes': '16384'
}

export interface MachineOptions {
  readonly platform?: TimedDisk['platform'] | undefined
  readonly id: number
  readonly timeline: Timeline
  readonly trace: Trace
  readonly random: Random
  readonly tcp: SimTcp
  readonly store: SimStore
  readonly diskMsMax: () => number
  /** `cluster.join` of the next start. */
  readonly seeds: () => readonly number[]
  /** Broker settings, over those of all simulations. */
  readonly settings?: Readonly<Record<string, string>>
  /** Something that must never happen. */
  readonly onAlarm: (what: string) => void
}

export function nameOf(id: number): string {
  return `n${id}`
}

export function addressOf(id: number): string {
  return `${nameOf(id)}:${PORT}`
}

export class Machine {
  readonly id: number
  readonly #options: MachineOptions
  #disk: TimedDisk
  #starts = 0
  #life: ProcessClock | null = null
  #broker: Broker | null = null
  /** Clients can connect. */
  isServing = false
  /** The operator is decommissioning this broker, so it may exit. */
  isLeaving = false
  /** When its last process exited; −1: none has. */
  exitedMs = -1
  /** Its last process ended with a power loss. */
  hasLostPower = false

  constructor(options: MachineOptions) {
    this.id = options.id
    this.#options = options
    this.#disk = this.#newDisk()
  }

  get life(): ProcessClock | null {
    return this.#life
  }

  get disk(): TimedDisk {
    return this.#disk
  }

  get broker(): Broker | null {
    return this.#broker
  }

  /** What the broker consists of; null while there is none. */
  get running(): Running | null {
    return this.#broker?.parts ?? null
  }

  start(): void {
    const { timeline, random, tcp } = this.#options
    const life = new ProcessClock(timeline)
    tcp.powered(nameOf(this.id))
    this.#say('starts')
    this.#life = life
    void this.#run(life, random.fork(`life ${++this.#starts}`))
  }

  async #run(life: ProcessClock, prng: Random): Promise<void> {
    const { timeline, tcp, seeds, settings, onAlarm } = this.#options
    const name = nameOf(this.id)
    const log = this.#log()
    const common = { disk: this.#disk, clock: life, prng, sockets: tcp.socketsOf(name, life) }
    try {
      const config = await identified(await configOf(this.id, seeds(), settings), { ...common, log: () => log })
      const broker = new Broker({
        ...common,
        config,
        log,
        logControl: LOG_CONTROL,
        version: '0.0.0-sim',
        compaction: inlineRunner(this.#disk, life),
        openStore: async (url, options) => this.#options.store.open(url, options, life),
        onFatal: error => onAlarm(`${name} ended by itself: ${error.message}`),
        onLeft: () => {
          if (!this.isLeaving) onAlarm(`${name} left the cluster unasked`)
          timeline.after(0, () => this.end('kill'))
        }
      })
      this.#broker = broker
      await broker.start()
      if (life.isOver) return
      this.isServing = true
      this.#say('serves clients')
    } catch (error) {
      if (!life.isOver) onAlarm(`${name} cannot start: ${(error as Error).message}`)
    }
  }

  /** `kill`: the page cache survives. `power`: any subset of what was not synced does. */
  end(how: 'kill' | 'power'): void {
    const { tcp, random } = this.#options
    const life = this.#life
    if (life === null) return
    this.#say(how === 'kill' ? 'is killed' : 'has no power')
    life.isOver = true
    this.hasLostPower = how === 'power'
    this.exitedMs = this.#options.timeline.nowMs
    this.#life = null
    this.#broker = null
    this.isServing = false
    this.#disk.forgetScheduledSyncs()
    if (how === 'power') this.#disk.crash({ choice: { kind: 'random', index: random.u32() } })
    else this.#disk.kill()
    tcp.ended(nameOf(this.id), life, how)
  }

  /** In order, as on SIGTERM. */
  stop(): void {
    const life = this.#life
    const broker = this.#broker
    if (life === null || broker === null || !this.isServing) return
    this.#say('is told to stop')
    this.isServing = false
    broker.stop().then(
      () => {
        // A response can reach its client between the closing of the logs and the exit.
        this.exitedMs = this.#options.timeline.nowMs
        this.#options.timeline.after(0, () => this.#life === life && this.end('kill'))
      },
      (error: Error) => this.#options.onAlarm(`${nameOf(this.id)} does not stop: ${error.message}`)
    )
  }

  /** The disk is replaced by an empty one. */
  wipe(): void {
    this.end('power')
    this.#say('gets an empty disk')
    this.#disk = this.#newDisk()
  }

  /** Called after each event. */
  planSyncs(): void {
    this.#disk.scheduleSyncs(this.#life ?? undefined)
  }

  #newDisk(): TimedDisk {
    const { timeline, random, diskMsMax, platform } = this.#options
    return new TimedDisk(timeline, () => random.between(0, diskMsMax()), platform)
  }

  #say(what: string): void {
    this.#options.trace.add(`${nameOf(this.id)} ${what}`)
  }

  /** What the product says goes into the transcript. */
  #log(): Log {
    const write: Log['write'] = (level, message, fields = {}) => {
      if (level === 'debug') return
      const said = Object.entries(fields)
        .filter(([name, value]) => !UNTOLD.has(name) && value !== undefined)
        .map(([name, value]) => `${name}=${value instanceof Error ? value.message : String(value)}`)
      this.#say(`${level === 'info' ? '' : `${level}: `}${[message, ...said].join(' ')}`)
    }
    const log: Log = {
      isEnabled: level => level !== 'debug',
      write,
      debug() {},
      info: (message, fields) => write('info', message, fields),
      warn: (message, fields) => write('warn', message, fields),
      error: (message, fields) => write('error', message, fields),
      fatal: (message, fields) => write('fatal', message, fields),
      named: () => log
    }
    return log
  }
}

/** What differs from one process of the simulation to the next, or helps no reader. */
const UNTOLD: ReadonlySet<string> = new Set(['event', 'pid', 'node_version', 'log_dir', 'log_dirs', 'admin', 'kafka'])

const LOG_CONTROL = {
  rootLevel: 'info',
  loggerLevels: new Map(),
  loggerNames: new Set<string>(),
  setLevel() {},
  setLoggerLevel: () => true
} as const

/** Clients come over the port between brokers, so that no real one is opened. */
async function configOf(id: number, seeds: readonly number[], settings: MachineOptions['settings']): Promise<Config> {
  const flags = {
    ...SETTINGS,
    'node.id': String(id),
    'cluster.listener': addressOf(id),
    'cluster.join': seeds.map(addressOf).join(','),
    ...settings
  }
  const config = await loadConfig({ flags })
  return { ...config, listeners: [], protocols: [], advertised: [{ host: nameOf(id), port: PORT }] }
}
