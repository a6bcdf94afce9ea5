// Encodes and decodes journal frames. Each entry of a frame is a byte range of a segment file, with its position.
import { crc32c, type DiskFile } from '@streambus/base'

const MAGIC = 0x53424a31
const MAGIC_BYTES = Buffer.from('SBJ1')
/** The frame header: magic, CRC of the rest, frame length, generation, and CRC of the previous frame. */
const HEAD_BYTES = 22
const CHECKED_FROM = 8
/** The entry header: name length, base offset, position, and data length. */
const ENTRY_HEAD_BYTES = 18
/** This length marks an entry that invalidates all earlier entries of its log. */
const VOID = 0xffff_ffff
/**
 * This base offset marks an entry that holds the topic id of the log that the following entries belong to. No segment
 * has this base offset, so releases that do not know it skip the entry.
 */
export const IDENTITY = -1

/** Bytes of a segment file. */
export interface JournalEntry {
  /** Name of the partition's directory. */
  readonly name: string
  readonly baseOffset: number
  readonly position: number
  /** The segment's bytes, or null if this entry invalidates the log's earlier entries. */
  readonly bytes: Buffer | null
}

/** The end of a file's current generation, where the next frame is appended. */
export interface FillingEnd {
  /** Increases each time a file is reused, which distinguishes current frames from leftover older ones. */
  readonly generation: number
  readonly endBytes: number
  /** CRC of the last frame. The next frame repeats it, which chains each frame to its predecessor. */
  readonly lastCrc: number
}

export function entryBytes(name: string, dataBytes: number): number {
  return ENTRY_HEAD_BYTES + Buffer.byteLength(name) + dataBytes
}

/** Builds frames in a reused buffer. */
export class FrameBuilder {
  #buffer = Buffer.alloc(0)
  #end = 0

  get sizeBytes(): number {
    return this.#end
  }

  /** Starts a frame with at most `bytes` of entries. */
  begin(bytes: number): void {
    if (this.#buffer.length < HEAD_BYTES + bytes) this.#buffer = Buffer.allocUnsafeSlow((HEAD_BYTES + bytes) * 2)
    this.#end = HEAD_BYTES
  }

  /** Adds an entry with a byte range of a segment file. Throws DiskError. */
  add(name: string, baseOffset: number, part: { readonly file: DiskFile; from: number; until: number }): void {
    const length = part.until - part.from
    const at = this.#addHead(name, { baseOffset, position: part.from, length })
    this.#end = at + length
    part.file.read(this.#buffer.subarray(at, this.#end), part.from)
  }

  addIdentity(name: string, identity: Buffer): void {
    const at = this.#addHead(name, { baseOffset: IDENTITY, position: 0, length: identity.length })
    this.#end = at + identity.copy(this.#buffer, at)
  }

  addVoid(name: string): void {
    this.#end = this.#addHead(name, { baseOffset: 0, position: 0, length: VOID })
  }

  /** Completes the frame. The returned bytes are valid until the next `begin`. */
  finish({ generation, lastCrc }: FillingEnd): { readonly bytes: Buffer; readonly crc: number } {
    const bytes = this.#buffer.subarray(0, this.#end)
    bytes.writeUInt32BE(MAGIC, 0)
    bytes.writeUInt32BE(bytes.length, 8)
    bytes.writeUIntBE(generation, 12, 6)
    bytes.writeUInt32BE(lastCrc, 18)
    const crc = crc32c(bytes.subarray(CHECKED_FROM))
    bytes.writeUInt32BE(crc, 4)
    return { bytes, crc }
  }

  #addHead(name: string, { baseOffset, position, length }: { baseOffset: number; position: number; length: number }) {
    const buffer = this.#buffer
    const at = this.#end + ENTRY_HEAD_BYTES
    const nameBytes = buffer.write(name, at)
    buffer.writeUInt16BE(nameBytes, this.#end)
    buffer.writeDoubleBE(baseOffset, this.#end + 2)
    buffer.writeUInt32BE(position, this.#end + 10)
    buffer.writeUInt32BE(length, this.#end + 14)
    return at + nameBytes
  }
}

export interface Filling extends FillingEnd {
  readonly entries: readonly JournalEntry[]
  /** True if valid frames follow an invalid one, which a torn write cannot explain. */
  readonly isDamaged: boolean
}

/** Decodes a journal file's current generation, skipping corrupt frames. Generation 0 means that it has no frames. */
export function readFilling(file: Buffer): Filling {
  const entries: JournalEntry[] = []
  let isDamaged = false
  let end: FillingEnd = { generation: 0, endBytes: 0, lastCrc: 0 }
  for (let frame = frameAt(file, 0); ; frame = frameAt(file, end.endBytes)) {
    const isNext = end.endBytes === 0 || (frame?.generation === end.generation && frame.formerCrc === end.lastCrc)
    if (frame === null || !isNext) {
      const generation = end.generation === 0 ? generationAt(file) : end.generation
      frame = laterFrame(file, end.endBytes + 1, generation)
      if (frame === null) return { ...end, entries, isDamaged }
      isDamaged = true
    }
    addEntries(entries, frame.bytes)
    end = { generation: frame.generation, endBytes: frame.at + frame.bytes.length, lastCrc: frame.crc }
  }
}

interface FoundFrame {
  readonly at: number
  readonly bytes: Buffer
  readonly generation: number
  readonly crc: number
  readonly formerCrc: number
}

/** The generation of a file's first frame, even if that frame is incomplete; 0 if there is none. */
function generationAt(file: Buffer): number {
  return file.length >= HEAD_BYTES && file.readUInt32BE(0) === MAGIC ? file.readUIntBE(12, 6) : 0
}

function frameAt(file: Buffer, at: number): FoundFrame | null {
  if (at + HEAD_BYTES > file.length || file.readUInt32BE(at) !== MAGIC) return null
  const length = file.readUInt32BE(at + 8)
  if (length < HEAD_BYTES || at + length > file.length) return null
  const bytes = file.subarray(at, at + length)
  const crc = crc32c(bytes.subarray(CHECKED_FROM))
  if (crc !== bytes.readUInt32BE(4)) return null
  return { at, bytes, generation: bytes.readUIntBE(12, 6), crc, formerCrc: bytes.readUInt32BE(18) }
}

/** Finds the first valid frame of `generation` at or after byte `from`. */
function laterFrame(file: Buffer, from: number, generation: number): FoundFrame | null {
  if (generation === 0) return null
  for (let at = file.indexOf(MAGIC_BYTES, from); at >= 0; at = file.indexOf(MAGIC_BYTES, at + 1)) {
    if (at + HEAD_BYTES > file.length || file.readUIntBE(at + 12, 6) !== generation) continue
    const frame = frameAt(file, at)
    if (frame !== null) return frame
  }
  return null
}

function addEntries(entries: JournalEntry[], frame: Buffer): void {
  for (let at = HEAD_BYTES; at < frame.length; ) {
    const nameEnd = at + ENTRY_HEAD_BYTES + frame.readUInt16BE(at)
    const length = frame.readUInt32BE(at + 14)
    const end = length === VOID ? nameEnd : nameEnd + length
    entries.push({
      name: frame.toString('utf8', at + ENTRY_HEAD_BYTES, nameEnd),
      baseOffset: frame.readDoubleBE(at + 2),
      position: frame.readUInt32BE(at + 10),
      bytes: length === VOID ? null : frame.subarray(nameEnd, end)
    })
    at = end
  }
}
