// Remembers which leader epoch wrote which offsets of a log (leader-epoch-checkpoint).
import { assert, type Disk, readWhole } from '@streambus/base'
import { checkpointBytes, parseCheckpoint, writeCheckpoint } from './directory/checkpoints.ts'

export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

interface EpochBatch {
  readonly leaderEpoch: number
  readonly baseOffset: number
  /** Default: no gap follows. */
  readonly lastOffset?: number
}

const UNDEFINED: EpochEnd = { epoch: -1, endOffset: -1 }

/**
 * Which leader epoch each offset was written under, as (epoch, first offset) pairs that rise in both (KIP-101).
 * File `leader-epoch-checkpoint`: Kafka's text format and a checksum line, one line "epoch startOffset" per pair. Every
 * change but `announce` and `follow` is durable before the method returns; changes are as rare as leader changes.
 * Without a file a start reads the epochs from the batches.
 */
export class EpochCache {
  readonly #disk: Disk
  readonly #path: string
  #epochs: readonly number[] = []
  #starts: readonly number[] = []
  /** The latest one in the file. */
  #savedEpoch = -1
  /** The latest one with a batch, as far as is known. */
  #writtenEpoch = -1
  #hasFile: boolean
  /** False when the file was missing or damaged: then the pairs have to be read from the batches again. */
  readonly wasIntact: boolean
  /** Why the file is not believed; null when it is, and when it was missing. */
  readonly problem: string | null

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
    const bytes = disk.exists(path) ? readWhole(disk, path) : Buffer.alloc(0)
    this.#hasFile = !isBlank(bytes)
    const { rows, problem } = this.#hasFile ? parseCheckpoint(bytes, 2) : { rows: [], problem: null }
    this.wasIntact = this.#hasFile && problem === null && this.#load(rows)
    this.problem = problem ?? (this.wasIntact || !this.#hasFile ? null : 'its epochs and offsets do not increase')
  }

  /** −1 when nothing was ever written. */
  get latestEpoch(): number {
    return this.#epochs.at(-1) ?? -1
  }

  /** Where the epochs begin that only their batches tell; Infinity: there are none. */
  get unsavedOffset(): number {
    if (!this.#hasFile || this.#writtenEpoch <= this.#savedEpoch) return Number.POSITIVE_INFINITY
    return this.#starts[this.#epochs.findIndex(epoch => epoch > this.#savedEpoch)] ?? Number.POSITIVE_INFINITY
  }

  get entries(): readonly { epoch: number; startOffset: number }[] {
    return this.#epochs.map((epoch, i) => ({ epoch, startOffset: this.#starts[i] as number }))
  }

  /** A pair that does not rise over the last one is ignored: the epoch is known already. */
  assign(epoch: number, startOffset: number): void {
    if (epoch <= this.#savedEpoch || epoch < this.latestEpoch) return
    const { epochs, starts } = this.#with(epoch, startOffset)
    this.#change(epochs, starts)
  }

  /** As `assign`, but in memory only: an epoch without records may be forgotten. */
  announce(epoch: number, startOffset: number): void {
    if (epoch <= this.latestEpoch) return
    const { epochs, starts } = this.#with(epoch, startOffset)
    this.#epochs = epochs
    this.#starts = starts
  }

  /**
   * For a batch that is written next, or that a start has read: the first records of thousands of partitions cost no
   * syncs. `save` has to come before a start after a crash would no longer read the batch.
   */
  follow(epoch: number, startOffset: number): void {
    if (epoch <= this.#writtenEpoch) return
    this.announce(epoch, startOffset)
    this.#writtenEpoch = epoch
  }

  /**
   * Puts on the disk what `follow` has not. The first file is not synced: what a power cut leaves of it is whole, or
   * blank and counts as none.
   */
  save(): void {
    if (this.#writtenEpoch <= this.#savedEpoch) return
    if (this.#hasFile) return this.#change(this.#epochs, this.#starts)
    const file = this.#disk.open(this.#path, { create: true })
    try {
      file.truncate(0)
      file.write([checkpointBytes(rowsOf(this.#epochs, this.#starts))], 0)
    } finally {
      file.close()
    }
    this.#saved()
  }

  /** The epoch that wrote `offset`; −1 when it is older than the first pair. */
  epochOf(offset: number): number {
    let i = this.#starts.length - 1
    while (i >= 0 && (this.#starts[i] as number) > offset) i--
    return this.#epochs[i] ?? -1
  }

  /**
   * OffsetForLeaderEpoch. For the current epoch (epoch, log end); for an older known one (largest epoch ≤ asked, start
   * of the next); older than all (asked, start of the first); newer than all or nothing known (−1, −1).
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEnd {
    if (epoch < 0 || epoch > this.latestEpoch) return UNDEFINED
    if (epoch === this.latestEpoch) return { epoch, endOffset: logEndOffset }
    let next = 0
    while ((this.#epochs[next] as number) <= epoch) next++
    return { epoch: next === 0 ? epoch : (this.#epochs[next - 1] as number), endOffset: this.#starts[next] as number }
  }

  /** Forgets the pairs that start at or after `endOffset`. */
  truncateFromEnd(endOffset: number): void {
    const kept = this.#countBelow(endOffset)
    if (kept < this.#starts.length) this.#change(this.#epochs.slice(0, kept), this.#starts.slice(0, kept))
  }

  /**
   * Forgets what lies wholly below `startOffset`; the pair that covers it now starts there. In memory only: a start
   * does the same to what the file still says.
   */
  truncateFromStart(startOffset: number): void {
    let covering = this.#starts.length - 1
    while (covering > 0 && (this.#starts[covering] as number) > startOffset) covering--
    if (covering < 0 || (this.#starts[covering] as number) >= startOffset) return
    this.#epochs = this.#epochs.slice(covering)
    this.#starts = [startOffset, ...this.#starts.slice(covering + 1)]
  }

  /**
   * For a log that follows from now on: an epoch that wrote nothing must not claim what is written next, which may be
   * older. Durable only where the file has it.
   */
  retract(endOffset: number): void {
    const kept = this.#countBelow(endOffset)
    if (kept === this.#starts.length) return
    if ((this.#epochs[kept] as number) <= this.#savedEpoch) return this.truncateFromEnd(endOffset)
    this.#epochs = this.#epochs.slice(0, kept)
    this.#starts = this.#starts.slice(0, kept)
    this.#writtenEpoch = Math.min(this.#writtenEpoch, this.latestEpoch)
  }

  /**
   * All pairs as the batches have them. A file that was not believed does not stay; the new one is whole at once,
   * because the next start may read only the batches that were not durable. An epoch that follows a compaction gap
   * starts where the gap does: a later start would let followers keep uncommitted records of the epoch before.
   */
  rebuild(batches: Iterable<EpochBatch>): void {
    this.#epochs = []
    this.#starts = []
    this.#writtenEpoch = -1
    let endOffset: number | undefined
    for (const { leaderEpoch, baseOffset, lastOffset } of batches) {
      this.follow(leaderEpoch, endOffset ?? baseOffset)
      endOffset = lastOffset === undefined ? undefined : lastOffset + 1
    }
    if (this.#hasFile) this.#change(this.#epochs, this.#starts)
  }

  #with(epoch: number, startOffset: number): { readonly epochs: number[]; readonly starts: number[] } {
    // An epoch that never wrote a record has no range of its own.
    const kept = this.#countBelow(startOffset)
    return { epochs: [...this.#epochs.slice(0, kept), epoch], starts: [...this.#starts.slice(0, kept), startOffset] }
  }

  #countBelow(startOffset: number): number {
    let count = this.#starts.length
    while (count > 0 && (this.#starts[count - 1] as number) >= startOffset) count--
    return count
  }

  #load(rows: readonly (readonly string[])[]): boolean {
    const epochs: number[] = []
    const starts: number[] = []
    for (const [epochText, startText] of rows) {
      const epoch = Number(epochText)
      const startOffset = Number(startText)
      const rises = epoch > (epochs.at(-1) ?? -1) && startOffset > (starts.at(-1) ?? -1)
      if (!rises || !Number.isSafeInteger(epoch) || !Number.isSafeInteger(startOffset)) return false
      epochs.push(epoch)
      starts.push(startOffset)
    }
    this.#epochs = epochs
    this.#starts = starts
    this.#saved()
    return true
  }

  /** In memory only when it is on the disk: a change that found no room has to be made again. */
  #change(epochs: readonly number[], starts: readonly number[]): void {
    writeCheckpoint(this.#disk, this.#path, rowsOf(epochs, starts))
    this.#epochs = epochs
    this.#starts = starts
    this.#saved()
  }

  #saved(): void {
    this.#hasFile = true
    this.#savedEpoch = this.latestEpoch
    this.#writtenEpoch = this.latestEpoch
  }
}

function rowsOf(epochs: readonly number[], starts: readonly number[]): string[] {
  assert(epochs.length === starts.length, 'epochs and their starts are pairs')
  return epochs.map((epoch, i) => `${epoch} ${starts[i]}`)
}

/** What a power cut leaves of a new file that was not synced. */
export function isBlank(bytes: Uint8Array): boolean {
  return bytes.every(byte => byte === 0)
}
