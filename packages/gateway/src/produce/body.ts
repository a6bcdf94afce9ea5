// Receives and decompresses a request body.

import { freeBuffer } from '@streambus/base'
import {
  CorruptCompressedData,
  DecompressedTooLarge,
  decompressStream,
  type StreamCodec
} from '@streambus/protocol/records'
import type { IncomingMessage } from '../host.ts'
import { HttpError, quoted } from '../http-error.ts'
import { BODY_BYTES_MAX, RECORDS_MAX, ZSTD_FRAMES_MAX } from '../limits.ts'
import type { Responder } from '../responder.ts'
import { invalid } from '../routes.ts'
import { overloaded, type Reservation, type Upload } from './admission.ts'

const CODECS: ReadonlyMap<string, StreamCodec> = new Map<string, StreamCodec>([
  ['', 'none'],
  ['identity', 'none'],
  ['gzip', 'gzip'],
  ['x-gzip', 'gzip'],
  ['deflate', 'deflate'],
  ['br', 'br'],
  ['zstd', 'zstd']
])

/** A smaller body, or one of unknown length, is charged as it arrives. */
const ADMITTED_BYTES_MIN = 64 * 1024
/** Once a compressed body has arrived, it is charged for the size that logs expand to, which limits how many wait. */
const ASSUMED_COMPRESSION_RATIO = 16
/** Each piece in which a body arrives is an object. A sender may write every record separately. */
const CHUNK_BYTES_MIN = 150
const CHUNKS_MAX = 2 * RECORDS_MAX

/** Throws HttpError. */
export function codecOf({ headers }: IncomingMessage): StreamCodec {
  const encoding = (headers['content-encoding'] ?? '').trim().toLowerCase()
  const codec = CODECS.get(encoding)
  if (codec !== undefined) return codec
  const message = `Content-Encoding is ${quoted(encoding)}: must be gzip, deflate, br or zstd`
  throw new HttpError('unsupported_media_type', message)
}

/** Resolves with the body as it was sent. Rejects with HttpError. */
export function receiveBody(responder: Responder, codec: StreamCodec, reservation: Reservation): Promise<Buffer> {
  const { request } = responder
  const length = Number(request.headers['content-length'] ?? 0)
  const { admission } = reservation
  return new Promise((resolve, reject) => {
    if (length > BODY_BYTES_MAX) throw tooLarge('the body')
    if (request.destroyed) throw closedEarly()
    /** The buffer for a body that was admitted in advance. Its chunks are copied here and freed at once. */
    let body: Buffer | null = null
    const chunks: Buffer[] = []
    let size = 0
    const onData = (chunk: Buffer): void => {
      if (body === null) chunks.push(chunk)
      else chunk.copy(body, size)
      size += chunk.length
      if (body !== null) freeBuffer(chunk)
      const bytes = Math.max(reservation.bytes, size, chunks.length * CHUNK_BYTES_MIN)
      if (size > BODY_BYTES_MAX) upload.abort(tooLarge('the body'))
      else if (chunks.length > CHUNKS_MAX) upload.abort(tooLarge('with its many chunks, the body'))
      else if (!reservation.tryResize(bytes)) upload.abort(overloaded())
      else if (bytes >= ADMITTED_BYTES_MIN) admission.watch(reservation, upload)
      upload.progress = size / (length || BODY_BYTES_MAX)
    }
    const onEnd = (): void => {
      const expandedBytes = Math.min(BODY_BYTES_MAX, size * ASSUMED_COMPRESSION_RATIO)
      if (codec !== 'none' && !reservation.tryResize(expandedBytes)) return upload.abort(overloaded())
      resolve(body ?? joined(chunks))
      release()
    }
    const onClose = (): void => upload.abort(closedEarly())
    const release = (): void => {
      request.off('data', onData).off('end', onEnd).off('close', onClose)
      admission.uploadEnded(reservation)
    }
    const upload = {
      progress: 0,
      abort(error: HttpError): void {
        for (const bytes of body === null ? chunks : [body]) freeBuffer(bytes)
        reject(error)
        release()
      }
    } satisfies Upload
    if (length >= ADMITTED_BYTES_MIN) {
      admission.admit(reservation, length)
      admission.watch(reservation, upload)
      body = Buffer.allocUnsafe(length)
    }
    responder.allowBody()
    request.on('data', onData).on('end', onEnd).on('close', onClose)
  })
}

/** Frees `bytes`. Rejects with HttpError. */
export async function decompressed(bytes: Buffer, codec: StreamCodec): Promise<Buffer> {
  const chunks: Buffer[] = []
  try {
    for await (const chunk of decompressStream(codec, bytes, BODY_BYTES_MAX, ZSTD_FRAMES_MAX)) chunks.push(chunk)
    freeBuffer(bytes)
    return joined(chunks)
  } catch (error) {
    if (error instanceof DecompressedTooLarge) throw tooLarge('the decompressed body')
    if (!(error instanceof CorruptCompressedData)) throw error
    throw invalid(`the body does not match its Content-Encoding: ${error.message}`)
  }
}

function joined(chunks: readonly Buffer[]): Buffer {
  if (chunks.length === 1) return chunks[0] as Buffer
  const bytes = Buffer.concat(chunks)
  chunks.forEach(freeBuffer)
  return bytes
}

function closedEarly(): HttpError {
  return invalid('the connection closed before the end of the body')
}

function tooLarge(subject: string): HttpError {
  return new HttpError('too_large', `${subject} exceeds ${BODY_BYTES_MAX} bytes; send fewer records per request`)
}
