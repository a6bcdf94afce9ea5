// Constants of the LZ4 frame format, and functions that recognise the start of a frame.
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
