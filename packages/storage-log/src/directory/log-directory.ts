// One log directory: its lock, clean-shutdown marker, checkpoints and partitions.
import { type Disk, makeDurableDirectory } from '@streambus/base'
import { CLEANER_CHECKPOINT, writeCleanerCheckpoint } from '../compaction/cleaner-checkpoint.ts'
import { parsePartitionDirectoryName, partitionDirectoryName } from '../file-names.ts'
import { Journal } from '../journal/journal.ts'
import { hasJournal, removeJournal, replayJournal } from '../journal/replay-journal.ts'
import type { LogOptions } from '../log-options.ts'
import type { IgnoredFile } from '../log-probe.ts'
import { Ballast } from './ballast.ts'
import {
  HIGH_WATERMARK_CHECKPOINT,
  LOG_START_CHECKPOINT,
  type OffsetEntry,
  RECOVERY_POINT_CHECKPOINT,
  readOffsetCheckpoint,
  writeOffsetCheckpoint
} from './checkpoints.ts'
import { CleanShutdownMarker } from './clean-shutdown.ts'
import { SoleReplicas } from './sole-replicas.ts'

type Checkpointed = Pick<LogOptions, 'recoveryPoint' | 'logStartOffset' | 'firstDirtyOffset'>

const NOWHERE: Checkpointed = {}

/** What the checkpoints say of a log. */
export interface CheckpointedLog {
  readonly topic: string
  readonly partition: number
  /** All records below are durable. */
  readonly recoveryPoint: number
  readonly logStartOffset: number
  /** Where there are other replicas: all records below are committed. */
  readonly highWatermark?: number
}

/** What follows when a checkpoint counts as missing. */
const WITHOUT = {
  [RECOVERY_POINT_CHECKPOINT]:
    'after an unclean shutdown the last segments are fully validated, and invalid bytes at their ends are treated as torn writes',
  [CLEANER_CHECKPOINT]: 'compacted topics are compacted again from the start',
  [LOG_START_CHECKPOINT]: 'log start offsets are read from the partition directories',
  [HIGH_WATERMARK_CHECKPOINT]: 'replicated records are served again once the followers have fetched'
} as const

/** One `log.dirs` entry: its lock, its clean marker, its checkpoints and the partitions in it. */
export class LogDirectory {
  readonly path: string
  /** Whether the last stop was clean. The marker is gone already. */
  readonly cleanStart: boolean
  /** The broker epoch of the last clean stop; −1 after an unclean one. */
  readonly previousBrokerEpoch: number
  /** Its checkpoints and its marker use it by themselves. */
  readonly ballast: Ballast
  /** The journal shared by the directory's partitions. */
  readonly journal: Journal
  readonly soleReplicas: SoleReplicas
  /** The last process has left one. */
  readonly hadJournal: boolean
  /** Files of this directory that were damaged and count as missing; to be said aloud. */
  readonly ignored: readonly IgnoredFile[]
  readonly #disk: Disk
  readonly #lock: { release(): void }
  /** What the checkpoints on the disk say. */
  #recoveryPoints: Map<string, OffsetEntry>
  #firstDirty: Map<string, OffsetEntry>
  #logStarts: Map<string, OffsetEntry>
  #highWatermarks: Map<string, OffsetEntry>
  readonly #alsoCheckpointed: (() => CheckpointedLog)[] = []
  #onJournal: (isThere: boolean) => void = () => {}

  /** Creates the directory when it is missing and locks it. Throws DiskError; ELOCKED names the holder. */
  static open(disk: Disk, path: string): LogDirectory {
    makeDurableDirectory(disk, path)
    // Says so when a file has its name.
    disk.makeDirectory(path)
    const ballast = new Ballast(disk, path)
    // No room means that nobody holds it: the ballast is ours.
    const lock = ballast.withRoom(() => disk.lock(`${path}/.lock`))
    try {
      const directory = new LogDirectory(disk, lock, { path, ballast })
      // A process that was killed may have left partitions here whose names only the page cache has.
      const isUsed = disk.list(path).some(({ name }) => !name.startsWith('.'))
      if (isUsed && !directory.cleanStart) disk.syncDirectory(path)
      return directory
    } catch (error) {
      lock.release()
      throw error
    }
  }

  private constructor(
    disk: Disk,
    lock: { release(): void },
    { path, ballast }: { readonly path: string; readonly ballast: Ballast }
  ) {
    this.#disk = disk
    this.path = path
    this.ballast = ballast
    this.#lock = lock
    const ignored: IgnoredFile[] = []
    const cleanShutdown = new CleanShutdownMarker(disk, path)
    const marker = cleanShutdown.take()
    if (cleanShutdown.wasDamaged) ignored.push(damagedMarker(cleanShutdown.path))
    this.cleanStart = marker !== null
    this.previousBrokerEpoch = marker?.brokerEpoch ?? -1
    this.hadJournal = hasJournal(disk, path)
    const found = ballast.withRoom(() => (this.cleanStart ? removeJournal(disk, path) : replayJournal(disk, path)))
    for (const { file, isDamaged } of found) if (isDamaged) ignored.push(damagedJournal(`${path}/${file}`))
    this.journal = new Journal(disk, path, found, () => ballast.withRoom(() => this.#onJournal(true)))
    const load = (name: keyof typeof WITHOUT): Map<string, OffsetEntry> => {
      const { entries, problem } = readOffsetCheckpoint(disk, `${path}/${name}`)
      if (problem !== null) ignored.push({ path: `${path}/${name}`, problem, consequence: WITHOUT[name] })
      return byPartition(entries)
    }
    this.#recoveryPoints = load(RECOVERY_POINT_CHECKPOINT)
    this.#firstDirty = load(CLEANER_CHECKPOINT)
    this.#logStarts = load(LOG_START_CHECKPOINT)
    this.#highWatermarks = load(HIGH_WATERMARK_CHECKPOINT)
    this.soleReplicas = new SoleReplicas(disk, path)
    this.ignored = ignored
  }

  /** `listener` is called before the directory has a journal, and after a clean stop has removed it. */
  onJournal(listener: (isThere: boolean) => void): void {
    this.#onJournal = listener
  }

  /** Partition directories present on disk, by name. */
  partitions(): { topic: string; partition: number; path: string }[] {
    const found: { topic: string; partition: number; path: string }[] = []
    for (const entry of this.#disk.list(this.path)) {
      const parsed = entry.isDirectory ? parsePartitionDirectoryName(entry.name) : null
      if (parsed !== null) found.push({ ...parsed, path: `${this.path}/${entry.name}` })
    }
    return found
  }

  partitionPath(topic: string, partition: number): string {
    return `${this.path}/${partitionDirectoryName(topic, partition)}`
  }

  /** What the last checkpoints said about a partition, to be passed to `Log.open`. */
  checkpointOf(topic: string, partition: number): Checkpointed {
    const key = partitionDirectoryName(topic, partition)
    const recoveryPoint = this.#recoveryPoints.get(key)?.offset
    const logStartOffset = this.#logStarts.get(key)?.offset
    const firstDirtyOffset = this.#firstDirty.get(key)?.offset
    return {
      ...(firstDirtyOffset === undefined ? NOWHERE : { firstDirtyOffset }),
      ...(recoveryPoint === undefined ? NOWHERE : { recoveryPoint }),
      ...(logStartOffset === undefined ? NOWHERE : { logStartOffset })
    }
  }

  /** Up to where the records of a replicated partition were known to be committed; 0 when that is not known. */
  highWatermarkOf(topic: string, partition: number): number {
    return this.#highWatermarks.get(partitionDirectoryName(topic, partition))?.offset ?? 0
  }

  /**
   * Records of a partition from `offset` on are going to be cut: the checkpoint no longer promises them when this
   * returns. Throws DiskError.
   */
  lowerCheckpoints(topic: string, partition: number, offset: number): void {
    if (this.firstDirtyOffsetOf(topic, partition) > offset) this.saveFirstDirtyOffset(topic, partition, offset)
    const key = partitionDirectoryName(topic, partition)
    if (this.highWatermarkOf(topic, partition) > offset) {
      this.#saveHighWatermarks(new Map(this.#highWatermarks).set(key, { topic, partition, offset }))
    }
    if ((this.#recoveryPoints.get(key)?.offset ?? 0) > offset) this.#saveRecoveryPoint({ topic, partition, offset })
  }

  /**
   * These partitions begin anew: what the checkpoints say is of deleted ones with their names. Durable when it returns.
   * Throws DiskError.
   */
  forgetCheckpoints(partitions: Iterable<{ readonly topic: string; readonly partition: number }>): void {
    const recoveryPoints = new Map(this.#recoveryPoints)
    const logStarts = new Map(this.#logStarts)
    const highWatermarks = new Map(this.#highWatermarks)
    const keys = Array.from(partitions, ({ topic, partition }) => partitionDirectoryName(topic, partition))
    this.ballast.withRoom(() => this.journal.forget(keys))
    for (const key of keys) {
      highWatermarks.delete(key)
      recoveryPoints.delete(key)
      logStarts.delete(key)
    }
    if (keys.some(key => this.#firstDirty.has(key))) {
      const firstDirty = new Map(this.#firstDirty)
      for (const key of keys) firstDirty.delete(key)
      this.#saveFirstDirty(firstDirty)
    }
    if (highWatermarks.size < this.#highWatermarks.size) this.#saveHighWatermarks(highWatermarks)
    if (recoveryPoints.size < this.#recoveryPoints.size) {
      this.#write(RECOVERY_POINT_CHECKPOINT, [...recoveryPoints.values()])
      this.#recoveryPoints = recoveryPoints
    }
    if (logStarts.size === this.#logStarts.size) return
    this.#write(LOG_START_CHECKPOINT, [...logStarts.values()])
    this.#logStarts = logStarts
  }

  /** For a log that moves here. `firstDirtyOffset`: −1 if unknown. Durable when it returns. Throws DiskError. */
  adoptCheckpoints(log: CheckpointedLog, firstDirtyOffset: number): void {
    const { topic, partition, recoveryPoint, highWatermark } = log
    const key = partitionDirectoryName(topic, partition)
    this.forgetCheckpoints([log])
    if (firstDirtyOffset >= 0) this.saveFirstDirtyOffset(topic, partition, firstDirtyOffset)
    if (highWatermark !== undefined) {
      this.#saveHighWatermarks(new Map(this.#highWatermarks).set(key, { topic, partition, offset: highWatermark }))
    }
    this.#saveRecoveryPoint({ topic, partition, offset: recoveryPoint })
  }

  /** Up to where compaction has cleaned a partition; −1 when that is not known. */
  firstDirtyOffsetOf(topic: string, partition: number): number {
    return this.#firstDirty.get(partitionDirectoryName(topic, partition))?.offset ?? -1
  }

  /** After a compaction round was swapped in; null when the partition is deleted. Durable when it returns. */
  saveFirstDirtyOffset(topic: string, partition: number, offset: number | null): void {
    const key = partitionDirectoryName(topic, partition)
    if (offset === null && !this.#firstDirty.has(key)) return
    const changed = new Map(this.#firstDirty)
    if (offset === null) changed.delete(key)
    else changed.set(key, { topic, partition, offset })
    this.#saveFirstDirty(changed)
  }

  /** `topic` is deleted. Durable when it returns. */
  forgetFirstDirtyOffsets(topic: string): void {
    const kept = [...this.#firstDirty].filter(([, entry]) => entry.topic !== topic)
    if (kept.length === this.#firstDirty.size) return
    this.#saveFirstDirty(new Map(kept))
  }

  /** Adds a log that is not among those given to `saveCheckpoints`: it is saved with them from now on. */
  alsoCheckpoint(row: () => CheckpointedLog): void {
    this.#alsoCheckpointed.push(row)
  }

  /** Durable when it returns. To be called about once a minute, and at a clean stop before `markClean`. */
  saveCheckpoints(logs: Iterable<CheckpointedLog>): void {
    const recovery: OffsetEntry[] = []
    const starts: OffsetEntry[] = []
    const highWatermarks: OffsetEntry[] = []
    const all = [...logs, ...this.#alsoCheckpointed.map(row => row())]
    for (const { topic, partition, recoveryPoint, logStartOffset, highWatermark } of all) {
      recovery.push({ topic, partition, offset: recoveryPoint })
      if (highWatermark !== undefined) highWatermarks.push({ topic, partition, offset: highWatermark })
      if (logStartOffset > 0) starts.push({ topic, partition, offset: logStartOffset })
    }
    this.#write(RECOVERY_POINT_CHECKPOINT, recovery)
    this.#recoveryPoints = byPartition(recovery)
    this.#write(LOG_START_CHECKPOINT, starts)
    this.#logStarts = byPartition(starts)
    // No file, and no sync for it, where nothing is replicated.
    if (highWatermarks.length + this.#highWatermarks.size > 0) this.#saveHighWatermarks(byPartition(highWatermarks))
  }

  /** The very last write of a clean stop. Nothing where the journal is still needed: the next start will use it. */
  markClean(brokerEpoch: number): void {
    if (!this.journal.close()) return
    removeJournal(this.#disk, this.path)
    this.ballast.withRoom(() => this.#onJournal(false))
    this.ballast.withRoom(() => new CleanShutdownMarker(this.#disk, this.path).write(brokerEpoch))
  }

  release(): void {
    this.journal.close()
    this.#lock.release()
  }

  /** Memory changes only after the write, which must be retried if the disk was full. */
  #saveRecoveryPoint(entry: OffsetEntry): void {
    const changed = new Map(this.#recoveryPoints).set(partitionDirectoryName(entry.topic, entry.partition), entry)
    this.#write(RECOVERY_POINT_CHECKPOINT, [...changed.values()])
    this.#recoveryPoints = changed
  }

  #saveFirstDirty(firstDirty: Map<string, OffsetEntry>): void {
    this.ballast.withRoom(() => writeCleanerCheckpoint(this.#disk, this.path, [...firstDirty.values()]))
    this.#firstDirty = firstDirty
  }

  #saveHighWatermarks(highWatermarks: Map<string, OffsetEntry>): void {
    this.#write(HIGH_WATERMARK_CHECKPOINT, [...highWatermarks.values()])
    this.#highWatermarks = highWatermarks
  }

  #write(checkpoint: string, entries: readonly OffsetEntry[]): void {
    this.ballast.withRoom(() => writeOffsetCheckpoint(this.#disk, `${this.path}/${checkpoint}`, entries))
  }
}

function damagedJournal(path: string): IgnoredFile {
  const consequence = 'partitions may lack the last records that were acknowledged before the crash'
  return { path, problem: 'a part of it is corrupt', consequence }
}

function damagedMarker(path: string): IgnoredFile {
  const problem = 'it is not a clean shutdown marker, or its CRC-32C is wrong'
  return { path, problem, consequence: 'the shutdown is treated as unclean: all partitions are recovered' }
}

function byPartition(entries: readonly OffsetEntry[]): Map<string, OffsetEntry> {
  return new Map(entries.map(entry => [partitionDirectoryName(entry.topic, entry.partition), entry]))
}
