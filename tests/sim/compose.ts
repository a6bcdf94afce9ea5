// Assembles a broker for the simulation from its real parts, on a memory disk and without sockets.
import type { Clock, DiskError } from '@streambus/base'
import type { MemoryDisk } from '@streambus/testkit'
import {
  BROKER_DEFAULTS,
  type ConfigValues,
  type Controller,
  Groups,
  groupHandlers,
  HandlerRegistry,
  LazyPatterns,
  openBareBroker,
  Pipeline,
  RequestClock,
  SILENT_GROUP_PROBE,
  SILENT_PARTITION_PROBE,
  SILENT_REQUEST_PROBE,
  TOPIC_DEFAULTS,
  type TopicSettings,
  withSyncsCompleted
} from './broker-parts.ts'
import type { Random } from './kit/random.ts'
import { TRANSIENT_TOPIC } from './topics.ts'

const SEGMENT_BYTES = 32 * 1024
const TOPIC_SETTINGS: TopicSettings = {
  ...TOPIC_DEFAULTS,
  log: { ...TOPIC_DEFAULTS.log, segmentBytes: SEGMENT_BYTES },
  retentionDeletes: false
}

export interface ComposeOptions {
  readonly disk: MemoryDisk
  readonly clock: Clock
  readonly random: Random
  readonly settings: Partial<ConfigValues>
  /** Called on a storage error after which the process must exit at once. */
  readonly onFatal: (error: DiskError) => void
  readonly onBug: (what: string, error: unknown) => void
  /** Called when the coordinator has loaded a partition of the offsets topic. */
  readonly onLoaded: (partition: number) => void
}

export interface Composition {
  readonly pipeline: Pipeline
  readonly groups: Groups
  readonly controller: Controller
  /** Opens the partitions that are in the metadata but not yet open, then the coordinator's shards. */
  adopt(): void
  /** Shuts down gracefully. Call after the last response. */
  stop(): Promise<void>
}

/** Builds a broker that serves only groups, from metadata log to request pipeline. The disk may already have data. */
export async function compose(options: ComposeOptions): Promise<Composition> {
  const { disk, clock, random, onFatal } = options
  const { directory, partitions, quorum, controller, registered } = openBareBroker({
    disk,
    clock,
    settings: TOPIC_SETTINGS,
    prng: random.fork('topic ids'),
    probe: SILENT_PARTITION_PROBE,
    onFatal,
    onStray: path => {
      // This broker does not delete partitions while it runs, so a deleted topic leaves its directories behind.
      if (path.includes(`/${TRANSIENT_TOPIC}-`)) return
      throw new Error(`${path} belongs to no topic`)
    }
  })
  await withSyncsCompleted(disk, registered)
  const settings = (): ConfigValues => ({ ...BROKER_DEFAULTS, ...options.settings })
  // Preloaded, because a lazy import would complete at a nondeterministic time.
  const patterns = new LazyPatterns()
  await patterns.load()
  const groups = new Groups({
    patterns,
    controller,
    partitions,
    clock,
    prng: random.fork('member ids'),
    settings,
    listener: { offsetStored() {}, offsetDeleted() {}, groupDeleted() {} },
    probe: SILENT_GROUP_PROBE,
    hostProbe: {
      loaded: options.onLoaded,
      skipped: (partition, offset, error) => options.onBug(`record ${partition}/${offset} was skipped`, error),
      loadFailed: (partition, error) => options.onBug(`shard ${partition} was not loaded`, error),
      bug: error => options.onBug('a timer', error)
    }
  })
  const registry = new HandlerRegistry(groupHandlers({ groups: groups.coordinator, controller, clock: options.clock }))
  const pipeline = new Pipeline({
    registry,
    probe: SILENT_REQUEST_PROBE,
    clock: new RequestClock(options.clock, false),
    onBug: (api, error) => options.onBug(api, error)
  })
  return {
    pipeline,
    groups,
    controller,
    adopt() {
      partitions.apply(
        controller.image,
        [...controller.image.topics()].map(({ name }) => name)
      )
      groups.runtime.onLeadershipChange()
    },
    async stop() {
      const failure = partitions.close(true)
      if (failure !== null) throw failure
      await withSyncsCompleted(disk, quorum.close(true))
      const rows = [...partitions.all()].map(({ topic, index, log }) => {
        return { topic, partition: index, recoveryPoint: log.recoveryPoint, logStartOffset: log.logStartOffset }
      })
      directory.saveCheckpoints(rows)
      directory.markClean(quorum.status.term)
      directory.release()
    }
  }
}
