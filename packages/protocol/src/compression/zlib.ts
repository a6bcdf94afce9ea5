// Compresses and decompresses gzip and zstd through node:zlib.
import type * as zlibModule from 'node:zlib'
import { CorruptCompressedData, DecompressedTooLarge } from './compression-error.ts'
import { expectedGzipBytes, firstZstdFrame } from './expected-size.ts'
import { capacityFor } from './output-buffer.ts'

type Zlib = typeof zlibModule

let cachedModule: Zlib | undefined

/** Loads node:zlib on first use, because loading takes 2 ms. */
export function zlib(): Zlib {
  cachedModule ??= process.getBuiltinModule('node:zlib')
  return cachedModule
}

/** The result of a synchronous zlib call with `info`. `bytesWritten` is the input consumed. */
export interface ZlibResult {
  readonly buffer: Buffer
  readonly engine: { readonly bytesWritten: number }
}

const CHUNK_BYTES_MAX = 1024 * 1024
/** An expected size may be wrong, so it reserves at most this much address space at once. */
const EXPECTED_BYTES_MAX = 256 * 1024 * 1024
/** Up to this compression ratio, the expected size of zstd data is used without a check. */
const TRUSTED_RATIO_MAX = 32

/**
 * Sizes zlib's output chunks: large ones need less concatenation, and small ones waste less on a small batch. A large
 * output gets a single chunk, because glibc returns a large buffer to the operating system, but keeps many small ones.
 */
function outputChunkBytes(inputBytes: number, expectedBytes: number, outputBytesMax: number): number {
  const largeBytes = Math.min(expectedBytes, outputBytesMax, EXPECTED_BYTES_MAX)
  // Node allocates another chunk when one is full.
  if (largeBytes > CHUNK_BYTES_MAX) return capacityFor(largeBytes + 1)
  return Math.min(Math.max(inputBytes * 4, 4096), Math.max(outputBytesMax, 4096), CHUNK_BYTES_MAX)
}

export function gzip(bytes: Buffer): Buffer {
  return zlib().gzipSync(bytes)
}

/** Decompresses one or more gzip members (RFC 1952), and rejects trailing bytes. */
export function gunzip(bytes: Buffer, outputBytesMax: number): Buffer {
  const { buffer, engine } = gunzipLeading(bytes, outputBytesMax)
  // Node accepts trailing zeros as padding, so check that it consumed the whole input.
  if (engine.bytesWritten !== bytes.length)
    throw new CorruptCompressedData('gzip', 'trailing bytes after the end of the stream')
  if (buffer.length > outputBytesMax) throw new DecompressedTooLarge('gzip', outputBytesMax)
  return buffer
}

function gunzipLeading(bytes: Buffer, outputBytesMax: number): ZlibResult {
  try {
    return zlib().gunzipSync(bytes, {
      maxOutputLength: Math.max(outputBytesMax, 1),
      chunkSize: outputChunkBytes(bytes.length, expectedGzipBytes(bytes), outputBytesMax),
      info: true
    }) as unknown as ZlibResult
  } catch (error) {
    throw asCompressionError('gzip', error, outputBytesMax)
  }
}

/** Maps a node:zlib error to DecompressedTooLarge or CorruptCompressedData. */
export function asCompressionError(codec: string, error: unknown, outputBytesMax: number): unknown {
  // Under Jest, Node's own errors are from another realm and fail `instanceof Error`.
  const code = String((error as NodeJS.ErrnoException | null)?.code)
  if (code === 'ERR_BUFFER_TOO_LARGE') return new DecompressedTooLarge(codec, outputBytesMax)
  const isBadInput = /^(Z_|ZSTD_|ERR__ERROR_)/.test(code)
  return isBadInput ? new CorruptCompressedData(codec, (error as Error).message, error) : error
}

/** Clients write one frame per batch. Each frame needs a new decoder, so the limit prevents a denial of service. */
export const ZSTD_FRAMES_MAX = 64

export function zstdCompress(bytes: Buffer): Buffer {
  return zlib().zstdCompressSync(bytes)
}

/**
 * Splits zstd data into its frames, and throws CorruptCompressedData unless all are complete. Node 26.0 ignores
 * what follows the first frame, and does not notice a truncated one.
 */
export function* zstdFrames(bytes: Buffer, framesMax = ZSTD_FRAMES_MAX): Generator<Buffer, void> {
  for (let position = 0, count = 0; count === 0 || position < bytes.length; count++) {
    if (count === framesMax) throw new CorruptCompressedData('zstd', `more than ${framesMax} frames`)
    const { sizeBytes } = firstZstdFrame(bytes.subarray(position))
    if (sizeBytes === 0) throw new CorruptCompressedData('zstd', 'bytes that are not a frame')
    if (position + sizeBytes > bytes.length) throw new CorruptCompressedData('zstd', 'unexpected end of file')
    yield bytes.subarray(position, (position += sizeBytes))
  }
}

/** Decompresses one or more zstd frames (RFC 8878), and rejects trailing bytes. */
export function zstdDecompress(bytes: Buffer, outputBytesMax: number): Buffer {
  const outputs: Buffer[] = []
  let outputBytes = 0
  for (const frame of zstdFrames(bytes)) {
    const output = (outputs.length === 0 ? decompressFirstFrame : decompressFrame)(frame, outputBytesMax)
    outputBytes += output.length
    if (outputBytes > outputBytesMax) throw new DecompressedTooLarge('zstd', outputBytesMax)
    outputs.push(output)
  }
  return outputs.length === 1 ? (outputs[0] as Buffer) : Buffer.concat(outputs, outputBytes)
}

/** The expected size is far too high if the producer has flushed after each record, so a high ratio is verified. */
function decompressFirstFrame(bytes: Buffer, outputBytesMax: number): Buffer {
  const { expectedBytes } = firstZstdFrame(bytes)
  if (expectedBytes > bytes.length * TRUSTED_RATIO_MAX && outputBytesMax > CHUNK_BYTES_MAX) {
    try {
      return decompressFrame(bytes, CHUNK_BYTES_MAX)
    } catch (error) {
      if (!(error instanceof DecompressedTooLarge)) throw error
    }
  }
  return decompressFrame(bytes, outputBytesMax, expectedBytes)
}

function decompressFrame(bytes: Buffer, outputBytesMax: number, expectedBytes = 0): Buffer {
  try {
    return zlib().zstdDecompressSync(bytes, {
      maxOutputLength: Math.max(outputBytesMax, 1),
      chunkSize: outputChunkBytes(bytes.length, expectedBytes, outputBytesMax)
    })
  } catch (error) {
    throw asCompressionError('zstd', error, outputBytesMax)
  }
}
