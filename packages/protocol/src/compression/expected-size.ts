// Reads sizes from the framing of gzip and zstd data. An expected size only sizes a buffer, so it may be wrong.

const DEFLATE_RATIO_MAX = 1032

/** The size that the trailer of the last member declares (RFC 1952). */
export function expectedGzipBytes(bytes: Buffer): number {
  return bytes.length < 4 ? 0 : Math.min(bytes.readUInt32LE(bytes.length - 4), bytes.length * DEFLATE_RATIO_MAX)
}

const ZSTD_MAGIC = 0xfd2fb528
const SKIPPABLE_MAGIC = 0x184d2a50
const SKIPPABLE_HEADER_BYTES = 8
const CHECKSUM_FLAG = 0x04
const CHECKSUM_BYTES = 4
const ZSTD_BLOCK_BYTES_MAX = 128 * 1024
const BLOCK_HEADER_BYTES = 3
const RLE_BLOCK = 1
const COMPRESSED_BLOCK = 2

export interface ZstdFrame {
  /** Beyond the end of the data if the frame is truncated. */
  readonly sizeBytes: number
  /** An upper bound of its decompressed size. Java clients declare no content size. */
  readonly expectedBytes: number
}

/** Reads the headers of the first frame and of its blocks (RFC 8878). Data that is no frame has the size 0. */
export function firstZstdFrame(bytes: Buffer): ZstdFrame {
  const truncated = { sizeBytes: Number.POSITIVE_INFINITY, expectedBytes: 0 }
  if (bytes.length < SKIPPABLE_HEADER_BYTES) return truncated
  const magic = bytes.readUInt32LE(0)
  if (magic >>> 4 === SKIPPABLE_MAGIC >>> 4)
    return { sizeBytes: SKIPPABLE_HEADER_BYTES + bytes.readUInt32LE(4), expectedBytes: 0 }
  if (magic !== ZSTD_MAGIC) return { sizeBytes: 0, expectedBytes: 0 }
  const descriptor = bytes[4] as number
  let position = frameHeaderBytes(descriptor)
  let expectedBytes = 0
  for (let isLast = false; !isLast;) {
    if (position + BLOCK_HEADER_BYTES > bytes.length) return truncated
    const header = bytes.readUIntLE(position, BLOCK_HEADER_BYTES)
    const type = (header >>> 1) & 3
    const size = header >>> 3
    isLast = (header & 1) === 1
    expectedBytes += type === COMPRESSED_BLOCK ? ZSTD_BLOCK_BYTES_MAX : size
    position += BLOCK_HEADER_BYTES + (type === RLE_BLOCK ? 1 : size)
  }
  return { sizeBytes: position + (descriptor & CHECKSUM_FLAG ? CHECKSUM_BYTES : 0), expectedBytes }
}

/** The magic number, the descriptor and the optional fields that the descriptor announces. */
function frameHeaderBytes(descriptor: number): number {
  const isSingleSegment = (descriptor & 0x20) !== 0
  const windowBytes = isSingleSegment ? 0 : 1
  const dictionaryIdBytes = (1 << (descriptor & 3)) >>> 1
  const contentSizeFlag = descriptor >>> 6
  const contentSizeBytes = contentSizeFlag === 0 && !isSingleSegment ? 0 : 1 << contentSizeFlag
  return 5 + windowBytes + dictionaryIdBytes + contentSizeBytes
}
