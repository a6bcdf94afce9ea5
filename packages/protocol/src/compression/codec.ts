// The compression codecs: their names and ids, and compression and decompression with an output limit.
import { reportGarbage, unreachable } from '@streambus/base'
import { DecompressedTooLarge } from './compression-error.ts'
import { lz4Compress, lz4Decompress } from './lz4.ts'
import { REPORTED_BYTES_MIN } from './output-buffer.ts'
import { snappyCompress, snappyDecompress } from './snappy.ts'
import { gunzip, gzip, zstdCompress, zstdDecompress } from './zlib.ts'

/**
 * Codecs in the order of their numbers in a batch's attributes (0–4). `none` is what topic configs call
 * `uncompressed`.
 */
export const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export type CodecName = (typeof CODEC_NAMES)[number]

/** Returns undefined for an unknown codec id. */
export function codecName(id: number): CodecName | undefined {
  return CODEC_NAMES[id]
}

export function codecId(name: CodecName): number {
  return CODEC_NAMES.indexOf(name)
}

/**
 * No stored batch decompresses to more than this, whatever the broker's limit. Readers may treat more as corruption.
 */
export const DECOMPRESSED_BYTES_MAX = 1024 * 1024 * 1024

/** Compresses as Kafka's clients do, so that all of them can read the result. `none` returns the bytes themselves. */
export function compress(codec: CodecName, bytes: Buffer): Buffer {
  switch (codec) {
    case 'none':
      return bytes
    case 'gzip':
      return gzip(bytes)
    case 'snappy':
      return snappyCompress(bytes)
    case 'lz4':
      return lz4Compress(bytes)
    case 'zstd':
      return zstdCompress(bytes)
    default:
      return unreachable(codec)
  }
}

/**
 * Throws DecompressedTooLarge above `outputBytesMax` bytes, before they are all in memory, and CorruptCompressedData
 * for anything that is not exactly what the codec writes. `none` returns the bytes themselves.
 */
export function decompress(codec: CodecName, bytes: Buffer, outputBytesMax: number): Buffer {
  if (codec === 'none') return bytes
  let outputBytes = 0
  try {
    const output = decompressWith(codec, bytes, outputBytesMax)
    outputBytes = output.length
    return output
  } catch (error) {
    if (error instanceof DecompressedTooLarge) outputBytes = outputBytesMax
    throw error
  } finally {
    if (outputBytes >= REPORTED_BYTES_MIN) reportGarbage(outputBytes)
  }
}

function decompressWith(codec: Exclude<CodecName, 'none'>, bytes: Buffer, outputBytesMax: number): Buffer {
  switch (codec) {
    case 'gzip':
      return gunzip(bytes, outputBytesMax)
    case 'snappy':
      return snappyDecompress(bytes, outputBytesMax)
    case 'lz4':
      return lz4Decompress(bytes, outputBytesMax)
    case 'zstd':
      return zstdDecompress(bytes, outputBytesMax)
    default:
      return unreachable(codec)
  }
}
