// Inspects LZ4 frames without decompressing them, and detects those that Kafka's Java clients cannot read. Such a batch
// blocks Java consumers permanently, although librdkafka, StreamBus and the `lz4` tool can read it.

const MAGIC = 0x184d2204
/** The first of the 16 magic numbers of skippable frames, whose content decoders ignore. */
const SKIPPABLE_MAGIC = 0x184d2a50

/** Bits of a frame's first byte after the magic. */
export const Lz4Flags = {
  INDEPENDENT: 0x20,
  BLOCK_CHECKSUM: 0x10,
  CONTENT_SIZE: 0x08,
  CONTENT_CHECKSUM: 0x04,
  RESERVED: 0x02,
  DICTIONARY: 0x01
} as const

/** Whether a frame begins at `at`, where there must be four bytes. */
export function isLz4Frame(bytes: Buffer, at: number): boolean {
  return bytes.readUInt32LE(at) === MAGIC
}

export function isSkippableFrame(bytes: Buffer, at: number): boolean {
  return (bytes.readUInt32LE(at) & 0xfffffff0) === SKIPPABLE_MAGIC
}

/**
 * Returns an error message for the producer if Java clients cannot read these frames, and otherwise null. Corrupt
 * frames are left for the decompressor to report.
 */
export function lz4ProblemForJava(bytes: Buffer): string | null {
  if (bytes.length < FRAME_BYTES_MIN) return null
  if (isSkippableFrame(bytes, 0)) {
    return 'the LZ4 data begin with a skippable frame, which Java clients cannot read; leave it out'
  }
  const isLinked = isLz4Frame(bytes, 0) && ((bytes[FLAGS_AT] as number) & Lz4Flags.INDEPENDENT) === 0
  if (isLinked) {
    return 'the blocks of the LZ4 frame are linked, which Java clients cannot read; compress with independent blocks'
  }
  for (let position = endOfFrame(bytes, 0).end; position >= 0 && position + FRAME_BYTES_MIN <= bytes.length;) {
    const { end, isEmpty } = endOfFrame(bytes, position)
    if (!isEmpty) return 'Java clients read the first of several LZ4 frames only; write all records into one'
    position = end
  }
  return null
}

const FLAGS_AT = 4
/** The smallest frame header: magic, flags, block size and checksum. A skippable frame's header is longer. */
const FRAME_BYTES_MIN = 7
const LENGTH_BITS = 0x7fffffff

/** `end` is −1 if the frame is truncated or invalid. */
function endOfFrame(bytes: Buffer, start: number): { readonly end: number; readonly isEmpty: boolean } {
  if (isSkippableFrame(bytes, start)) {
    return { end: start + 8 <= bytes.length ? start + 8 + bytes.readUInt32LE(start + 4) : -1, isEmpty: true }
  }
  if (!isLz4Frame(bytes, start)) return { end: -1, isEmpty: true }
  const flags = bytes[start + FLAGS_AT] as number
  const sizeIfSet = (flag: number, byteCount: number): number => ((flags & flag) === 0 ? 0 : byteCount)
  const blocksAt = start + FRAME_BYTES_MIN + sizeIfSet(Lz4Flags.CONTENT_SIZE, 8) + sizeIfSet(Lz4Flags.DICTIONARY, 4)
  let position = blocksAt
  while (position + 4 <= bytes.length) {
    const word = bytes.readUInt32LE(position)
    position += 4
    if (word === 0)
      return { end: position + sizeIfSet(Lz4Flags.CONTENT_CHECKSUM, 4), isEmpty: position === blocksAt + 4 }
    position += (word & LENGTH_BITS) + sizeIfSet(Lz4Flags.BLOCK_CHECKSUM, 4)
  }
  return { end: -1, isEmpty: position === blocksAt }
}
