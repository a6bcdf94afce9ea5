// A simulated machine: a disk that can lose unsynced writes, and the successive broker processes that use it.
import { makeDurableDirectory, readWhole, replaceWhole } from '@streambus/base'
import { Broker, type Config, identified, type Log, loadConfig } from '@streambus/broker'
import { inlineRunner } from '@streambus/broker/inline-compaction'
import { type Target, targetsIn } from '../../faults/safety/damage.ts'
import { type Scanner, TimedDisk } from '../kit/disk.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import type { Random } from '../kit/random.ts'
import type { SimStore } from '../kit/sim-store.ts'
import type { SimTcp } from '../kit/tcp.ts'
import type { Timeline } from '../kit/timeline.ts'
import type { Trace } from '../trace.ts'
import { dialerOf, FIRST_CLIENT_ID, withWireErrors } from './client.ts'
import type { RunningSubsystems, SendHttp } from './parts.ts'
import { addressOf, nameOf, remoteNameOf, type World } from './world.ts'

export { nameOf }

const RESTART_MS = 2_000
export const LOG_DIR = '/data'

const SETTINGS = {
  'admin.listener': 'none',
  'schema.registry.listener': 'none',
  'metrics.enabled': 'false',
  'log.dirs': LOG_DIR,
  'group.initial.rebalance.delay.ms': '0',
  // Small, so that segments roll often.
  'log.segment.bytes': '16384'
}

export interface MachineOptions {
  readonly platform?: TimedDisk['platform'] | undefined
  /** Runs whenever the broker does. */
  readonly scanner?: Scanner | null | undefined
  readonly id: number
  readonly rack?: string | undefined
  readonly timeline: Timeline
  readonly trace: Pick<Trace, 'add'>
  readonly world: World
  readonly port: number
  readonly random: Random
  readonly tcp: SimTcp
  readonly store: SimStore
  readonly diskMsMax: () => number
  /** The ids of the brokers to list in `cluster.join` at the next start. */
  readonly seeds: () => readonly number[]
  /** Broker settings that override the simulation's defaults. */
  readonly settings?: Readonly<Record<string, string>>
  readonly sendHttp: SendHttp
  /** Called when the broker does something that it must never do, such as exiting without a cause. */
  readonly onAlarm: (what: string) => void
}

interface OpenFault {
  readonly code: string
  readonly path: string
}

/** The contents of a disk by path; null for a directory. */
export type DiskCopy = ReadonlyMap<string, Buffer | null>

export class Machine {
  readonly id: number
  readonly #options: MachineOptions
  /** Not shared between runs, because a broker with a cached configuration overtakes one that starts with it. */
  readonly #configs = new Map<string, Config>()
  #disk: TimedDisk
  startCount = 0
  #process: ProcessClock | null = null
  #broker: Broker | null = null
  /** Whether the broker accepts client connections. */
  isServing = false
  /** The operator is decommissioning this broker, so it may exit. */
  isLeaving = false
  /** When the last broker process exited, or −1 if none has. */
  exitedMs = -1
  /** Whether the last broker process was stopped by a power loss. */
  hasLostPower = false
  /** The highest inter-broker protocol version that the next process registers. Null means the latest. */
  maxVersion: number | null = null
  /** Settings that the operator has changed. The next process starts with them. */
  changedSettings: Readonly<Record<string, string>> = {}
  /** Whether the service manager is about to restart the exited broker. */
  isRestartDue = false
  /** Whether some fsyncs hang. A graceful shutdown would then hang too. */
  isHanging = false
  /** Whether the current process has had disk errors, which allow it to exit. */
  hasDiskErrors = false
  /** Until when held files may fail the broker's writes. Unlike disk errors, they do not allow it to exit. */
  heldFilesUntilMs = 0
  /** Whether compaction makes no progress, as if the log cleaner were busy with other logs. */
  isCleanerStalled = false
  /** When the running compaction round began; null between rounds. A failed round counts until the next one begins. */
  compactionStartMs: number | null = null
  #openFault: { readonly fault: OpenFault; end: () => void } | null = null
  #clockSkewMs = 0
  #registering: RunningSubsystems | null = null

  constructor(options: MachineOptions) {
    this.id = options.id
    this.#options = options
    this.#disk = this.#newDisk()
  }

  get life(): ProcessClock | null {
    return this.#process
  }

  get disk(): TimedDisk {
    return this.#disk
  }

  /** Whether a disk error or a held file may fail the broker's reads and writes. */
  get mayFailIo(): boolean {
    return this.hasDiskErrors || this.#options.timeline.nowMs < this.heldFilesUntilMs
  }

  get logDirs(): string[] {
    return (this.#options.settings?.['log.dirs'] ?? LOG_DIR).split(',')
  }

  get broker(): Broker | null {
    return this.#broker
  }

  /** The broker's subsystems. Null while no broker is running. */
  get running(): RunningSubsystems | null {
    return this.#broker?.parts ?? null
  }

  start(): void {
    const { timeline, random, tcp } = this.#options
    const life = new ProcessClock(timeline)
    life.skewMs = this.#clockSkewMs
    tcp.powered(nameOf(this.id))
    for (const other of this.#otherNetworks()) other.powered(remoteNameOf(this.id))
    this.#trace('starts')
    this.#process = life
    this.compactionStartMs = null
    this.#disk.onBlocked = ms => life.block(ms)
    this.#disk.scanner = this.#options.scanner ?? null
    this.hasDiskErrors = this.#openFault !== null || this.isHanging || this.#disk.isNearlyFull
    void this.#run(life, random.fork(`life ${++this.startCount}`))
  }

  async #run(life: ProcessClock, prng: Random): Promise<void> {
    const { timeline, tcp, world, rack, onAlarm } = this.#options
    const settings = {
      ...this.#options.settings,
      ...this.changedSettings,
      ...(rack !== undefined && { 'broker.rack': rack })
    }
    const name = nameOf(this.id)
    const log = this.#createLog(life)
    const common = { disk: this.#disk, clock: life, prng, sockets: tcp.socketsOf(name, life) }
    try {
      // A process that is killed while it starts must not use the disk any more.
      const loaded = await configOf({ ...this.#options, settings }, this.#configs)
      if (life.isOver) return
      const config = await identified(loaded, { ...common, log: () => log })
      if (life.isOver) return
      const broker = new Broker({
        ...common,
        config,
        log,
        logControl: LOG_CONTROL,
        version: '0.0.0-sim',
        isClientPeer: brokerId => brokerId >= FIRST_CLIENT_ID,
        compaction: this.#compactionRunner(life),
        openStore: async (url, options) => this.#options.store.open(url, options, life),
        dialSource: withWireErrors(dialerOf(this.id, world.socketsOf(remoteNameOf(this.id), life)), life),
        sendHttp: this.#options.sendHttp,
        onFatal: error => this.#exit(life, `exits: ${error.message}`),
        onLeft: () => {
          if (!this.isLeaving) onAlarm(`${name} left the cluster unasked`)
          timeline.after(0, () => this.end('kill'))
        }
      })
      this.#broker = broker
      await broker.start()
      if (life.isOver) return
      this.isServing = true
      this.#trace('serves clients')
    } catch (error) {
      this.#exit(life, `cannot start: ${(error as Error).message}`)
    }
  }

  #compactionRunner(life: ProcessClock): ReturnType<typeof inlineRunner> {
    const runner = inlineRunner(this.#disk, life)
    const stopped = { outcome: 'stopped' } as Awaited<ReturnType<typeof runner.run>>
    const disk = this.#disk
    const run: typeof runner.run = job => {
      if (this.isCleanerStalled) return Promise.resolve(stopped)
      this.compactionStartMs = this.#options.timeline.nowMs
      return disk.inWorker(() => runner.run(job))
    }
    return { ...runner, run }
  }

  /** Restarts a broker that exits after a disk error, as a service manager would. Any other exit is a bug. */
  #exit(life: ProcessClock, why: string): void {
    const { timeline, onAlarm } = this.#options
    if (life.isOver) return
    if (!this.hasDiskErrors) return onAlarm(`${nameOf(this.id)} ${why}`)
    this.#trace(why)
    life.isOver = true
    timeline.after(0, () => this.#process === life && this.end('kill'))
    const starts = this.startCount
    this.isRestartDue = true
    timeline.after(RESTART_MS, () => this.startCount === starts && this.isRestartDue && this.start())
  }

  /** Sets the wall clock ahead of the true time, or behind it, also for the running broker. */
  setClockSkew(ms: number): void {
    this.#trace(`has a clock skew of ${ms} ms`)
    this.#clockSkewMs = ms
    if (this.#process !== null) this.#process.skewMs = ms
  }

  /** Makes `open` fail for files whose path contains `fault.path`. Pass null to clear the fault. */
  failOpen(fault: OpenFault | null): void {
    this.#openFault?.end()
    this.#openFault = fault && { fault, end: this.#disk.failAlways('open', fault) }
    this.hasDiskErrors ||= fault !== null
  }

  /** Reports low free space, and fails writes below `path`. Returns a function that clears the fault. */
  fillDisk(path: string): () => void {
    const disk = this.#disk
    const end = disk.failAlways('write', { code: 'ENOSPC', path })
    disk.isNearlyFull = this.hasDiskErrors = true
    return () => {
      disk.isNearlyFull = false
      end()
    }
  }

  /** Stalls fsyncs of the journal and of the files below `path`. Returns a function that clears the fault. */
  hangSyncs(path: string): () => void {
    const disk = this.#disk
    const ends = [path, '.journal'].map(each => disk.stallSyncs(each))
    this.isHanging = this.hasDiskErrors = true
    return () => {
      this.isHanging = false
      // A paused process must not see its fsyncs complete.
      if (this.#process?.isPaused === true) this.end('kill')
      for (const end of ends) end()
    }
  }

  /** Reads a file for the test oracle, bypassing injected `open` errors. */
  readFile(path: string): Buffer {
    const { fault = null } = this.#openFault ?? {}
    this.failOpen(null)
    const bytes = this.#disk.forOracle(() => readWhole(this.#disk, path))
    this.failOpen(fault)
    return bytes
  }

  get files(): Target[] {
    return this.logDirs.flatMap(path => targetsIn(this.#disk, path))
  }

  /** Whether some file contains the bytes. */
  hasStored(bytes: Buffer): boolean {
    return this.files.some(({ path, isDirectory }) => !isDirectory && this.readFile(path).includes(bytes))
  }

  copyDisk(): DiskCopy {
    return new Map(this.files.map(({ path, isDirectory }) => [path, isDirectory ? null : this.readFile(path)]))
  }

  restoreDisk(copy: DiskCopy): void {
    this.wipe()
    this.#trace('gets an earlier copy of its disk')
    for (const path of this.logDirs) makeDurableDirectory(this.#disk, path)
    for (const [path, bytes] of copy) {
      if (bytes === null) makeDurableDirectory(this.#disk, path)
      else replaceWhole(this.#disk, path, bytes)
    }
  }

  /** Crashes the broker. After `kill` the page cache survives; after `power`, any subset of the unsynced writes. */
  end(how: 'kill' | 'power'): void {
    const { tcp, random } = this.#options
    const life = this.#process
    if (life === null) return
    this.#trace(how === 'kill' ? 'is killed' : 'has no power')
    life.isOver = true
    this.hasLostPower = how === 'power'
    this.exitedMs = this.#options.timeline.nowMs
    this.#process = null
    this.#disk.onBlocked = this.#disk.scanner = null
    this.#broker = null
    this.isServing = false
    this.#disk.forgetScheduledSyncs()
    if (how === 'power') this.#disk.crash({ choice: { kind: 'random', index: random.u32() } })
    else this.#disk.kill()
    tcp.ended(nameOf(this.id), life, how)
    for (const other of this.#otherNetworks()) other.ended(remoteNameOf(this.id), life, how)
  }

  /** Starts a graceful shutdown, as SIGTERM does. */
  stop(): void {
    const life = this.#process
    const broker = this.#broker
    if (life === null || broker === null || !this.isServing) return
    this.#trace('is told to stop')
    this.isServing = false
    broker.stop().then(
      () => {
        // A response can reach its client between the closing of the logs and the exit.
        this.exitedMs = this.#options.timeline.nowMs
        // The exit follows the last responses, which may be held up by the fsyncs of the shutdown.
        this.#options.timeline.after(
          life.blockedMs + Math.sign(life.blockedMs),
          () => this.#process === life && this.end('kill')
        )
      },
      (error: Error) => this.#exit(life, `does not stop: ${error.message}`)
    )
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.end('power')
    this.#trace('gets an empty disk')
    this.#disk = this.#newDisk()
  }

  /** Called after each event. */
  afterEvent(): void {
    this.#disk.scheduleSyncs(this.#process ?? undefined)
    const { running, maxVersion } = this
    if (running === null || running === this.#registering) return
    this.#registering = running
    if (maxVersion === null) return
    const register = running.cluster.register.bind(running.cluster)
    Object.assign(running.cluster, {
      register: (own: Parameters<typeof register>[0]) => register({ ...own, maxVersion })
    })
  }

  #otherNetworks(): SimTcp[] {
    return this.#options.world.networks.filter(each => each !== this.#options.tcp)
  }

  #newDisk(): TimedDisk {
    const { timeline, random, diskMsMax, platform } = this.#options
    return new TimedDisk(timeline, () => random.between(0, diskMsMax()), platform)
  }

  #trace(what: string): void {
    this.#options.trace.add(`${nameOf(this.id)} ${what}`)
  }

  /** Creates a logger that writes the broker's log lines to the simulation trace. */
  #createLog(life: ProcessClock): Log {
    const write: Log['write'] = (level, message, fields = {}) => {
      if (level === 'debug') return
      if (message === 'log compacted') this.compactionStartMs = null
      // The broker survives these events, but each indicates a bug. A disk error excuses no periodic task.
      if (BUG_EVENTS.has(String(fields['event'])) && !life.isOver && ('task' in fields || !this.hasDiskErrors))
        this.#options.onAlarm(`${nameOf(this.id)} logs that ${message}: ${(fields['err'] as Error | undefined)?.stack}`)
      const fieldTexts = Object.entries(fields)
        .filter(([name, value]) => !OMIT.has(name) && value !== undefined)
        .map(([name, value]) => `${name}=${value instanceof Error ? value.message : String(value)}`)
      this.#trace(`${level === 'info' ? '' : `${level}: `}${[message, ...fieldTexts].join(' ')}`)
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

/** Log fields that the trace omits, because they vary between runs or are only noise. */
const OMIT: ReadonlySet<string> = new Set(['event', 'pid', 'node_version', 'log_dir', 'log_dirs', 'admin', 'kafka'])

const BUG_EVENTS: ReadonlySet<string> = new Set([
  'handler_failed',
  'partition_change_rejected',
  'task_failed',
  'diagnosis_failed',
  'notifier_failed',
  'history_failed',
  'group_timer_failed',
  'transaction_failed',
  'schema_registry_failed'
])

const LOG_CONTROL = {
  rootLevel: 'info',
  loggerLevels: new Map(),
  loggerNames: new Set<string>(),
  setLevel() {},
  setLoggerLevel: () => true
} as const

/** Clients connect through the simulated inter-broker listener, so that no real port is opened. */
async function configOf({ id, port, seeds, settings }: MachineOptions, cache: Map<string, Config>): Promise<Config> {
  const flags = {
    ...SETTINGS,
    'node.id': String(id),
    'cluster.listener': addressOf(id, port),
    'cluster.join': seeds()
      .map(seed => addressOf(seed, port))
      .join(','),
    ...settings
  }
  const key = JSON.stringify(flags)
  const config = cache.get(key) ?? (await loadConfig({ flags }))
  cache.set(key, config)
  return { ...config, listeners: [], protocols: [], advertised: [{ host: nameOf(id), port }] }
}
