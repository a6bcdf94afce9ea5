// A second copy of a single voter's log, because no other node could restore lost entries.
import { type Clock, type Disk, DiskError, type DiskFile, parentOf, readWhole } from '@streambus/base'
import type { Entry, Position } from '../core/entry.ts'
import { type BatchPosition, EntryBatches } from './entry-batches.ts'

export interface CopiedRange {
  readonly first: Position
  readonly last: Position
}

/**
 * One file with the same batches as the log, from some entry behind the latest snapshot on. It is never synced: a kill
 * leaves it whole, a power cut may take its last seconds, and then the log has them. It has no entry that the log never
 * had. Where there is no room for it, there is none until the next start.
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

  /** Whether it is being written, which is so only for a single voter. */
  get isActive(): boolean {
    return this.#file !== null
  }

  /** What `read` would return, without its cost. Null: nothing. Throws DiskError. */
  range(): CopiedRange | null {
    let first: Position | null = null
    let last: Position | null = null
    for (const batch of this.#whole(this.#bytes())) {
      first ??= batch
      last = batch
    }
    return first === null || last === null ? null : { first, last }
  }

  /** Entries from `fromIndex` on that follow each other, up to the first that cannot be read. Throws DiskError. */
  read(fromIndex = 0): Entry[] {
    const bytes = this.#bytes()
    const wanted = [...this.#whole(bytes)].filter(({ index }) => index >= fromIndex)
    return wanted.map(batch => this.#batches.entryOf(bytes, batch))
  }

  /** From here on it has what the log has; `entries` are all that it needs. */
  follow(entries: readonly Entry[]): void {
    const range = this.range()
    const [first, last] = [entries[0], entries.at(-1)]
    const isWhole =
      range !== null &&
      first !== undefined &&
      range.first.index <= first.index &&
      range.last.index === last?.index &&
      range.last.term === last.term
    if (!isWhole) return this.begin(entries)
    this.#attempt(() => {
      this.#file = this.#disk.open(this.#path)
      // What cannot be read is in the way.
      if (this.#file.sizeBytes() > this.#sizeBytes) this.#file.truncate(this.#sizeBytes)
    })
  }

  /** Begins anew with these. A crash leaves what it had before, or them, or less. */
  begin(entries: readonly Entry[]): void {
    this.close()
    this.#attempt(() => {
      const batches = entries.map(entry => this.#batches.encode(entry))
      const file = this.#disk.open(this.#temporary, { create: true })
      try {
        file.truncate(0)
        if (batches.length > 0) file.write(batches, 0)
      } finally {
        file.close()
      }
      this.#disk.rename(this.#temporary, this.#path)
      this.#file = this.#disk.open(this.#path)
      this.#sizeBytes = batches.reduce((sum, { length }) => sum + length, 0)
    })
  }

  /** Nothing when it has not begun. */
  append(batch: Uint8Array): void {
    if (this.#file === null) return
    this.#attempt(() => {
      this.#file?.write([batch], this.#sizeBytes)
      this.#sizeBytes += batch.length
    })
  }

  /** As the log: removes `index` and all behind it. */
  cutFrom(index: number): void {
    if (this.#file !== null) this.begin(this.read().filter(entry => entry.index < index))
  }

  /** A snapshot has everything up to `index`. */
  dropPrefix(index: number): void {
    if (this.#file !== null) this.begin(this.read(index + 1))
  }

  /**
   * There are other voters now. The removal is fsynced: a copy that returned after a power loss would make a node
   * without a vote pass for a single voter.
   */
  remove(): void {
    if (this.#unlink()) this.#disk.syncDirectory(parentOf(this.#path))
  }

  /** False: there was no file. */
  #unlink(): boolean {
    this.close()
    const paths = [this.#temporary, this.#path].filter(path => this.#disk.exists(path))
    for (const path of paths) this.#disk.unlink(path)
    return paths.length > 0
  }

  close(): void {
    this.#file?.close()
    this.#file = null
  }

  #bytes(): Buffer {
    return this.#disk.exists(this.#path) ? readWhole(this.#disk, this.#path) : Buffer.alloc(0)
  }

  *#whole(bytes: Buffer): Generator<BatchPosition, void> {
    this.#sizeBytes = 0
    for (let before: Position | null = null; ; ) {
      const batch = this.#batches.lookAt(bytes, this.#sizeBytes)
      if (batch === null) return
      if (before !== null && (batch.index !== before.index + 1 || batch.term < before.term)) return
      yield batch
      before = batch
      this.#sizeBytes += batch.sizeBytes
    }
  }

  get #temporary(): string {
    return `${this.#path}.tmp`
  }

  /** Whatever fails, the log is what counts. Room is left to it. */
  #attempt(change: () => void): void {
    try {
      change()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#unlink()
    }
  }
}
