// Stores the first valid offset of a log in a small file of its own.
import { type Disk, type DiskWork, syncedDirectory, syncedFile, withFile } from '@streambus/base'
import { checkpointBytes, readCheckpoint, writeCheckpoint } from './directory/checkpoints.ts'
import { LOG_START_COPY, LOG_START_FILE } from './file-names.ts'

/**
 * Reads the log start offset from the partition's own file, which has checkpoint format with the single line "offset".
 * The file spares DeleteRecords a rewrite of the log directory's checkpoint. `offset` is null if the file is missing or
 * corrupt; `problem` is set only if it is corrupt. The directory's checkpoint may be too low or too high, because a log
 * can be reset below its old start.
 */
export function readLogStart(
  disk: Disk,
  directory: string,
  name: string = LOG_START_FILE
): { readonly offset: number | null; readonly problem: string | null } {
  const path = `${directory}/${name}`
  if (!disk.exists(path)) return { offset: null, problem: null }
  const { rows, problem } = readCheckpoint(disk, path, 1)
  if (problem !== null) return { offset: null, problem }
  const offset = Number(rows[0]?.[0] ?? -1)
  const isOffset = Number.isSafeInteger(offset) && offset >= 0
  return isOffset ? { offset, problem: null } : { offset: null, problem: 'it holds no offset' }
}

/** Durable when it returns. Throws DiskError. */
export function writeLogStart(disk: Disk, directory: string, offset: number): void {
  writeCheckpoint(disk, `${directory}/${LOG_START_FILE}`, [String(offset)])
}

/**
 * The log start offset of an open log, in memory and on disk. The file may be ahead of memory: `store` writes it
 * asynchronously, so that `raise` need not block.
 */
export class LogStart {
  readonly #disk: Disk
  readonly #directory: string
  #offset: number
  /** The offset in the file, which may be ahead of `offset`, and the offset that is known to survive a power loss. */
  #stored: number
  #durable: number
  /** Numbers the temporary files of `store`, because several calls may be in flight. */
  #storeCount = 0
  /** Incremented to cancel all `store` calls in flight. */
  #resetCount = 0

  constructor(disk: Disk, directory: string, offset: number) {
    this.#disk = disk
    this.#directory = directory
    this.#offset = offset
    this.#stored = offset
    this.#durable = offset
  }

  get offset(): number {
    return this.#offset
  }

  /** Where the log starts when it is opened again. */
  get storedOffset(): number {
    return this.#stored
  }

  /** Durably raises the stored offset to at least `offset`, with asynchronous fsyncs. Throws DiskError. */
  *store(offset: number): DiskWork {
    if (offset <= this.#durable) return
    const resetCount = this.#resetCount
    if (offset > this.#stored) {
      const temporary = this.#writeTemporary(offset)
      yield () => syncedFile(this.#disk, temporary)
      if (resetCount !== this.#resetCount || offset <= this.#stored) {
        if (this.#disk.exists(temporary)) this.#disk.unlink(temporary)
      } else {
        this.#disk.rename(temporary, `${this.#directory}/${LOG_START_FILE}`)
        this.#stored = offset
      }
    }
    if (resetCount !== this.#resetCount) return
    const stored = this.#stored
    yield () => syncedDirectory(this.#disk, this.#directory)
    if (resetCount === this.#resetCount) this.#durable = Math.max(this.#durable, stored)
  }

  /** The blocking version of `store`. Throws DiskError. */
  storeNow(offset: number): void {
    if (offset > this.#durable) this.#write(Math.max(offset, this.#stored))
  }

  /** Raises the log start offset. Durable when it returns. After a DiskError, nothing has changed. */
  raise(offset: number): void {
    this.storeNow(offset)
    this.#offset = offset
  }

  /** Writes the second file, which recovery falls back on. Durable when it returns. Throws DiskError. */
  saveCopy(): void {
    writeCheckpoint(this.#disk, `${this.#directory}/${LOG_START_COPY}`, [String(this.#offset)])
  }

  /** Sets the offset, higher or lower, after a truncation. Durable when it returns. Throws DiskError. */
  reset(offset: number): void {
    this.abandon()
    const copy = `${this.#directory}/${LOG_START_COPY}`
    if (offset < this.#offset && this.#disk.exists(copy)) this.#disk.unlink(copy)
    if (offset < this.#stored || offset > this.#durable) this.#write(offset)
    this.#offset = offset
  }

  /** Cancels the `store` calls in flight. */
  abandon(): void {
    this.#resetCount++
  }

  #writeTemporary(offset: number): string {
    const path = `${this.#directory}/${LOG_START_FILE}.${this.#storeCount++}.tmp`
    withFile(this.#disk, path, { create: true }, file => file.write([checkpointBytes([String(offset)])], 0))
    return path
  }

  #write(offset: number): void {
    writeLogStart(this.#disk, this.#directory, offset)
    this.#stored = offset
    this.#durable = offset
  }
}
