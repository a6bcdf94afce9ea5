// Decompresses large batches and HTTP bodies in chunks, so that they neither fill the memory nor block the event loop.
// lz4 and snappy run on the calling thread, one block at a time, and the other codecs in the thread pool.
import type { Transform } from 'node:stream'
import { reportGarbage } from '@streambus/base'
import type { CodecName } from './codec.ts'
import { CorruptCompressedData, DecompressedTooLarge } from './compression-error.ts'
import { lz4Blocks } from './lz4.ts'
import { snappyBlocks } from './snappy.ts'
import { asCompressionError, ZSTD_FRAMES_MAX, zlib, zstdFrames } from './zlib.ts'

const PART_BYTES = 256 * 1024

/** Kafka's codecs, and the content codings that only HTTP has. */
export type StreamCodec = CodecName | 'deflate' | 'br'

const SINGLE_STREAMS = { gzip: 'createGunzip', deflate: 'createInflate', br: 'createBrotliDecompress' } as const

/**
 * `bytes` must not change during the iteration. Throws like `decompress`, after yielding the chunks before the limit or
 * the corruption. For LZ4 it reads one frame of independent blocks.
 */
export async function* decompressStream(
  codec: StreamCodec,
  bytes: Buffer,
  bytesMax: number,
  zstdFramesMax = ZSTD_FRAMES_MAX
): AsyncGenerator<Buffer, void> {
  if (codec === 'none') return yield bytes
  let bytesLeft = bytesMax
  const parts = codec === 'zstd' ? zstdParts(zstdFrames(bytes, zstdFramesMax)) : partsFrom(codec, bytes)
  for await (const part of parts) {
    reportGarbage(part.length)
    bytesLeft -= part.length
    if (bytesLeft < 0) throw new DecompressedTooLarge(codec, bytesMax)
    yield part
  }
}

function partsFrom(
  codec: Exclude<StreamCodec, 'none' | 'zstd'>,
  bytes: Buffer
): Iterable<Buffer> | AsyncIterable<Buffer> {
  if (codec === 'lz4') return lz4Blocks(bytes)
  if (codec === 'snappy') return snappyBlocks(bytes)
  return streamParts(codec, bytes)
}

async function* streamParts(codec: keyof typeof SINGLE_STREAMS, bytes: Buffer): AsyncGenerator<Buffer, void> {
  const stream = zlib()[SINGLE_STREAMS[codec]]({ chunkSize: PART_BYTES })
  yield* partsOf(codec, stream, bytes)
  if (stream.bytesWritten !== bytes.length)
    throw new CorruptCompressedData(codec, 'trailing bytes after the end of the stream')
}

async function* zstdParts(frames: Iterable<Buffer>): AsyncGenerator<Buffer, void> {
  for (const frame of frames) yield* partsOf('zstd', zlib().createZstdDecompress({ chunkSize: PART_BYTES }), frame)
}

async function* partsOf(codec: StreamCodec, stream: Transform, bytes: Buffer): AsyncGenerator<Buffer, void> {
  stream.end(bytes)
  try {
    for await (const part of stream) yield part as Buffer
  } catch (error) {
    throw asCompressionError(codec, error, Number.POSITIVE_INFINITY)
  }
}
