// Compresses and decompresses zstd through node:zlib.
import { CorruptCompressedData, DecompressedTooLarge } from './compression-error.ts'
import { asCompressionError } from './gzip.ts'
import { type Outcome, outputChunkBytes, zlib } from './load-zlib.ts'

/** Clients write one frame per batch. Each frame needs a new decoder, so the limit prevents a denial of service. */
export const ZSTD_FRAMES_MAX = 64

export function zstdCompress(bytes: Buffer): Buffer {
  return zlib().zstdCompressSync(bytes)
}

/** Decompresses one or more zstd frames (RFC 8878), and rejects trailing bytes. */
export function zstdDecompress(bytes: Buffer, outputBytesMax: number): Buffer {
  const frames: Buffer[] = []
  let outputBytes = 0
  let at = 0
  // Node stops after the first frame and ignores what follows, frames and garbage alike.
  do {
    if (frames.length === ZSTD_FRAMES_MAX)
      throw new CorruptCompressedData('zstd', `more than ${ZSTD_FRAMES_MAX} frames`)
    const { buffer, engine } = decompressFrame(bytes.subarray(at), outputBytesMax)
    at += engine.bytesWritten
    outputBytes += buffer.length
    if (outputBytes > outputBytesMax) throw new DecompressedTooLarge('zstd', outputBytesMax)
    frames.push(buffer)
  } while (at < bytes.length)
  return frames.length === 1 ? (frames[0] as Buffer) : Buffer.concat(frames, outputBytes)
}

function decompressFrame(bytes: Buffer, outputBytesMax: number): Outcome {
  try {
    return zlib().zstdDecompressSync(bytes, {
      maxOutputLength: Math.max(outputBytesMax, 1),
      chunkSize: outputChunkBytes(bytes.length, outputBytesMax),
      info: true
    }) as unknown as Outcome
  } catch (error) {
    throw asCompressionError('zstd', error, outputBytesMax)
  }
}
