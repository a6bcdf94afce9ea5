// Stores the first valid offset of a log in a small file of its own.
import { type Disk, type DiskWork, syncedDirectory, syncedFile } from '@streambus/base'
import { checkpointBytes, readCheckpoint, writeCheckpoint } from './directory/checkpoints.ts'
import { LOG_START_COPY, LOG_START_FILE } from './file-names.ts'

/**
 * The log start offset, kept in the partition's own directory so that DeleteRecords costs one small file and not the
 * checkpoint of the whole log directory. Offset null when it is missing or damaged, which `problem` tells apart;
 * the log directory's checkpoint may be older in either direction: a log can begin again below its old start.
 * Checkpoint format with a single line "offset".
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
 * The log start of an open log, in memory and on the disk. The file may be ahead: `store` brings it there while the
 * event loop does other things, so that `raise` finds nothing to wait for.
 */
export class LogStart {
  readonly #disk: Disk
  readonly #directory: string
  #offset: number
  /** What the file says, as far as it is above `offset`, and what it will say after a power cut at least. */
  #stored: number
  #durable: number
  /** Numbers the temporary files of `store`, because several calls may be in flight. */
  #storeCount = 0
  /** Counts what ends every `store` that is under way. */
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

  /** The log starts at `offset` or above after every power cut, once this is done. Throws DiskError. */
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

  /** As `store`, and it blocks until then. Throws DiskError. */
  storeNow(offset: number): void {
    if (offset > this.#durable) this.#write(Math.max(offset, this.#stored))
  }

  /** Upwards. Durable when it returns. Throws DiskError; then nothing has changed. */
  raise(offset: number): void {
    this.storeNow(offset)
    this.#offset = offset
  }

  /** Writes the second file, which recovery falls back on. Durable when it returns. Throws DiskError. */
  saveCopy(): void {
    writeCheckpoint(this.#disk, `${this.#directory}/${LOG_START_COPY}`, [String(this.#offset)])
  }

  /** After records were cut off, in either direction. Durable when it returns. Throws DiskError. */
  reset(offset: number): void {
    this.abandon()
    const copy = `${this.#directory}/${LOG_START_COPY}`
    if (offset < this.#offset && this.#disk.exists(copy)) this.#disk.unlink(copy)
    if (offset < this.#stored || offset > this.#durable) this.#write(offset)
    this.#offset = offset
  }

  /** Whatever is being stored no longer matters. */
  abandon(): void {
    this.#resetCount++
  }

  #writeTemporary(offset: number): string {
    const path = `${this.#directory}/${LOG_START_FILE}.${this.#storeCount++}.tmp`
    const file = this.#disk.open(path, { create: true })
    try {
      file.write([checkpointBytes([String(offset)])], 0)
    } finally {
      file.close()
    }
    return path
  }

  #write(offset: number): void {
    writeLogStart(this.#disk, this.#directory, offset)
    this.#stored = offset
    this.#durable = offset
  }
}
