// Compresses and decompresses LZ4 frames, with the native package or our own code for the blocks.
import { CorruptCompressedData, DecompressedTooLarge } from './compression-error.ts'
import { decompressBlock, javascriptLz4, type Lz4Blocks, nativeLz4, OutputFull } from './lz4-block.ts'
import { isLz4Frame, isSkippableFrame, Lz4Flags } from './lz4-format.ts'
import { LARGE_OUTPUT_BYTES, OutputBuffer } from './output-buffer.ts'
import { xxhash32 } from './xxhash32.ts'

// This file parses the frames, because the native package's frame decoder has no output limit and reads only the first
// frame.

const VERSION_BITS = 0x40
/** Set in a block's length field if the block is uncompressed. */
const STORED_BIT = 0x80000000
/** The frame header that Java clients write: independent blocks of 64 KiB, no checksums. */
const JAVA_FRAME_HEADER = Buffer.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82])
const JAVA_BLOCK_BYTES = 64 * 1024
/** LZ4's maximum compression ratio: one length byte adds 255 output bytes. The slack covers tiny blocks. */
const RATIO_MAX = 255
const RATIO_SLACK_BYTES = 64

interface FrameHeader {
  readonly isIndependent: boolean
  readonly hasBlockChecksums: boolean
  readonly hasContentChecksum: boolean
  /** −1 if the frame does not declare its content size. */
  readonly contentBytes: number
  readonly blockBytesMax: number
}

let cachedCodec: Lz4Blocks | undefined

/** Compresses into a single frame, in the format that Java clients write. */
export function lz4Compress(bytes: Buffer, blocks = loadLz4()): Buffer {
  const parts: Buffer[] = [JAVA_FRAME_HEADER]
  for (let start = 0; start < bytes.length; start += JAVA_BLOCK_BYTES) {
    const input = bytes.subarray(start, start + JAVA_BLOCK_BYTES)
    const block = blocks.compress(input)
    const isStored = block.length >= input.length
    parts.push(uint32(isStored ? (input.length | STORED_BIT) >>> 0 : block.length), isStored ? input : block)
  }
  parts.push(uint32(0))
  return Buffer.concat(parts)
}

/** Decompresses one or more frames, and rejects trailing bytes. */
export function lz4Decompress(bytes: Buffer, outputBytesMax: number, blocks = loadLz4()): Buffer {
  const output = new OutputBuffer('lz4', bytes.length * 4, outputBytesMax)
  const reader = new FrameReader(bytes, output, blocks)
  do reader.readFrame()
  while (!reader.isAtEnd)
  return output.toBuffer()
}

/**
 * Decompresses one frame of independent blocks, block by block, without verifying its content checksum. Any further
 * frames must be empty.
 */
export function* lz4Blocks(bytes: Buffer, blocks = loadLz4()): Generator<Buffer, void> {
  const reader = new FrameReader(bytes, new OutputBuffer('lz4', 0, Number.MAX_SAFE_INTEGER), blocks)
  yield* reader.blocksOfFrame()
}

/** A copy of a frame with the correct header checksum. Bytes that are too short for a header are not changed. */
export function withLz4HeaderChecksum(frame: Buffer): Buffer {
  const flagsAt = 4
  const checksumAt = ((frame[flagsAt] ?? 0) & Lz4Flags.CONTENT_SIZE) === 0 ? 6 : 14
  const copy = Buffer.from(frame)
  if (checksumAt < copy.length) copy[checksumAt] = headerChecksum(copy, flagsAt, checksumAt)
  return copy
}

function headerChecksum(bytes: Buffer, start: number, end: number): number {
  return (xxhash32(bytes, start, end) >>> 8) & 0xff
}

function loadLz4(): Lz4Blocks {
  if (cachedCodec !== undefined) return cachedCodec
  try {
    cachedCodec = nativeLz4()
  } catch {
    cachedCodec = javascriptLz4()
  }
  return cachedCodec
}

class FrameReader {
  readonly #bytes: Buffer
  readonly #output: OutputBuffer
  readonly #blocks: Lz4Blocks
  #position = 0

  constructor(bytes: Buffer, output: OutputBuffer, blocks: Lz4Blocks) {
    this.#bytes = bytes
    this.#output = output
    this.#blocks = blocks
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length
  }

  *blocksOfFrame(): Generator<Buffer, void> {
    if (!isLz4Frame(this.#bytes, this.#consume(4))) throw dataError('no frame begins at byte 0')
    const header = this.#header()
    for (let block = this.#nextBlock(header); block !== null; block = this.#nextBlock(header)) {
      yield block.isStored ? block.bytes : this.#decompressIndependent(block.bytes, header)
    }
    if (header.hasContentChecksum) this.#consume(4)
    while (!this.isAtEnd) this.readFrame()
  }

  readFrame(): void {
    const frameAt = this.#consume(4)
    if (isSkippableFrame(this.#bytes, frameAt)) {
      this.#consume(this.#uint32())
      return
    }
    if (!isLz4Frame(this.#bytes, frameAt)) throw dataError(`no frame begins at byte ${frameAt}`)
    const header = this.#header()
    const start = this.#output.length
    const boundBytes = Math.min(this.#boundOfBlocks(header), this.#output.bytesLeft)
    // The native package is faster, but its buffer for each block is not freed before the next event loop turn.
    const isInPlace = boundBytes >= LARGE_OUTPUT_BYTES
    if (isInPlace) this.#output.reserve(boundBytes)
    while (this.#readBlock(header, start, isInPlace)) continue
    const contentBytes = this.#output.length - start
    if (header.contentBytes >= 0 && header.contentBytes !== contentBytes) {
      throw dataError(`the frame declares ${header.contentBytes} bytes, but contains ${contentBytes}`)
    }
    if (!header.hasContentChecksum) return
    const checksum = this.#uint32()
    if (checksum !== xxhash32(this.#output.bytes, start, this.#output.length)) throw dataError('wrong content checksum')
  }

  #header(): FrameHeader {
    const start = this.#position
    const flags = this.#bytes[this.#consume(1)] as number
    const sizes = this.#bytes[this.#consume(1)] as number
    if ((flags & 0xc0) !== VERSION_BITS || (flags & Lz4Flags.RESERVED) !== 0)
      throw dataError(`unknown frame flags ${flags}`)
    const blockSizeId = sizes >>> 4
    if (blockSizeId < 4 || blockSizeId > 7 || (sizes & 0x0f) !== 0) throw dataError(`unknown block size ${sizes}`)
    if ((flags & Lz4Flags.DICTIONARY) !== 0) throw dataError('the frame needs a dictionary')
    let contentBytes = -1
    if ((flags & Lz4Flags.CONTENT_SIZE) !== 0) {
      contentBytes = this.#uint32() + this.#uint32() * 2 ** 32
      if (contentBytes > this.#output.bytesLeft) this.#output.reserve(contentBytes)
    }
    const expectedChecksum = headerChecksum(this.#bytes, start, this.#position)
    if (this.#bytes[this.#consume(1)] !== expectedChecksum) throw dataError('wrong header checksum')
    return {
      isIndependent: (flags & Lz4Flags.INDEPENDENT) !== 0,
      hasBlockChecksums: (flags & Lz4Flags.BLOCK_CHECKSUM) !== 0,
      hasContentChecksum: (flags & Lz4Flags.CONTENT_CHECKSUM) !== 0,
      contentBytes,
      blockBytesMax: 2 ** (8 + 2 * blockSizeId)
    }
  }

  /** An upper bound on the decompressed size of the frame's blocks, which it neither consumes nor validates. */
  #boundOfBlocks(header: FrameHeader): number {
    let totalBytes = 0
    for (let position = this.#position; position + 4 <= this.#bytes.length;) {
      const lengthField = this.#bytes.readUInt32LE(position)
      if (lengthField === 0) break
      const length = lengthField % STORED_BIT
      totalBytes += boundOf(length, header)
      position += 4 + length + (header.hasBlockChecksums ? 4 : 0)
    }
    return totalBytes
  }

  /** Returns false at the frame's EndMark. */
  #readBlock(header: FrameHeader, frameStart: number, isInPlace: boolean): boolean {
    const block = this.#nextBlock(header)
    if (block === null) return false
    const windowStart = header.isIndependent ? this.#output.length : frameStart
    if (block.isStored) this.#output.append(block.bytes)
    else if (isInPlace || windowStart < this.#output.length) this.#decompress(block.bytes, header, windowStart)
    else this.#output.append(this.#decompressIndependent(block.bytes, header))
    return true
  }

  /** Returns null at the frame's EndMark. */
  #nextBlock(header: FrameHeader): { readonly bytes: Buffer; readonly isStored: boolean } | null {
    const lengthField = this.#uint32()
    if (lengthField === 0) return null
    const isStored = lengthField >= STORED_BIT
    const length = isStored ? lengthField - STORED_BIT : lengthField
    if (length > header.blockBytesMax)
      throw dataError(`block of ${length} bytes in a frame of at most ${header.blockBytesMax}`)
    const from = this.#consume(length)
    const block = this.#bytes.subarray(from, from + length)
    if (header.hasBlockChecksums && this.#uint32() !== xxhash32(block, 0, length))
      throw dataError('wrong block checksum')
    return { bytes: block, isStored }
  }

  #decompress(block: Buffer, header: FrameHeader, windowStart: number): void {
    try {
      this.#decompressInPlace(block, boundOf(block.length, header), windowStart)
    } catch (error) {
      if (error instanceof DecompressedTooLarge) throw error
      throw dataError(error instanceof Error ? error.message : 'unreadable block', error)
    }
  }

  #decompressIndependent(block: Buffer, header: FrameHeader): Buffer {
    try {
      return this.#blocks.decompress(block, boundOf(block.length, header))
    } catch (error) {
      throw dataError(error instanceof Error ? error.message : 'unreadable block', error)
    }
  }

  /** Decompresses directly after the earlier output. Matches may refer back into it as far as `windowStart`. */
  #decompressInPlace(block: Buffer, boundBytes: number, windowStart: number): void {
    const output = this.#output
    const capacityBytes = Math.min(boundBytes, output.bytesLeft)
    output.reserve(capacityBytes)
    const start = output.length - windowStart
    try {
      output.length =
        windowStart + decompressBlock(block, output.bytes.subarray(windowStart), start, start + capacityBytes)
    } catch (error) {
      // The block exceeded the caller's limit, not the frame's, so make `reserve` throw DecompressedTooLarge.
      if (error instanceof OutputFull && capacityBytes < boundBytes) output.reserve(boundBytes)
      throw error
    }
  }

  #uint32(): number {
    return this.#bytes.readUInt32LE(this.#consume(4))
  }

  /** Consumes `count` bytes and returns their start position. */
  #consume(count: number): number {
    const start = this.#position
    if (start + count > this.#bytes.length) throw dataError(`truncated at byte ${this.#bytes.length}`)
    this.#position = start + count
    return start
  }
}

/** An upper bound on the decompressed size of a block of `length` bytes. */
function boundOf(length: number, { blockBytesMax }: FrameHeader): number {
  return Math.min(blockBytesMax, length * RATIO_MAX + RATIO_SLACK_BYTES)
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeUInt32LE(value)
  return bytes
}

function dataError(reason: string, cause?: unknown): CorruptCompressedData {
  return new CorruptCompressedData('lz4', reason, cause)
}
