// One log directory: its lock, clean-shutdown marker, checkpoints and partitions.
import { type Disk, type DiskWork, makeDurableDirectory, unlessHeldSteps } from '@streambus/base'
import { isDiskFull } from '../errors.ts'
import { parsePartitionDirectoryName, partitionDirectoryName } from '../file-names.ts'
import { FsyncQueue } from '../flush/fsync-queue.ts'
import { Journal } from '../journal/journal.ts'
import { hasJournal, removeJournal, replayJournal } from '../journal/replay-journal.ts'
import type { LogOptions } from '../log-options.ts'
import type { IgnoredFile } from '../log-reporter.ts'
import { Ballast } from './ballast.ts'
import {
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  LOG_START_CHECKPOINT,
  OffsetCheckpoint,
  type OffsetEntry,
  RECOVERY_POINT_CHECKPOINT
} from './checkpoints.ts'
import { CleanShutdownMarker } from './clean-shutdown.ts'
import { SoleReplicas } from './sole-replicas.ts'

/** Collecting the offsets of this many logs for a checkpoint takes about a millisecond. */
const LOGS_PER_TURN = 500

type CheckpointedOffsets = Pick<LogOptions, 'recoveryPoint' | 'logStartOffset' | 'firstDirtyOffset'>

const NO_OFFSETS: CheckpointedOffsets = {}

/** The checkpointed offsets of one log. */
export interface CheckpointedLog {
  readonly topic: string
  readonly partition: number
  /** All records below this offset are durable. */
  readonly recoveryPoint: number
  readonly logStartOffset: number
  /** The high watermark. Set only for replicated partitions. */
  readonly highWatermark?: number
}

/** The consequence of ignoring each checkpoint file, for the operator's log. */
const CONSEQUENCE_IF_IGNORED = {
  [RECOVERY_POINT_CHECKPOINT]:
    'after an unclean shutdown the last segments are fully validated, and invalid bytes at their ends are treated as torn writes',
  [CLEANER_CHECKPOINT]: 'compacted topics are compacted again from the start',
  [LOG_START_CHECKPOINT]: 'log start offsets are read from the partition directories',
  [HIGH_WATERMARK_CHECKPOINT]: 'replicated records are served again once the followers have fetched'
} as const

/** One `log.dirs` entry: its lock, its clean shutdown marker, its checkpoints and the partitions in it. */
export class LogDirectory {
  readonly path: string
  /** Whether the last shutdown was clean. `open` has already deleted the marker. */
  readonly cleanStart: boolean
  /** The broker epoch of the last clean shutdown; −1 after an unclean one. */
  readonly previousBrokerEpoch: number
  /** The reserve file. It is deleted if a checkpoint or the clean shutdown marker cannot be written to a full disk. */
  readonly ballast: Ballast
  /** The write-ahead journal that the directory's partitions share. */
  readonly journal: Journal
  /** Completes the segment rolls of the directory's partitions. */
  readonly fsyncQueue: FsyncQueue = new FsyncQueue()
  readonly soleReplicas: SoleReplicas
  /** Whether the previous process left journal files. */
  readonly hadJournal: boolean
  /** The corrupt files that were treated as missing. The caller logs them. */
  readonly ignored: readonly IgnoredFile[]
  readonly #disk: Disk
  readonly #lock: { release(): void }
  readonly #recoveryPoints: OffsetCheckpoint
  readonly #firstDirtyOffsets: OffsetCheckpoint
  readonly #logStarts: OffsetCheckpoint
  readonly #highWatermarks: OffsetCheckpoint
  readonly #additionalLogs: (() => CheckpointedLog)[] = []
  #onJournal: (exists: boolean) => void = () => {}

  /** Creates the directory when it is missing and locks it. Throws DiskError; ELOCKED names the holder. */
  static open(disk: Disk, path: string): LogDirectory {
    makeDurableDirectory(disk, path)
    // Throws if the path is a regular file.
    disk.makeDirectory(path)
    const ballast = new Ballast(disk, path)
    // A disk-full error means that no other process holds the lock, so it is safe to delete the reserve file.
    const lock = ballast.withReserve(() => disk.lock(`${path}/.lock`))
    try {
      const directory = new LogDirectory(disk, lock, { path, ballast })
      // A killed broker may have created partition directories without fsyncing their parent, so fsync it now.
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
    const ignoredFiles: IgnoredFile[] = []
    const cleanShutdown = new CleanShutdownMarker(disk, path)
    const marker = cleanShutdown.take()
    if (cleanShutdown.wasDamaged) ignoredFiles.push(corruptMarker(cleanShutdown.path))
    this.cleanStart = marker !== null
    this.previousBrokerEpoch = marker?.brokerEpoch ?? -1
    this.hadJournal = hasJournal(disk, path)
    const journalFiles = ballast.withReserve(() =>
      this.cleanStart ? removeJournal(disk, path) : replayJournal(disk, path)
    )
    for (const { file, isCorrupt } of journalFiles) if (isCorrupt) ignoredFiles.push(corruptJournal(`${path}/${file}`))
    this.journal = new Journal(disk, path, journalFiles, () => ballast.withReserve(() => this.#onJournal(true)))
    const load = (name: keyof typeof CONSEQUENCE_IF_IGNORED): OffsetCheckpoint => {
      const checkpoint = new OffsetCheckpoint(disk, `${path}/${name}`, ballast)
      const { problem } = checkpoint
      if (problem !== null)
        ignoredFiles.push({ path: `${path}/${name}`, problem, consequence: CONSEQUENCE_IF_IGNORED[name] })
      return checkpoint
    }
    this.#recoveryPoints = load(RECOVERY_POINT_CHECKPOINT)
    this.#firstDirtyOffsets = load(CLEANER_CHECKPOINT)
    this.#logStarts = load(LOG_START_CHECKPOINT)
    this.#highWatermarks = load(HIGH_WATERMARK_CHECKPOINT)
    this.soleReplicas = new SoleReplicas(disk, path)
    this.ignored = ignoredFiles
  }

  /** `listener` receives true before the first journal write, and false after a clean shutdown deletes the journal. */
  onJournal(listener: (exists: boolean) => void): void {
    this.#onJournal = listener
  }

  /** Partition directories present on disk, by name. */
  partitions(): { topic: string; partition: number; path: string }[] {
    const directories: { topic: string; partition: number; path: string }[] = []
    for (const entry of this.#disk.list(this.path)) {
      const topicPartition = entry.isDirectory ? parsePartitionDirectoryName(entry.name) : null
      if (topicPartition !== null) directories.push({ ...topicPartition, path: `${this.path}/${entry.name}` })
    }
    return directories
  }

  partitionPath(topic: string, partition: number): string {
    return `${this.path}/${partitionDirectoryName(topic, partition)}`
  }

  /** The partition's checkpointed offsets, as options for `Log.open`. */
  checkpointOf(topic: string, partition: number): CheckpointedOffsets {
    const recoveryPoint = this.#recoveryPoints.get(topic, partition)
    const logStartOffset = this.#logStarts.get(topic, partition)
    const firstDirtyOffset = this.#firstDirtyOffsets.get(topic, partition)
    return {
      ...(firstDirtyOffset === undefined ? NO_OFFSETS : { firstDirtyOffset }),
      ...(recoveryPoint === undefined ? NO_OFFSETS : { recoveryPoint }),
      ...(logStartOffset === undefined ? NO_OFFSETS : { logStartOffset })
    }
  }

  /** The checkpointed high watermark of a replicated partition, or 0 if there is none. */
  highWatermarkOf(topic: string, partition: number): number {
    return this.#highWatermarks.get(topic, partition) ?? 0
  }

  /**
   * Durably lowers the partition's first dirty offset, high watermark and recovery point to at most `offset`. Call it
   * before truncating the log there. Throws DiskError.
   */
  lowerCheckpoints(topic: string, partition: number, offset: number): void {
    for (const checkpoint of [this.#firstDirtyOffsets, this.#highWatermarks, this.#recoveryPoints]) {
      if ((checkpoint.get(topic, partition) ?? 0) > offset) checkpoint.set(topic, partition, offset)
    }
  }

  /**
   * Removes the checkpoint and journal entries of partitions that are being created, because they belong to deleted
   * partitions of the same name. Durable when it returns. Throws DiskError.
   */
  forgetCheckpoints(partitions: Iterable<{ readonly topic: string; readonly partition: number }>): void {
    const keys = Array.from(partitions, ({ topic, partition }) => partitionDirectoryName(topic, partition))
    this.ballast.withReserve(() => this.journal.invalidate(keys))
    const names = new Set(keys)
    for (const checkpoint of [this.#firstDirtyOffsets, this.#highWatermarks, this.#recoveryPoints, this.#logStarts]) {
      checkpoint.remove((_, name) => names.has(name))
    }
  }

  /**
   * Durably checkpoints a log that moves into this directory. `firstDirtyOffset` is −1 if unknown. Throws DiskError.
   */
  adoptCheckpoints(log: CheckpointedLog, firstDirtyOffset: number): void {
    const { topic, partition, recoveryPoint, highWatermark } = log
    this.forgetCheckpoints([log])
    if (firstDirtyOffset >= 0) this.saveFirstDirtyOffset(topic, partition, firstDirtyOffset)
    if (highWatermark !== undefined) this.#highWatermarks.set(topic, partition, highWatermark)
    this.#recoveryPoints.set(topic, partition, recoveryPoint)
  }

  /** The partition's first dirty offset in the cleaner checkpoint, or −1 if there is none. */
  firstDirtyOffsetOf(topic: string, partition: number): number {
    return this.#firstDirtyOffsets.get(topic, partition) ?? -1
  }

  /**
   * Durably stores the first dirty offset; null removes the entry. Call it only after the compacted segments have
   * replaced the old ones.
   */
  saveFirstDirtyOffset(topic: string, partition: number, offset: number | null): void {
    if (offset !== null) this.#firstDirtyOffsets.set(topic, partition, offset)
    else if (this.#firstDirtyOffsets.get(topic, partition) !== undefined) {
      this.#firstDirtyOffsets.remove(entry => entry.topic === topic && entry.partition === partition)
    }
  }

  /** The asynchronous form of `saveFirstDirtyOffset`. `isValid` must be false once the log is truncated or closed. */
  *storeFirstDirtyOffset(entry: OffsetEntry, isValid: () => boolean): DiskWork {
    try {
      yield* this.#firstDirtyOffsets.storeEntry(entry, isValid)
    } catch (error) {
      if (!isDiskFull(error)) throw error
      // The blocking form may use the reserve file.
      if (isValid()) this.saveFirstDirtyOffset(entry.topic, entry.partition, entry.offset)
    }
  }

  /** Removes a deleted topic from the cleaner checkpoint. Durable when it returns. */
  forgetFirstDirtyOffsets(topic: string): void {
    this.#firstDirtyOffsets.remove(entry => entry.topic === topic)
  }

  /** Registers an additional log, whose offsets every later `saveCheckpoints` call also writes. */
  alsoCheckpoint(getOffsets: () => CheckpointedLog): void {
    this.#additionalLogs.push(getOffsets)
  }

  /** Writes the checkpoints durably. Call it before `markClean` at a clean shutdown. */
  saveCheckpoints(logs: Iterable<CheckpointedLog>): void {
    const allLogs = [...logs]
    for (const [checkpoint, getEntries] of this.#checkpointContents(() => allLogs))
      checkpoint.replace([...getEntries()].filter(entry => entry !== null))
  }

  /**
   * The asynchronous form of `saveCheckpoints`, to be called about once a minute. Throws DiskError, without using the
   * reserve file. A held checkpoint is left for the next call. Many logs take several turns of the event loop, so the
   * iterator of `getLogs` must read each log's offsets when it reaches that log.
   */
  *storeCheckpoints(getLogs: () => Iterable<CheckpointedLog>): DiskWork {
    for (const [checkpoint, getEntries] of this.#checkpointContents(getLogs))
      yield* unlessHeldSteps(checkpoint.store(getEntries))
  }

  /** Collects each file's offsets just before it is written, because a truncation makes earlier ones too high. */
  *#checkpointContents(
    getLogs: () => Iterable<CheckpointedLog>
  ): Generator<[OffsetCheckpoint, () => Iterable<OffsetEntry | null>], void> {
    const additionalLogs = this.#additionalLogs
    let isReplicated = false
    function* allLogs(): Generator<CheckpointedLog> {
      yield* getLogs()
      for (const getOffsets of additionalLogs) yield getOffsets()
    }
    function* collect(offsetOf: (log: CheckpointedLog) => number | undefined): Generator<OffsetEntry | null> {
      let count = 0
      for (const log of allLogs()) {
        const offset = offsetOf(log)
        isReplicated ||= log.highWatermark !== undefined
        if (offset !== undefined) yield { topic: log.topic, partition: log.partition, offset }
        if (++count % LOGS_PER_TURN === 0) yield null
      }
    }
    yield [this.#recoveryPoints, () => collect(log => log.recoveryPoint)]
    yield [this.#logStarts, () => collect(({ logStartOffset }) => (logStartOffset > 0 ? logStartOffset : undefined))]
    // Skip the high watermark checkpoint and its fsync if no partition is replicated.
    if (!this.#highWatermarks.isEmpty || isReplicated)
      yield [this.#highWatermarks, () => collect(log => log.highWatermark)]
  }

  /** Writes the clean shutdown marker, as the last write. Skips it if the next startup must replay the journal. */
  markClean(brokerEpoch: number): void {
    if (!this.journal.close()) return
    removeJournal(this.#disk, this.path)
    this.ballast.withReserve(() => this.#onJournal(false))
    this.ballast.withReserve(() => new CleanShutdownMarker(this.#disk, this.path).write(brokerEpoch))
  }

  release(): void {
    this.journal.close()
    this.#lock.release()
  }
}

function corruptJournal(path: string): IgnoredFile {
  const consequence = 'partitions may lack the last records that were acknowledged before the crash'
  return { path, problem: 'a part of it is corrupt', consequence }
}

function corruptMarker(path: string): IgnoredFile {
  const problem = 'it is not a clean shutdown marker, or its CRC-32C is wrong'
  return { path, problem, consequence: 'the shutdown is treated as unclean: all partitions are recovered' }
}
