// Errors for compressed data that is corrupt or too large when decompressed.
/** The output exceeds the caller's limit. Thrown before all of it is in memory. */
export class DecompressedTooLarge extends Error {
  override readonly name = 'DecompressedTooLarge'
  readonly outputBytesMax: number

  constructor(codec: string, outputBytesMax: number) {
    super(`${codec} data decompress to more than the limit of ${outputBytesMax} bytes`)
    this.outputBytesMax = outputBytesMax
  }
}

/** The compressed data is invalid, truncated, or followed by trailing bytes. */
export class CorruptCompressedData extends Error {
  override readonly name = 'CorruptCompressedData'

  constructor(codec: string, reason: string, cause?: unknown) {
    super(`corrupt ${codec} data: ${reason}`, { cause })
  }
}
