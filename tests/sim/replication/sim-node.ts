// One simulated broker: real partitions and replication on a disk that can lose what was not synced.
import { BufferPool } from '@streambus/base'
import { LogDirectory, OpenFiles, SILENT_LOG_PROBE } from '@streambus/storage-log'
import {
  DirectoryState,
  type MetadataImage,
  PartitionSet,
  RemoteTable,
  Replication,
  SILENT_PARTITION_PROBE,
  SILENT_REPLICATION_PROBE,
  TOPIC_DEFAULTS,
  type TopicImage,
  type TopicSettings
} from '../broker-parts.ts'
import { TimedDisk } from '../kit/disk.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import type { Random } from '../kit/random.ts'
import type { Timeline } from '../kit/timeline.ts'
import type { Trace } from '../trace.ts'
import type { FetchLinks } from './fetch-links.ts'
import type { ClusterImage, SimController } from './sim-controller.ts'

export const TOPIC = 't'
const TOPIC_ID = 'topicAAAAAAAAAAAAAAAAA'
/** Small, so that segments end often. */
const SEGMENT_BYTES = 1_500
const CHECKPOINT_MS = 700
/** Some of them may not be below the last checkpoint. */
const NEW_SEGMENTS = 4

export interface SimNodeOptions {
  readonly id: number
  readonly timeline: Timeline
  readonly trace: Trace
  readonly random: Random
  readonly network: FetchLinks
  readonly controller: () => SimController
  readonly minInsync: number
  readonly diskMsMax: () => number
  /** Of answers and news of the controller. */
  readonly newsMsMax: number
  /** Answers of the controller that never arrive, of a thousand. */
  readonly lostAnswers: number
  readonly onAlarm: (what: string) => void
  /** A bit may change on one of the disks. */
  readonly mayRot: boolean
  /** A log was cut back to where it agrees with its leader. */
  readonly onCut: () => void
}

interface Running {
  readonly life: ProcessClock
  readonly partitions: PartitionSet
  readonly replication: Replication
  readonly directory: LogDirectory
  readonly epoch: number
  image: ClusterImage
}

export class SimNode {
  readonly id: number
  readonly #options: SimNodeOptions
  #disk: TimedDisk
  #running: Running | null = null
  #starts = 0
  #isEmpty = true
  /** Where the log of each partition ended on the disk when the last life ended. */
  readonly durableEnds: number[] = []

  constructor(options: SimNodeOptions) {
    this.id = options.id
    this.#options = options
    this.#disk = this.#newDisk()
  }

  get running(): Running | null {
    return this.#running
  }

  start(): void {
    const { id, timeline, trace, controller, minInsync, network, onAlarm, onCut } = this.#options
    const life = new ProcessClock(timeline)
    const directory = LogDirectory.open(this.#disk, '/data')
    const state = new DirectoryState(directory.path, directory.ballast)
    const epoch = controller().register(id, this.#isEmpty && this.#starts > 0)
    this.#isEmpty = false
    this.#starts++
    trace.add(`n${id}: starts, broker epoch ${epoch}`)
    const replication = new Replication({
      nodeId: id,
      clock: life,
      firstSessionId: this.#starts * 100_000,
      limits: () => ({ lagMsMax: 3_000, sessionTimeoutMs: 1_000, responseBytesMax: 4_000, partitionBytesMax: 2_000 }),
      cluster: {
        brokerEpoch: () => epoch,
        link: leader => network.link(id, leader, life),
        isEligible: (brokerId, brokerEpoch) => {
          const broker = running.image.brokers.get(brokerId)
          return broker?.isFenced === false && broker.epoch === brokerEpoch
        },
        alterIsr: proposal => this.#ask(life, () => controller().alterIsr(id, proposal)),
        isUpToDate: () => Promise.resolve(true)
      },
      probe: {
        ...SILENT_REPLICATION_PROBE,
        fetchFailed: (leader, error) => trace.add(`n${id}: fetch from n${leader} failed: ${error}`)
      },
      events: {
        truncated: ({ index }, from, to) => {
          onCut()
          trace.add(`n${id}: t-${index} cut from ${from} to ${to}`)
        },
        contradicted: ({ index }, offset) =>
          onAlarm(`n${id}: t-${index} would be cut to ${offset}, below its watermark`),
        refused: ({ index }, error) => this.#damage(`t-${index} refused what its leader sent: ${error.message}`),
        unreadable: ({ index }, error) => this.#damage(`t-${index} unreadable: ${error.message}`),
        damaged: ({ index }) => this.#damage(`t-${index} is damaged`)
      }
    })
    const settings: TopicSettings = {
      ...TOPIC_DEFAULTS,
      minInsyncReplicas: minInsync,
      log: { ...TOPIC_DEFAULTS.log, segmentBytes: SEGMENT_BYTES, indexIntervalBytes: 200 }
    }
    const partitions = new PartitionSet({
      disk: this.#disk,
      clock: life,
      nodeId: id,
      directories: [directory],
      idOf: () => 'data',
      lostIds: new Set(),
      stateOf: () => state,
      buffers: new BufferPool(1 << 20),
      openFiles: new OpenFiles(64),
      probe: SILENT_PARTITION_PROBE,
      logProbe: SILENT_LOG_PROBE,
      settingsOf: () => settings,
      onFatal: error => onAlarm(`n${id}: ${error.message}`),
      jitterShare: () => 0,
      onOffline: (_topic, index, error) => this.#damage(`t-${index} is offline: ${error.message}`),
      onStray: path => this.#damage(`${path} is a stray`),
      replication
    })
    const running = { life, partitions, replication, directory, epoch, image: controller().image }
    this.#running = running
    this.#adopt(running)
    replication.start(partitions)
    this.#upkeep(running)
  }

  /** The controller's word, which may be overtaken by a later one. */
  hear(image: ClusterImage): void {
    const running = this.#running
    if (running === null) return
    const { timeline, random, newsMsMax } = this.#options
    timeline.after(random.between(0, newsMsMax), () =>
      running.life.turn(() => {
        if (image.version <= running.image.version) return
        running.image = image
        this.#adopt(running)
      })
    )
  }

  /** `kill`: the page cache survives. `power`: any subset of what was not synced does. */
  end(how: 'kill' | 'power'): void {
    const running = this.#running
    if (running === null) return
    this.#options.trace.add(`n${this.id}: ${how}`)
    for (const { index, log } of running.partitions.all()) this.durableEnds[index] = log.durableEndOffset
    running.life.isOver = true
    this.#running = null
    this.#disk.forgetScheduledSyncs()
    if (how === 'power') this.#disk.crash({ choice: { kind: 'random', index: this.#options.random.u32() } })
    else {
      this.#disk.kill()
      this.#options.network.ended(running.life)
    }
  }

  /** The disk is replaced by an empty one. */
  wipe(): void {
    this.#options.trace.add(`n${this.id}: has an empty disk`)
    this.#disk = this.#newDisk()
    this.#isEmpty = true
    this.durableEnds.fill(0)
  }

  /**
   * While it does not run, a bit of what is old in one of its logs changes. The end of a log is looked at by the start,
   * and may be taken for torn. False: nothing is old.
   */
  rot(): boolean {
    const { random, trace } = this.#options
    const disk = this.#disk
    const directories = disk.list('/data').filter(({ name }) => name.startsWith(`${TOPIC}-`) && !name.includes('.'))
    const files = directories.flatMap(({ name }) => {
      const logs = disk.list(`/data/${name}`).filter(file => file.name.endsWith('.log'))
      return logs.slice(0, -NEW_SEGMENTS).map(file => `/data/${name}/${file.name}`)
    })
    if (files.length === 0) return false
    const path = random.pick(files)
    const position = random.below(this.#disk.sizeOf(path) ?? 1)
    this.#disk.flipBit(path, position, random.below(8))
    trace.add(`n${this.id}: byte ${position} of ${path} rots`)
    return true
  }

  /** What can only come of damage. */
  #damage(what: string): void {
    if (this.#options.mayRot) this.#options.trace.add(`n${this.id}: ${what}`)
    else this.#options.onAlarm(`n${this.id}: ${what}`)
  }

  /** Called after each event. */
  planSyncs(): void {
    this.#disk.scheduleSyncs(this.#running?.life)
  }

  #newDisk(): TimedDisk {
    const { timeline, random, diskMsMax } = this.#options
    return new TimedDisk(timeline, () => random.between(0, diskMsMax()))
  }

  #adopt({ partitions, image }: Running): void {
    const topic: TopicImage = { name: TOPIC, id: TOPIC_ID, partitions: image.partitions, configs: new Map() }
    const topicByName = (name: string): TopicImage | undefined => (name === TOPIC ? topic : undefined)
    partitions.apply({ topicByName, remote: new RemoteTable() } as MetadataImage, [TOPIC])
    partitions.takeAssignments()
  }

  #upkeep(running: Running): void {
    const { life, partitions, directory } = running
    life.after(CHECKPOINT_MS, () => {
      const nowMs = life.monotonicMs()
      for (const leadership of partitions.leaderships()) leadership.expireWaits(nowMs)
      for (const { log } of partitions.all()) log.saveCaches()
      directory.saveCheckpoints(
        [...partitions.all()].map(({ topic, index, log, highWatermark }) => {
          const { recoveryPoint, logStartOffset } = log
          return { topic, partition: index, recoveryPoint, logStartOffset, highWatermark }
        })
      )
      this.#upkeep(running)
    })
  }

  /** Of the controller: its answer may never come, although it did what was asked. */
  #ask<T>(life: ProcessClock, ask: () => T): Promise<T> {
    const { timeline, random, newsMsMax, lostAnswers } = this.#options
    return new Promise((resolve, reject) => {
      timeline.after(random.between(0, newsMsMax), () => {
        const answer = ask()
        const isLost = random.below(1_000) < lostAnswers
        timeline.after(random.between(0, newsMsMax), () =>
          life.turn(() => (isLost ? reject(new Error('no answer')) : resolve(answer)))
        )
      })
    })
  }
}
