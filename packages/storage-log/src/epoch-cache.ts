// Records which leader epoch wrote which offsets of a log (leader-epoch-checkpoint). A compacted log keeps a backup of
// that file (compacted-epochs), because its batches no longer show where each epoch began.
import { assert, type Disk, type FsyncWork, readWhole, withFile } from '@streambus/base'
import { BackgroundWriter } from './background-writer.ts'
import {
  checkpointBytes,
  parseCheckpoint,
  readCheckpoint,
  storeCheckpoint,
  writeCheckpoint
} from './directory/checkpoints.ts'
import { COMPACTED_EPOCHS_FILE } from './file-names.ts'

export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

interface EpochBatch extends EpochStart {
  /** The batch's last offset. If omitted, the next epoch starts at its own first batch, even after a gap. */
  readonly lastOffset?: number
}

const UNDEFINED_EPOCH_END: EpochEnd = { epoch: -1, endOffset: -1 }

/**
 * The leader epoch cache (KIP-101): pairs of epoch and start offset, both increasing. The file
 * `leader-epoch-checkpoint` has Kafka's format, one line "epoch startOffset" per pair, plus a checksum line. Changes
 * are as rare as leader changes, and are durable on return unless a method states otherwise. Without the file, recovery
 * reads the epochs from the batches.
 */
export class EpochCache {
  readonly #disk: Disk
  readonly #path: string
  readonly #writer: BackgroundWriter
  #epochs: readonly number[] = []
  #startOffsets: readonly number[] = []
  /** The latest epoch in the checkpoint file. */
  #savedEpoch = -1
  /** The latest epoch known to have a batch in the log. */
  #writtenEpoch = -1
  #hasFile: boolean
  /** Whether `save` may have created the file without an fsync, also before the log was opened. */
  #needsSync: boolean
  /** Whether the file was present and valid. If not, the cache must be rebuilt from the batches. */
  readonly wasIntact: boolean
  /** Why the file is invalid, or null if it is valid or missing. */
  readonly problem: string | null

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
    this.#writer = new BackgroundWriter(disk)
    const bytes = disk.exists(path) ? readWhole(disk, path) : Buffer.alloc(0)
    this.#hasFile = !isBlank(bytes)
    this.#needsSync = this.#hasFile
    const { rows, problem } = this.#hasFile ? parseCheckpoint(bytes, 2) : { rows: [], problem: null }
    this.wasIntact = this.#hasFile && problem === null && this.#load(rows)
    this.problem = problem ?? (this.wasIntact || !this.#hasFile ? null : 'its epochs and offsets do not increase')
  }

  /** The latest leader epoch, or −1 if the cache is empty. */
  get latestEpoch(): number {
    return this.#epochs.at(-1) ?? -1
  }

  /** The start offset of the first epoch that has batches but is missing from the file, or Infinity. */
  get unsavedOffset(): number {
    if (!this.#hasFile || this.#writtenEpoch <= this.#savedEpoch) return Number.POSITIVE_INFINITY
    return this.#startOffsets[this.#epochs.findIndex(epoch => epoch > this.#savedEpoch)] ?? Number.POSITIVE_INFINITY
  }

  get entries(): readonly { epoch: number; startOffset: number }[] {
    return this.#epochs.map((epoch, i) => ({ epoch, startOffset: this.#startOffsets[i] as number }))
  }

  /** Durably records the start offset of an epoch. Ignores an epoch that is already saved, or older than the latest. */
  assign(epoch: number, startOffset: number): void {
    if (epoch <= this.#savedEpoch || epoch < this.latestEpoch) return
    const { epochs, starts } = this.#entriesWith(epoch, startOffset)
    this.#persist(epochs, starts)
  }

  /** Like `assign`, but in memory only. Losing an epoch without records in a crash is harmless. */
  assignInMemory(epoch: number, startOffset: number): void {
    if (epoch <= this.latestEpoch) return
    const { epochs, starts } = this.#entriesWith(epoch, startOffset)
    this.#epochs = epochs
    this.#startOffsets = starts
  }

  /**
   * Records the epoch of an appended or recovered batch in memory, so that a failover of thousands of partitions costs
   * no fsyncs. `save` must run before the recovery point passes the batch.
   */
  recordBatch(epoch: number, startOffset: number): void {
    if (epoch <= this.#writtenEpoch) return
    this.assignInMemory(epoch, startOffset)
    this.#writtenEpoch = epoch
  }

  /**
   * Writes the epochs added by `recordBatch` to the checkpoint file. A new file is not fsynced: after a power loss it
   * is either complete, or empty or zero-filled and treated as missing.
   */
  save(): void {
    this.#writer.settle()
    if (this.#writtenEpoch <= this.#savedEpoch) return
    if (this.#hasFile) return this.#persist(this.#epochs, this.#startOffsets)
    withFile(this.#disk, this.#path, { create: true }, file => {
      file.truncate(0)
      file.write([checkpointBytes(rowsOf(this.#epochs, this.#startOffsets))], 0)
    })
    this.#needsSync = true
    this.#markSaved()
  }

  /** The asynchronous form of `save`. */
  *store(): FsyncWork {
    if (!this.#hasFile) this.save()
    else if (this.#writtenEpoch > this.#savedEpoch) yield* this.storeDurably()
  }

  /** Like `save`, but a new file is fsynced too. */
  saveDurably(): void {
    if (!this.#isDurable) this.#persist(this.#epochs, this.#startOffsets)
  }

  /** The asynchronous form of `saveDurably`. A concurrent write of the file may cancel it. */
  *storeDurably(): FsyncWork {
    if (this.#isDurable) return
    // Create the file first, so that `unsavedOffset` holds the recovery point below an epoch that begins meanwhile.
    if (!this.#hasFile) this.save()
    const { latestEpoch } = this
    yield* this.#writer.replace(this.#path, checkpointBytes(rowsOf(this.#epochs, this.#startOffsets)), () => {
      this.#needsSync = false
      this.#savedEpoch = latestEpoch
      this.#writtenEpoch = Math.max(this.#writtenEpoch, latestEpoch)
    })
  }

  get #isDurable(): boolean {
    return this.#writtenEpoch <= this.#savedEpoch && !this.#needsSync
  }

  /** The leader epoch that wrote `offset`, or −1 if the offset is before the first cached epoch. */
  epochOf(offset: number): number {
    let i = this.#startOffsets.length - 1
    while (i >= 0 && (this.#startOffsets[i] as number) > offset) i--
    return this.#epochs[i] ?? -1
  }

  /**
   * Implements OffsetForLeaderEpoch. The result depends on the requested epoch:
   * - the latest: that epoch and the log end offset;
   * - an older one: the largest epoch not above it, and the start of the next epoch;
   * - older than all: the requested epoch, and the start of the first epoch;
   * - newer than all, or the cache is empty: (−1, −1).
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEnd {
    if (epoch < 0 || epoch > this.latestEpoch) return UNDEFINED_EPOCH_END
    if (epoch === this.latestEpoch) return { epoch, endOffset: logEndOffset }
    let nextIndex = 0
    while ((this.#epochs[nextIndex] as number) <= epoch) nextIndex++
    return {
      epoch: nextIndex === 0 ? epoch : (this.#epochs[nextIndex - 1] as number),
      endOffset: this.#startOffsets[nextIndex] as number
    }
  }

  /** Removes the epochs that start at or after `endOffset`. */
  truncateFromEnd(endOffset: number): void {
    const retainedCount = this.#countBelow(endOffset)
    if (retainedCount < this.#startOffsets.length)
      this.#persist(this.#epochs.slice(0, retainedCount), this.#startOffsets.slice(0, retainedCount))
  }

  /**
   * Removes the epochs that end before `logStartOffset`, and moves the first remaining epoch's start there. In memory
   * only, because recovery does the same after loading the file. The epochs from `undecidedOffset` on, the start of the
   * oldest open transaction, are kept: they show a new leader whether an undeletion has interrupted that transaction.
   */
  truncateFromStart(logStartOffset: number, undecidedOffset = -1): void {
    const startOffset = undecidedOffset < 0 ? logStartOffset : Math.min(logStartOffset, undecidedOffset)
    let epochIndex = this.#startOffsets.length - 1
    while (epochIndex > 0 && (this.#startOffsets[epochIndex] as number) > startOffset) epochIndex--
    if (epochIndex < 0 || (this.#startOffsets[epochIndex] as number) >= startOffset) return
    this.#epochs = this.#epochs.slice(epochIndex)
    this.#startOffsets = [startOffset, ...this.#startOffsets.slice(epochIndex + 1)]
  }

  /**
   * Removes the epochs without records when the replica becomes a follower, because batches fetched from the leader may
   * have an older epoch. Rewrites the file only if it lists a removed epoch.
   */
  removeEmpty(endOffset: number): void {
    const retainedCount = this.#countBelow(endOffset)
    if (retainedCount === this.#startOffsets.length) return
    this.#writer.settle()
    // The file may list an empty epoch that a later one has replaced in memory.
    if (this.#savedEpoch > (this.#epochs[retainedCount - 1] ?? -1)) return this.truncateFromEnd(endOffset)
    this.#epochs = this.#epochs.slice(0, retainedCount)
    this.#startOffsets = this.#startOffsets.slice(0, retainedCount)
    this.#writtenEpoch = Math.min(this.#writtenEpoch, this.latestEpoch)
  }

  /**
   * Rebuilds the cache from the batches. An invalid file is replaced immediately, because the next recovery may read
   * only the batches that were not durable. An epoch that follows a compaction gap starts where the gap does: a later
   * start would let followers keep uncommitted records of the epoch before.
   */
  rebuild(batches: Iterable<EpochBatch>): void {
    this.#epochs = []
    this.#startOffsets = []
    this.#writtenEpoch = -1
    let endOffset: number | undefined
    for (const { leaderEpoch, baseOffset, lastOffset } of batches) {
      this.recordBatch(leaderEpoch, endOffset ?? baseOffset)
      endOffset = lastOffset === undefined ? undefined : lastOffset + 1
    }
    if (this.#hasFile) this.#persist(this.#epochs, this.#startOffsets)
  }

  #entriesWith(epoch: number, startOffset: number): { readonly epochs: number[]; readonly starts: number[] } {
    // Drop the epochs that start at or after `startOffset`, because they never wrote a record.
    const retainedCount = this.#countBelow(startOffset)
    return {
      epochs: this.#epochs.slice(0, retainedCount).concat(epoch),
      starts: this.#startOffsets.slice(0, retainedCount).concat(startOffset)
    }
  }

  #countBelow(startOffset: number): number {
    let count = this.#startOffsets.length
    while (count > 0 && (this.#startOffsets[count - 1] as number) >= startOffset) count--
    return count
  }

  #load(rows: readonly (readonly string[])[]): boolean {
    const epochs: number[] = []
    const starts: number[] = []
    for (const [epochText, startText] of rows) {
      const epoch = Number(epochText)
      const startOffset = Number(startText)
      const isIncreasing = epoch > (epochs.at(-1) ?? -1) && startOffset > (starts.at(-1) ?? -1)
      if (!isIncreasing || !Number.isSafeInteger(epoch) || !Number.isSafeInteger(startOffset)) return false
      epochs.push(epoch)
      starts.push(startOffset)
    }
    this.#epochs = epochs
    this.#startOffsets = starts
    this.#markSaved()
    return true
  }

  /** Updates memory only after the write, so that a change that failed on a full disk is retried. */
  #persist(epochs: readonly number[], startOffsets: readonly number[]): void {
    this.#writer.settle()
    writeCheckpoint(this.#disk, this.#path, rowsOf(epochs, startOffsets))
    this.#needsSync = false
    this.#epochs = epochs
    this.#startOffsets = startOffsets
    this.#markSaved()
  }

  #markSaved(): void {
    this.#hasFile = true
    this.#savedEpoch = this.latestEpoch
    this.#writtenEpoch = this.latestEpoch
  }
}

function rowsOf(epochs: readonly number[], startOffsets: readonly number[]): string[] {
  assert(epochs.length === startOffsets.length, 'epochs and their starts are pairs')
  return epochs.map((epoch, i) => `${epoch} ${startOffsets[i]}`)
}

/** Whether a file is empty or all zeros, as a new, unsynced file can be after a power loss. */
export function isBlank(bytes: Uint8Array): boolean {
  return bytes.every(byte => byte === 0)
}

export interface EpochStart {
  readonly leaderEpoch: number
  readonly baseOffset: number
}

/** Reads `compacted-epochs`, in the epoch checkpoint format. Empty if it is missing or corrupt. Throws DiskError. */
export function readCompactedEpochs(disk: Disk, directory: string): EpochStart[] {
  const { rows } = readCheckpoint(disk, `${directory}/${COMPACTED_EPOCHS_FILE}`, 2)
  return rows.map(([epoch, offset]) => ({ leaderEpoch: Number(epoch), baseOffset: Number(offset) }))
}

/** Durably saves the epochs if they have changed. Call it before compaction removes batches. Throws DiskError. */
export function* storeCompactedEpochs(disk: Disk, directory: string, epochs: readonly EpochStart[]): FsyncWork {
  const rows = epochs.map(rowOf)
  if (readCompactedEpochs(disk, directory).map(rowOf).join() === rows.join()) return
  yield* storeCheckpoint(disk, `${directory}/${COMPACTED_EPOCHS_FILE}`, rows)
}

/** Durably removes the epochs that start at or after `endOffset`. Call it before the truncation. Throws DiskError. */
export function truncateCompactedEpochs(disk: Disk, directory: string, endOffset: number): void {
  const savedEpochs = readCompactedEpochs(disk, directory)
  const retainedEpochs = savedEpochs.filter(({ baseOffset }) => baseOffset < endOffset)
  if (retainedEpochs.length < savedEpochs.length)
    writeCheckpoint(disk, `${directory}/${COMPACTED_EPOCHS_FILE}`, retainedEpochs.map(rowOf))
}

function rowOf({ leaderEpoch, baseOffset }: EpochStart): string {
  return `${leaderEpoch} ${baseOffset}`
}
