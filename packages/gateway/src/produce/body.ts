// Reads request bodies, within a memory limit that all requests share.
import { promisify } from 'node:util'
import { brotliDecompress, gunzip, inflate, zstdDecompress } from 'node:zlib'
import type { Clock } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'
import type { IncomingMessage } from '../host.ts'
import { HttpError, quoted } from '../http-error.ts'
import { BODIES_BYTES_MAX, BODY_BYTES_MAX, RECORDS_MAX } from '../limits.ts'
import { invalid } from '../routes.ts'

type Decompress = (bytes: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>

const DECOMPRESSORS: ReadonlyMap<string, Decompress> = new Map<string, Decompress>([
  ['gzip', promisify(gunzip)],
  ['x-gzip', promisify(gunzip)],
  ['deflate', promisify(inflate)],
  ['br', promisify(brotliDecompress)],
  ['zstd', promisify(zstdDecompress)]
])

/** Each piece in which a body arrives is an object. A sender may write every record separately. */
const CHUNK_BYTES_MIN = 150
const CHUNKS_MAX = 2 * RECORDS_MAX

/** The memory of all requests that are being written. */
export class BodyMemory {
  bytes = 0
  readonly #clock: Clock
  #lastExpansion: Promise<unknown> = Promise.resolve()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Decompresses or parses one body at a time, because its memory can be reserved only once its size is known. */
  expand<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastExpansion.then(work)
    const nextTurn = (): Promise<void> => new Promise(resolve => afterTurn(this.#clock, resolve))
    this.#lastExpansion = result.then(nextTurn, nextTurn)
    return result
  }
}

/** The memory of one request. */
export class Reservation {
  readonly memory: BodyMemory
  #bytes = 0

  constructor(memory: BodyMemory) {
    this.memory = memory
  }

  /** Returns the error to respond with if the bytes do not fit. */
  add(bytes: number): HttpError | null {
    if (this.memory.bytes + bytes > BODIES_BYTES_MAX)
      return new HttpError('too_many_requests', `the requests in flight have reached ${BODIES_BYTES_MAX} bytes`)
    this.memory.bytes += bytes
    this.#bytes += bytes
    return null
  }

  release(): void {
    this.memory.bytes -= this.#bytes
    this.#bytes = 0
  }
}

/** Resolves with the decompressed body. Rejects with HttpError. */
export function readBody(request: IncomingMessage, reservation: Reservation): Promise<Buffer> {
  const { 'content-length': length = 0, 'content-encoding': encodingHeader = '' } = request.headers
  if (Number(length) > BODY_BYTES_MAX) return Promise.reject(tooLarge('the body'))
  const encoding = encodingHeader.trim().toLowerCase()
  if (encoding === '' || encoding === 'identity') return receive(request, reservation)
  const decompress = DECOMPRESSORS.get(encoding)
  if (decompress !== undefined)
    return receive(request, reservation).then(bytes => decompressed(bytes, decompress, reservation))
  const message = `Content-Encoding is ${quoted(encoding)}: must be gzip, deflate, br or zstd`
  return Promise.reject(new HttpError('unsupported_media_type', message))
}

/** Memory is reserved as the bytes arrive, so that a client cannot hold it by announcing a large body. */
function receive(request: IncomingMessage, reservation: Reservation): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let size = 0
    const onData = (chunk: Buffer): void => {
      size += chunk.length
      const isTooLarge = size > BODY_BYTES_MAX || chunks.length >= CHUNKS_MAX
      const error = isTooLarge
        ? tooLarge(size > BODY_BYTES_MAX ? 'the body' : 'with its many chunks, the body')
        : reservation.add(Math.max(chunk.length, CHUNK_BYTES_MIN))
      if (error === null) return void chunks.push(chunk)
      request.off('data', onData)
      chunks.length = 0
      reject(error)
    }
    const onClose = (): void => {
      if (!request.readableEnded) reject(invalid('the connection closed before the end of the body'))
    }
    if (request.destroyed) return onClose()
    request.on('data', onData).on('close', onClose)
    request.on('end', () => resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks.splice(0))))
  })
}

function decompressed(bytes: Buffer, decompress: Decompress, reservation: Reservation): Promise<Buffer> {
  const run = async (): Promise<Buffer> => {
    const body = await decompress(bytes, { maxOutputLength: BODY_BYTES_MAX }).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge('the decompressed body')
      throw invalid(`the body does not match its Content-Encoding: ${cause.message}`)
    })
    const error = reservation.add(body.length)
    if (error !== null) throw error
    return body
  }
  return reservation.memory.expand(run)
}

function tooLarge(subject: string): HttpError {
  return new HttpError('too_large', `${subject} exceeds ${BODY_BYTES_MAX} bytes; send fewer records per request`)
}
