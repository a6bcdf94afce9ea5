// Copies the files of a log to another directory while the log is in use.
import { type Disk, readWhole, syncedFile, withFile } from '@streambus/base'
import { LogCorrupt } from './errors.ts'
import { INDEX_KINDS, LEFTOVER_SUFFIXES, logFileName } from './file-names.ts'
import type { Log } from './log.ts'
import type { SegmentView } from './lookup/record-after.ts'
import type { Segment } from './segment/segment.ts'

const CHUNK_BYTES = 256 * 1024

/** The copy of a segment's data or index file. It is valid until the segment is truncated, replaced or deleted. */
interface CopiedFile {
  readonly segment: Segment
  readonly truncationCount: number
  sizeBytes: number
}

/**
 * Each `pass` copies what the segments have gained since the previous one, and `finish` copies the rest once the log is
 * closed. No file stays open between steps. All methods throw DiskError or LogCorrupt.
 */
export class LogCopy {
  readonly directory: string
  readonly #disk: Disk
  readonly #sourceDirectory: string
  readonly #segments: SegmentView
  readonly #copiedFiles = new Map<string, CopiedFile>()
  readonly #unsyncedFiles = new Set<string>()

  /** `directory` must exist. Any files in it are replaced. */
  constructor(disk: Disk, log: Log, directory: string) {
    this.directory = directory
    this.#disk = disk
    this.#sourceDirectory = log.directory
    this.#segments = log.lookUp(segments => segments)
  }

  /** The number of record batch bytes copied so far, and an offset below which all records have been copied. */
  get progress(): { readonly sizeBytes: number; readonly endOffset: number } {
    let sizeBytes = 0
    let endOffset: number | undefined
    for (const segment of this.#segments.all) {
      const bytes = this.#validCopy(logFileName(segment.baseOffset, 'log'), segment)?.sizeBytes ?? 0
      const offsetCount = segment.endOffset - segment.baseOffset
      // Interpolate the offset, because the copied bytes may end inside a batch.
      if (bytes < segment.sizeBytes)
        endOffset ??= segment.baseOffset + Math.floor((offsetCount * bytes) / segment.sizeBytes)
      sizeBytes += bytes
    }
    return { sizeBytes, endOffset: endOffset ?? this.#segments.all.at(-1)?.endOffset ?? 0 }
  }

  /** Copies what was written since the last pass, and yields each chunk's size. The log may change between chunks. */
  *pass(chunkBytesMax: () => number = () => CHUNK_BYTES): Generator<number, void> {
    this.#removeOutdated()
    for (const segment of this.#segments.all.slice()) {
      yield* this.#copy(segment, logFileName(segment.baseOffset, 'log'), segment.sizeBytes, chunkBytesMax)
      if (segment.isActive) continue
      for (const name of INDEX_KINDS.map(kind => logFileName(segment.baseOffset, kind))) {
        const sizeBytes = this.#disk.sizeOf(`${this.#sourceDirectory}/${name}`)
        // Copy the whole index again if its size has changed, because a rebuild rewrites the file.
        if (this.#copiedFiles.get(name)?.sizeBytes !== sizeBytes) this.#copiedFiles.delete(name)
        if (sizeBytes !== null && this.#isInLog(segment)) yield this.#copyIndex(segment, name)
      }
    }
  }

  /** Fsyncs what is copied so far, off the event loop. Call it between chunks. */
  async sync(): Promise<void> {
    for (const name of this.#unsyncedFiles) {
      await syncedFile(this.#disk, `${this.directory}/${name}`)
      this.#unsyncedFiles.delete(name)
    }
  }

  /** Completes the copy once the log is closed. Everything is then durable except the entry in the parent directory. */
  finish(): void {
    for (const _ of this.pass());
    const names = this.#disk.list(this.#sourceDirectory).flatMap(({ name, isDirectory }) => (isDirectory ? [] : [name]))
    for (const name of names) {
      if (this.#copiedFiles.has(name) || LEFTOVER_SUFFIXES.some(suffix => name.endsWith(suffix))) continue
      this.#write(name, readWhole(this.#disk, `${this.#sourceDirectory}/${name}`), 0)
    }
    for (const name of this.#unsyncedFiles) {
      withFile(this.#disk, `${this.directory}/${name}`, {}, file => file.syncNow())
    }
    this.#disk.syncDirectory(this.directory)
  }

  *#copy(segment: Segment, name: string, untilBytes: number, chunkBytesMax: () => number): Generator<number, void> {
    if (!this.#isInLog(segment)) return
    const copiedFile = this.#validCopy(name, segment) ?? this.#beginCopy(name, segment, Buffer.alloc(0))
    while (copiedFile.sizeBytes < untilBytes && this.#validCopy(name, segment) === copiedFile) {
      const bytes = Math.min(CHUNK_BYTES, chunkBytesMax(), untilBytes - copiedFile.sizeBytes)
      this.#write(name, this.#read(segment, copiedFile.sizeBytes, bytes), copiedFile.sizeBytes)
      copiedFile.sizeBytes += bytes
      yield bytes
    }
  }

  #copyIndex(segment: Segment, name: string): number {
    if (this.#validCopy(name, segment) !== null) return 0
    return this.#beginCopy(name, segment, readWhole(this.#disk, `${this.#sourceDirectory}/${name}`)).sizeBytes
  }

  #beginCopy(name: string, segment: Segment, bytes: Buffer): CopiedFile {
    const copiedFile = { segment, truncationCount: segment.truncationCount, sizeBytes: bytes.length }
    this.#write(name, bytes, 0)
    this.#copiedFiles.set(name, copiedFile)
    return copiedFile
  }

  #validCopy(name: string, segment: Segment): CopiedFile | null {
    const copiedFile = this.#copiedFiles.get(name)
    const isCurrent = copiedFile?.segment === segment && copiedFile.truncationCount === segment.truncationCount
    return isCurrent && this.#isInLog(segment) ? copiedFile : null
  }

  #isInLog(segment: Segment): boolean {
    return this.#segments.all[this.#segments.floorIndex(segment.baseOffset)] === segment
  }

  #removeOutdated(): void {
    for (const { name } of this.#disk.list(this.directory)) {
      const segment = this.#copiedFiles.get(name)?.segment
      const isValid = segment !== undefined && this.#validCopy(name, segment) !== null
      if (isValid && this.#disk.exists(`${this.#sourceDirectory}/${name}`)) continue
      this.#disk.unlink(`${this.directory}/${name}`)
      this.#copiedFiles.delete(name)
      this.#unsyncedFiles.delete(name)
    }
  }

  #read({ path }: Segment, position: number, sizeBytes: number): Buffer {
    return withFile(this.#disk, path, { readOnly: true }, file => {
      const bytes = Buffer.allocUnsafe(sizeBytes)
      if (file.read(bytes, position) === sizeBytes) return bytes
      throw new LogCorrupt({ path, position, reason: 'the file is shorter than its segment', quarantined: null })
    })
  }

  /** A write at position 0 creates or truncates the file. */
  #write(name: string, bytes: Buffer, position: number): void {
    withFile(this.#disk, `${this.directory}/${name}`, { create: position === 0 }, file => {
      this.#unsyncedFiles.add(name)
      if (position === 0) file.truncate(0)
      file.write([bytes], position)
    })
  }
}
