// Reads an index file entry by entry, and stops at the zeros that preallocation leaves at its end.
import type { Disk, DiskFile } from '@streambus/base'
import { FileWindow } from './file-window.ts'
import type { AddIssue } from './report.ts'

export interface EntryFile {
  readonly path: string
  readonly entryBytes: number
  /** The size of the footer that follows the entries. */
  readonly footerBytes?: number
}

/**
 * Iterates over the entries of an index file of any size; `bytes` is the current entry. Trailing zeros are not entries,
 * because Kafka preallocates the indexes of an active segment.
 */
export class EntryReader {
  readonly fileBytes: number
  bytes: Buffer = Buffer.alloc(0)
  /** The file position of the current entry. */
  position = 0
  count = 0
  isAtEnd = false
  readonly #file: DiskFile
  readonly #window: FileWindow
  readonly #entryBytes: number
  readonly #endPosition: number
  readonly #addIssue: AddIssue
  #nextPosition = 0

  /** Throws DiskError. */
  constructor(disk: Disk, { path, entryBytes, footerBytes = 0 }: EntryFile, addIssue: AddIssue) {
    this.#entryBytes = entryBytes
    this.#addIssue = addIssue
    this.#file = disk.open(path, { readOnly: true })
    this.fileBytes = this.#file.sizeBytes()
    this.#endPosition = this.fileBytes - footerBytes
    this.#window = new FileWindow(this.#file, this.fileBytes)
  }

  /** Advances to the next entry. Returns false after the last. Throws DiskError. */
  next(): boolean {
    if (this.isAtEnd) return false
    this.position = this.#nextPosition
    const remainingBytes = this.#endPosition - this.position
    const bytes =
      remainingBytes <= 0 ? null : this.#window.view(this.position, Math.min(remainingBytes, this.#entryBytes))
    if (bytes === null || (bytes.every(byte => byte === 0) && this.#window.isZeroFrom(this.position)))
      return this.#end()
    if (bytes.length < this.#entryBytes) {
      this.reportMismatch(`the last entry has ${bytes.length} of ${this.#entryBytes} bytes`)
      return this.#end()
    }
    this.bytes = bytes
    this.#nextPosition = this.position + this.#entryBytes
    this.count++
    return true
  }

  /** Reports a wrong entry, by default the current one. */
  reportMismatch(message: string, position = this.position): void {
    this.#addIssue('damage', 'bad-index', position, message)
  }

  close(): void {
    this.isAtEnd = true
    this.#file.close()
  }

  #end(): false {
    this.isAtEnd = true
    return false
  }
}
