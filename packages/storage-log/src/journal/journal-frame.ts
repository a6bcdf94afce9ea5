// Encodes and decodes journal frames. A frame is one checksummed journal write; each of its entries holds a byte range
// of a segment file, with its position.
import { crc32c, type DiskFile } from '@streambus/base'

const MAGIC = 0x53424a31
const MAGIC_BYTES = Buffer.from('SBJ1')
/** The frame header: magic, CRC of the rest, frame length, generation, and CRC of the previous frame. */
const FRAME_HEADER_BYTES = 22
const CRC_START = 8
/** The entry header: name length, base offset, position, and data length. */
const ENTRY_HEADER_BYTES = 18
/** This length marks an entry that invalidates all earlier entries of its log. */
const INVALIDATION_LENGTH = 0xffff_ffff
/**
 * This base offset marks an entry that holds the topic id of the log that the following entries belong to. No segment
 * has this base offset, so releases that do not know it skip the entry.
 */
export const TOPIC_ID_ENTRY_OFFSET = -1

/** A byte range of a segment file, as recorded in the journal. */
export interface JournalEntry {
  /** Name of the partition's directory. */
  readonly name: string
  readonly baseOffset: number
  readonly position: number
  /** The segment's bytes, or null if this entry invalidates the log's earlier entries. */
  readonly bytes: Buffer | null
}

/** The end of the valid frames in a journal file, where the next frame is appended. */
export interface GenerationEnd {
  /** Increases each time a file is reused, which distinguishes current frames from leftover older ones. */
  readonly generation: number
  readonly endBytes: number
  /** CRC of the last frame. The next frame repeats it, which chains each frame to its predecessor. */
  readonly lastCrc: number
}

export function entryBytes(name: string, dataBytes: number): number {
  return ENTRY_HEADER_BYTES + Buffer.byteLength(name) + dataBytes
}

/** Builds frames in a reused buffer. */
export class FrameBuilder {
  #buffer = Buffer.alloc(0)
  #end = 0

  /** Starts a frame with at most `bytes` of entries. */
  begin(bytes: number): void {
    if (this.#buffer.length < FRAME_HEADER_BYTES + bytes)
      this.#buffer = Buffer.allocUnsafeSlow((FRAME_HEADER_BYTES + bytes) * 2)
    this.#end = FRAME_HEADER_BYTES
  }

  /** Adds an entry with a byte range of a segment file. Throws DiskError. */
  add(
    name: string,
    baseOffset: number,
    range: { readonly file: Pick<DiskFile, 'read'>; from: number; until: number }
  ): void {
    const length = range.until - range.from
    const byteOffset = this.#addEntryHeader(name, { baseOffset, position: range.from, length })
    this.#end = byteOffset + length
    range.file.read(this.#buffer.subarray(byteOffset, this.#end), range.from)
  }

  addIdentity(name: string, identity: Buffer): void {
    const byteOffset = this.#addEntryHeader(name, {
      baseOffset: TOPIC_ID_ENTRY_OFFSET,
      position: 0,
      length: identity.length
    })
    this.#end = byteOffset + identity.copy(this.#buffer, byteOffset)
  }

  addInvalidation(name: string): void {
    this.#end = this.#addEntryHeader(name, { baseOffset: 0, position: 0, length: INVALIDATION_LENGTH })
  }

  /** Completes the frame. The returned bytes are valid until the next `begin`. */
  finish({ generation, lastCrc }: GenerationEnd): { readonly bytes: Buffer; readonly crc: number } {
    const bytes = this.#buffer.subarray(0, this.#end)
    bytes.writeUInt32BE(MAGIC, 0)
    bytes.writeUInt32BE(bytes.length, 8)
    bytes.writeUIntBE(generation, 12, 6)
    bytes.writeUInt32BE(lastCrc, 18)
    const crc = crc32c(bytes.subarray(CRC_START))
    bytes.writeUInt32BE(crc, 4)
    return { bytes, crc }
  }

  #addEntryHeader(
    name: string,
    { baseOffset, position, length }: { baseOffset: number; position: number; length: number }
  ) {
    const buffer = this.#buffer
    const byteOffset = this.#end + ENTRY_HEADER_BYTES
    const nameBytes = buffer.write(name, byteOffset)
    buffer.writeUInt16BE(nameBytes, this.#end)
    buffer.writeDoubleBE(baseOffset, this.#end + 2)
    buffer.writeUInt32BE(position, this.#end + 10)
    buffer.writeUInt32BE(length, this.#end + 14)
    return byteOffset + nameBytes
  }
}

export interface Generation extends GenerationEnd {
  /** Decodes the entries one at a time, because a file can have hundreds of thousands. It can be iterated once. */
  readonly entries: Generator<JournalEntry, void>
  /** True if valid frames follow an invalid one, which a torn write cannot explain. */
  readonly isCorrupt: boolean
}

/** Decodes a journal file's current generation, skipping corrupt frames. Generation 0 means that it has no frames. */
export function readGeneration(file: Buffer): Generation {
  const frameStarts: number[] = []
  let isCorrupt = false
  let end: GenerationEnd = { generation: 0, endBytes: 0, lastCrc: 0 }
  for (let frame = frameAt(file, 0); ; frame = frameAt(file, end.endBytes)) {
    const isSuccessor =
      end.endBytes === 0 || (frame?.generation === end.generation && frame.previousCrc === end.lastCrc)
    if (frame === null || !isSuccessor) {
      const generation = end.generation === 0 ? generationAt(file) : end.generation
      frame = findNextValidFrame(file, end.endBytes + 1, generation)
      if (frame === null) return { ...end, entries: entriesOf(file, frameStarts), isCorrupt }
      isCorrupt = true
    }
    frameStarts.push(frame.at)
    end = { generation: frame.generation, endBytes: frame.at + frame.bytes.length, lastCrc: frame.crc }
  }
}

interface DecodedFrame {
  readonly at: number
  readonly bytes: Buffer
  readonly generation: number
  readonly crc: number
  readonly previousCrc: number
}

/** The generation of a file's first frame, even if that frame is incomplete; 0 if there is none. */
function generationAt(file: Buffer): number {
  return file.length >= FRAME_HEADER_BYTES && file.readUInt32BE(0) === MAGIC ? file.readUIntBE(12, 6) : 0
}

/** Like `generationAt`, but reads only the first frame header. Throws DiskError. */
export function readGenerationNumber(file: DiskFile): number {
  const header = Buffer.alloc(FRAME_HEADER_BYTES)
  return generationAt(header.subarray(0, file.read(header, 0)))
}

function frameAt(file: Buffer, at: number): DecodedFrame | null {
  if (at + FRAME_HEADER_BYTES > file.length || file.readUInt32BE(at) !== MAGIC) return null
  const length = file.readUInt32BE(at + 8)
  if (length < FRAME_HEADER_BYTES || at + length > file.length) return null
  const bytes = file.subarray(at, at + length)
  const crc = crc32c(bytes.subarray(CRC_START))
  if (crc !== bytes.readUInt32BE(4)) return null
  return { at, bytes, generation: bytes.readUIntBE(12, 6), crc, previousCrc: bytes.readUInt32BE(18) }
}

/** Finds the first valid frame of `generation` at or after byte `from`. */
function findNextValidFrame(file: Buffer, from: number, generation: number): DecodedFrame | null {
  if (generation === 0) return null
  for (
    let byteOffset = file.indexOf(MAGIC_BYTES, from);
    byteOffset >= 0;
    byteOffset = file.indexOf(MAGIC_BYTES, byteOffset + 1)
  ) {
    if (byteOffset + FRAME_HEADER_BYTES > file.length || file.readUIntBE(byteOffset + 12, 6) !== generation) continue
    const frame = frameAt(file, byteOffset)
    if (frame !== null) return frame
  }
  return null
}

function* entriesOf(file: Buffer, frameStarts: readonly number[]): Generator<JournalEntry, void> {
  for (const frameStart of frameStarts) {
    const frameEnd = frameStart + file.readUInt32BE(frameStart + 8)
    for (let byteOffset = frameStart + FRAME_HEADER_BYTES; byteOffset < frameEnd;) {
      const nameEnd = byteOffset + ENTRY_HEADER_BYTES + file.readUInt16BE(byteOffset)
      const length = file.readUInt32BE(byteOffset + 14)
      const end = length === INVALIDATION_LENGTH ? nameEnd : nameEnd + length
      yield {
        name: file.toString('utf8', byteOffset + ENTRY_HEADER_BYTES, nameEnd),
        baseOffset: file.readDoubleBE(byteOffset + 2),
        position: file.readUInt32BE(byteOffset + 10),
        bytes: length === INVALIDATION_LENGTH ? null : file.subarray(nameEnd, end)
      }
      byteOffset = end
    }
  }
}
