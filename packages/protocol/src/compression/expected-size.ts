// Estimates the decompressed size of gzip and zstd data from its framing. The estimates only size buffers, so invalid
// data may give any result.

const DEFLATE_RATIO_MAX = 1032

/** The size that the trailer of the last member declares (RFC 1952). */
export function expectedGzipBytes(bytes: Buffer): number {
  return bytes.length < 4 ? 0 : Math.min(bytes.readUInt32LE(bytes.length - 4), bytes.length * DEFLATE_RATIO_MAX)
}

const ZSTD_MAGIC = 0xfd2fb528
const ZSTD_BLOCK_BYTES_MAX = 128 * 1024
const BLOCK_HEADER_BYTES = 3
const RLE_BLOCK = 1
const COMPRESSED_BLOCK = 2

/** An upper bound for the first frame (RFC 8878), from its block headers. Java clients declare no content size. */
export function expectedZstdBytes(bytes: Buffer): number {
  if (bytes.length < 5 || bytes.readUInt32LE(0) !== ZSTD_MAGIC) return 0
  let position = frameHeaderBytes(bytes[4] as number)
  let totalBytes = 0
  for (let isLast = false; !isLast && position + BLOCK_HEADER_BYTES <= bytes.length; ) {
    const header = bytes.readUIntLE(position, BLOCK_HEADER_BYTES)
    const type = (header >>> 1) & 3
    const size = header >>> 3
    isLast = (header & 1) === 1
    totalBytes += type === COMPRESSED_BLOCK ? ZSTD_BLOCK_BYTES_MAX : size
    position += BLOCK_HEADER_BYTES + (type === RLE_BLOCK ? 1 : size)
  }
  return totalBytes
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
