// A second copy of the Raft log, which a single voter keeps on the same disk because no peer can resend lost entries.
import {
  type Clock,
  type Disk,
  DiskError,
  type DiskFile,
  parentOf,
  readWhole,
  unlessHeld,
  withFile
} from '@streambus/base'
import type { Entry, Position } from '../core/entry.ts'
import { type BatchPosition, EntryBatches } from './entry-batches.ts'

export interface CopiedRange {
  readonly first: Position
  readonly last: Position
}

/**
 * One file with the same batches as the log, at least those after the latest snapshot. It is never fsynced: a killed
 * process leaves it intact, and the log still has what a power loss drops from it. It never has an entry that the log
 * did not have. If the disk is full, the copy is deleted until the next startup.
 */
export class LogCopy {
  readonly #disk: Disk
  readonly #path: string
  readonly #batches: EntryBatches
  #file: DiskFile | null = null
  #sizeBytes = 0

  constructor(disk: Disk, clock: Clock, path: string) {
    this.#disk = disk
    this.#path = path
    this.#batches = new EntryBatches(clock)
  }

  /** Whether the copy is being written. Only a single voter writes one. */
  get isActive(): boolean {
    return this.#file !== null
  }

  /** The first and last positions in the copy, or null if it is empty. Cheaper than `read`. Throws DiskError. */
  range(): CopiedRange | null {
    let first: Position | null = null
    let last: Position | null = null
    for (const batch of this.#validBatches(this.#readFile())) {
      first ??= batch
      last = batch
    }
    return first === null || last === null ? null : { first, last }
  }

  /** Returns the consecutive entries from `fromIndex` up to the first unreadable one. Throws DiskError. */
  read(fromIndex = 0): Entry[] {
    const bytes = this.#readFile()
    const batches = [...this.#validBatches(bytes)].filter(({ index }) => index >= fromIndex)
    return batches.map(batch => this.#batches.entryOf(bytes, batch))
  }

  /** Starts mirroring the log. Rewrites the copy unless it covers `entries` and ends with the last of them. */
  mirror(entries: readonly Entry[]): void {
    const range = this.range()
    const first = entries[0]
    const last = entries.at(-1)
    const isComplete =
      range !== null &&
      first !== undefined &&
      range.first.index <= first.index &&
      range.last.index === last?.index &&
      range.last.term === last.term
    if (!isComplete) return this.begin(entries)
    this.#runOrDeleteCopy(() => {
      this.#file = this.#disk.open(this.#path)
      // Truncate an unreadable tail, which would hide later appends.
      if (this.#file.sizeBytes() > this.#sizeBytes) this.#file.truncate(this.#sizeBytes)
    })
  }

  /** Replaces the copy with `entries`. A crash leaves the old entries, the new ones, or a part of them. */
  begin(entries: readonly Entry[]): void {
    this.#runOrDeleteCopy(() => this.#replace(entries))
  }

  #replace(entries: readonly Entry[]): void {
    this.close()
    const batches = entries.map(entry => this.#batches.encode(entry))
    withFile(this.#disk, this.#temporaryPath, { create: true }, file => {
      file.truncate(0)
      if (batches.length > 0) file.write(batches, 0)
    })
    this.#disk.rename(this.#temporaryPath, this.#path)
    this.#sizeBytes = batches.reduce((sum, { length }) => sum + length, 0)
    this.#file = this.#disk.open(this.#path)
  }

  /** Does nothing while the copy is inactive. */
  append(batch: Uint8Array): void {
    if (this.#file === null) return
    this.#runOrDeleteCopy(() => {
      this.#file?.write([batch], this.#sizeBytes)
      this.#sizeBytes += batch.length
    })
  }

  /** Removes the entry at `index` and all later entries. */
  truncateFrom(index: number): void {
    if (this.#file !== null) this.begin(this.read().filter(entry => entry.index < index))
  }

  /** Removes the entries up to `index`, which a snapshot covers. A held copy keeps them until the next snapshot. */
  dropPrefix(index: number): void {
    if (this.#file === null) return
    const entries = this.read(index + 1)
    this.#runOrDeleteCopy(() => {
      if (!unlessHeld(() => this.#replace(entries))) this.#file = this.#disk.open(this.#path)
    })
  }

  /**
   * Deletes the copy once the cluster has other voters. The deletion is fsynced, because startup treats a node that has
   * a copy but no vote file as a single voter.
   */
  remove(): void {
    if (this.#unlink()) this.#disk.syncDirectory(parentOf(this.#path))
  }

  /** Returns false if there was no file to delete. */
  #unlink(): boolean {
    this.close()
    const paths = [this.#temporaryPath, this.#path].filter(path => this.#disk.exists(path))
    for (const path of paths) this.#disk.unlink(path)
    return paths.length > 0
  }

  close(): void {
    this.#file?.close()
    this.#file = null
  }

  #readFile(): Buffer {
    return this.#disk.exists(this.#path) ? readWhole(this.#disk, this.#path) : Buffer.alloc(0)
  }

  *#validBatches(bytes: Buffer): Generator<BatchPosition, void> {
    this.#sizeBytes = 0
    for (let previous: Position | null = null; ;) {
      const batch = this.#batches.validateAt(bytes, this.#sizeBytes)
      if (batch === null) return
      if (previous !== null && (batch.index !== previous.index + 1 || batch.term < previous.term)) return
      yield batch
      previous = batch
      this.#sizeBytes += batch.sizeBytes
    }
  }

  get #temporaryPath(): string {
    return `${this.#path}.tmp`
  }

  /** Runs `change`. On a disk error it deletes the copy, which is redundant, and so frees space for the log. */
  #runOrDeleteCopy(change: () => void): void {
    try {
      change()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // A held copy stays, and lacks the later entries, as after a power loss.
      unlessHeld(() => this.#unlink())
    }
  }
}
