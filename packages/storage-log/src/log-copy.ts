// Copies the files of a log to another directory while the log is in use.
import { type Disk, readWhole, syncedFile, withFile } from '@streambus/base'
import { LogCorrupt } from './errors.ts'
import { INDEX_KINDS, LEFTOVER_SUFFIXES, logFileName } from './file-names.ts'
import type { Log } from './log.ts'
import type { SegmentView } from './lookup/record-after.ts'
import type { Segment } from './segment/segment.ts'

const CHUNK_BYTES = 256 * 1024

/** A file of a segment. It is valid until that segment is truncated, replaced or deleted. */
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
  readonly #source: string
  readonly #segments: SegmentView
  readonly #copied = new Map<string, CopiedFile>()
  readonly #unsynced = new Set<string>()

  /** `directory` must exist. Any files in it are replaced. */
  constructor(disk: Disk, log: Log, directory: string) {
    this.directory = directory
    this.#disk = disk
    this.#source = log.directory
    this.#segments = log.lookUp(segments => segments)
  }

  /** The bytes of record batches that are copied, and an offset below which all records are. */
  get progress(): { readonly sizeBytes: number; readonly endOffset: number } {
    let sizeBytes = 0
    let endOffset: number | undefined
    for (const segment of this.#segments.all) {
      const bytes = this.#validCopy(logFileName(segment.baseOffset, 'log'), segment)?.sizeBytes ?? 0
      const offsets = segment.endOffset - segment.baseOffset
      // Interpolated, because the copy may end inside a batch.
      if (bytes < segment.sizeBytes)
        endOffset ??= segment.baseOffset + Math.floor((offsets * bytes) / segment.sizeBytes)
      sizeBytes += bytes
    }
    return { sizeBytes, endOffset: endOffset ?? this.#segments.all.at(-1)?.endOffset ?? 0 }
  }

  /** Yields the size of each chunk. The log may change between chunks. */
  *pass(chunkBytesMax: () => number = () => CHUNK_BYTES): Generator<number, void> {
    this.#removeOutdated()
    for (const segment of this.#segments.all.slice()) {
      yield* this.#copy(segment, logFileName(segment.baseOffset, 'log'), segment.sizeBytes, chunkBytesMax)
      if (segment.isActive) continue
      for (const name of INDEX_KINDS.map(kind => logFileName(segment.baseOffset, kind))) {
        const sizeBytes = this.#disk.sizeOf(`${this.#source}/${name}`)
        // An index is rewritten, not appended to, when it is rebuilt.
        if (this.#copied.get(name)?.sizeBytes !== sizeBytes) this.#copied.delete(name)
        if (sizeBytes !== null && this.#isInLog(segment)) yield this.#copyIndex(segment, name)
      }
    }
  }

  /** Fsyncs what is copied so far, off the event loop. Call it between chunks. */
  async sync(): Promise<void> {
    for (const name of this.#unsynced) {
      await syncedFile(this.#disk, `${this.directory}/${name}`)
      this.#unsynced.delete(name)
    }
  }

  /** Call once the log is closed. The copy is then complete and durable, except for the name of its directory. */
  finish(): void {
    for (const _ of this.pass());
    const names = this.#disk.list(this.#source).flatMap(({ name, isDirectory }) => (isDirectory ? [] : [name]))
    for (const name of names) {
      if (this.#copied.has(name) || LEFTOVER_SUFFIXES.some(suffix => name.endsWith(suffix))) continue
      this.#write(name, readWhole(this.#disk, `${this.#source}/${name}`), 0)
    }
    for (const name of this.#unsynced) {
      withFile(this.#disk, `${this.directory}/${name}`, {}, file => file.syncNow())
    }
    this.#disk.syncDirectory(this.directory)
  }

  *#copy(segment: Segment, name: string, untilBytes: number, chunkBytesMax: () => number): Generator<number, void> {
    if (!this.#isInLog(segment)) return
    const copied = this.#validCopy(name, segment) ?? this.#begin(name, segment, Buffer.alloc(0))
    while (copied.sizeBytes < untilBytes && this.#validCopy(name, segment) === copied) {
      const bytes = Math.min(CHUNK_BYTES, chunkBytesMax(), untilBytes - copied.sizeBytes)
      this.#write(name, this.#read(name, copied.sizeBytes, bytes), copied.sizeBytes)
      copied.sizeBytes += bytes
      yield bytes
    }
  }

  #copyIndex(segment: Segment, name: string): number {
    if (this.#validCopy(name, segment) !== null) return 0
    return this.#begin(name, segment, readWhole(this.#disk, `${this.#source}/${name}`)).sizeBytes
  }

  #begin(name: string, segment: Segment, bytes: Buffer): CopiedFile {
    const copied = { segment, truncationCount: segment.truncationCount, sizeBytes: bytes.length }
    this.#write(name, bytes, 0)
    this.#copied.set(name, copied)
    return copied
  }

  #validCopy(name: string, segment: Segment): CopiedFile | null {
    const copied = this.#copied.get(name)
    const isCurrent = copied?.segment === segment && copied.truncationCount === segment.truncationCount
    return isCurrent && this.#isInLog(segment) ? copied : null
  }

  #isInLog(segment: Segment): boolean {
    return this.#segments.all[this.#segments.floorIndex(segment.baseOffset)] === segment
  }

  #removeOutdated(): void {
    for (const { name } of this.#disk.list(this.directory)) {
      const segment = this.#copied.get(name)?.segment
      const isValid = segment !== undefined && this.#validCopy(name, segment) !== null
      if (isValid && this.#disk.exists(`${this.#source}/${name}`)) continue
      this.#disk.unlink(`${this.directory}/${name}`)
      this.#copied.delete(name)
      this.#unsynced.delete(name)
    }
  }

  #read(name: string, position: number, sizeBytes: number): Buffer {
    const path = `${this.#source}/${name}`
    return withFile(this.#disk, path, { readOnly: true }, file => {
      const bytes = Buffer.allocUnsafe(sizeBytes)
      if (file.read(bytes, position) === sizeBytes) return bytes
      throw new LogCorrupt({ path, position, reason: 'the file is shorter than its segment', quarantined: null })
    })
  }

  /** A write at position 0 creates or truncates the file. */
  #write(name: string, bytes: Buffer, position: number): void {
    withFile(this.#disk, `${this.directory}/${name}`, { create: position === 0 }, file => {
      this.#unsynced.add(name)
      if (position === 0) file.truncate(0)
      file.write([bytes], position)
    })
  }
}
