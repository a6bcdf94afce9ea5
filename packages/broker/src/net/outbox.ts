// Sends the responses of one connection in the order of its requests.
import type net from 'node:net'
import { AssertionError } from '@streambus/base'
import { type Evictable, RESPONSE_BYTES_MIN, type ResponseMemoryLimit } from '@streambus/base/budget'
import type { MessagePart } from '@streambus/protocol'
import { ChunkWriter } from './chunk-writer.ts'
import type { ConnectionScheduler } from './connection-scheduler.ts'
import type { Exchange, NetworkErrorReason, RequestIdentity, SentListener } from './pipeline/exchange.ts'
import type { RequestClock } from './pipeline/request-clock.ts'

/** With more unsent response bytes than this, the connection stops reading requests. */
const BACKPRESSURE_BYTES = 256 * 1024
/**
 * The most bytes of one response that are read into memory for a client that reads quickly. Sending records in one
 * write is cheaper than streaming them.
 */
const BUFFERED_BYTES_MAX = 4 * 1024 * 1024
/** A client counts as slow if writing a response or a chunk takes longer than this. */
const SLOW_WRITE_MS = 1_000

/** The connection, as its outbox sees it. */
export interface OutboxOwner {
  /** Stops reading from the client for `durationMs`. */
  throttle(durationMs: number): void
  close(reason: NetworkErrorReason | 'policy', detail: string, request?: RequestIdentity): void
  onResponseReady(): void
  /** A streamed response has been written, so the outbox may no longer be full, or may be empty. */
  onDrained(): void
}

export interface OutboxOptions {
  readonly socket: net.Socket
  readonly owner: OutboxOwner
  readonly budget: ResponseMemoryLimit
  readonly scheduler: ConnectionScheduler
  readonly clock: RequestClock
  /** Reports the bytes of responses that were completely written. */
  readonly bytesOut: (count: number) => void
}

class PendingResponse implements Exchange {
  holdsBack = false
  afterWrite: (() => void) | null = null
  onSent: SentListener | null = null
  parts: readonly MessagePart[] | null = null
  bytes = 0
  /** The memory that the response occupies until it is sent. */
  heldBytes = 0
  /** Whether some records are read from disk only while the response is sent. */
  isStreamed = false
  readonly arrivedMs: number
  readonly #outbox: Outbox

  constructor(outbox: Outbox, arrivedMs: number) {
    this.#outbox = outbox
    this.arrivedMs = arrivedMs
  }

  get bytesAtOnce(): number {
    return this.#outbox.bytesAtOnce
  }

  throttle(durationMs: number): void {
    this.#outbox.owner.throttle(durationMs)
  }

  respond(parts: readonly MessagePart[]): void {
    this.parts = parts
    this.holdsBack = false
    for (const part of parts) {
      this.bytes += part.length
      if (!Buffer.isBuffer(part)) this.isStreamed = true
    }
    this.heldBytes = this.isStreamed ? this.bytesAtOnce : this.bytes
    this.#outbox.ready(this)
  }

  close(reason: NetworkErrorReason | 'policy', detail: string, request?: RequestIdentity): void {
    this.#outbox.owner.close(reason, detail, request)
  }

  release(): void {
    const { afterWrite } = this
    this.afterWrite = null
    afterWrite?.()
  }
}

/**
 * Sends responses in request order. Consecutive responses that are in memory share one write. A response with a
 * ByteSource is streamed on its own: each chunk is read after the previous one is written, so that a slow client
 * occupies little memory.
 */
export class Outbox implements Evictable {
  readonly owner: OutboxOwner
  readonly #options: OutboxOptions
  readonly #responses: PendingResponse[] = []
  /** Bytes of responses that are ready but not yet written to the socket, including byte sources. */
  #readyBytes = 0
  /** The bytes that are charged to the response memory limit. */
  #heldBytes = 0
  /** The size of the last completed write, or 0 if it was slow. */
  #lastWriteBytes = 0
  /**
   * The size of the largest write that the client read quickly. It is rounded up to a power of two, because a response
   * is usually somewhat smaller than the client's fetch limit.
   */
  #fastReadBytes = 0
  #isSlow = false
  /** The writer of the first pending response, while that is being streamed. */
  #chunkWriter: ChunkWriter | null = null
  #lastWriteMs = 0
  #pinnedSinceMs = -1
  #isClosed = false

  constructor(options: OutboxOptions) {
    this.#options = options
    this.owner = options.owner
  }

  /** The number of requests whose responses have not been written to the socket. */
  get pendingCount(): number {
    return this.#responses.length
  }

  /** The number of responses that are ready and wait for an earlier one. */
  get queuedCount(): number {
    let count = 0
    for (const { parts } of this.#responses) if (parts !== null) count++
    return count
  }

  /** Whether a handler is still working on a request. */
  get isHandlingRequest(): boolean {
    return this.queuedCount < this.#responses.length
  }

  /** Whether the next request must wait for the response to the latest one. */
  get holdsBack(): boolean {
    return this.#responses.at(-1)?.holdsBack ?? false
  }

  /** Whether the client must read responses before more requests are handled. */
  get isFull(): boolean {
    return this.#readyBytes + this.#options.socket.writableLength > BACKPRESSURE_BYTES
  }

  /** How long unsent responses have kept deleted segment files open, or 0. Timed from the first call that sees this. */
  deletedFilesOpenMs(nowMs: number): number {
    const isPinning = this.#responses.some(response => response.isStreamed && response.parts?.some(isLastUser))
    if (!isPinning) this.#pinnedSinceMs = -1
    else if (this.#pinnedSinceMs < 0) this.#pinnedSinceMs = nowMs
    return isPinning ? nowMs - this.#pinnedSinceMs : 0
  }

  /** When a write last completed, or 0 if none has. */
  get lastWriteMs(): number {
    return this.#lastWriteMs
  }

  get bytesAtOnce(): number {
    const { shareBytes } = this.#options.budget
    return Math.floor(Math.max(RESPONSE_BYTES_MIN, Math.min(this.#fastReadBytes, shareBytes, BUFFERED_BYTES_MAX)))
  }

  /** Reserves the next position in the response queue for a new request. */
  enqueue(arrivedMs: number): Exchange {
    // A completed write may only have reached the kernel's buffer. A later request shows that the client has read it.
    if (this.#lastWriteBytes > this.#fastReadBytes && arrivedMs >= this.#lastWriteMs) {
      this.#fastReadBytes = 2 ** Math.ceil(Math.log2(this.#lastWriteBytes))
    }
    const response = new PendingResponse(this, arrivedMs)
    this.#responses.push(response)
    return response
  }

  /** Called by a pending response once it is encoded. */
  ready(response: PendingResponse): void {
    if (this.#isClosed) return response.release()
    this.#readyBytes += response.bytes
    this.#chargeMemory(response.heldBytes)
    this.owner.onResponseReady()
  }

  /**
   * Sends the ready responses at the head of the queue. The caller must have refreshed the cached time of `clock` in
   * this event loop turn.
   */
  flush(): void {
    if (this.#chunkWriter !== null || this.#isClosed) return
    let count = 0
    while (this.#isBuffered(this.#responses[count])) count++
    const nextResponse = this.#responses[count]
    const streamedResponse = nextResponse?.isStreamed === true ? nextResponse : null
    if (count === 0 && streamedResponse === null) return
    const { socket, clock, budget } = this.#options
    const flushedMs = clock.latestMs
    socket.cork()
    if (count > 0) this.#writeBuffered(this.#responses.splice(0, count), flushedMs)
    if (streamedResponse !== null) this.#beginStream(streamedResponse, flushedMs)
    socket.uncork()
    if (socket.writableLength > 0) budget.markBlocked(this, flushedMs)
  }

  /** Discards the unsent responses. */
  close(): void {
    this.#isClosed = true
    this.#options.budget.markUnblocked(this)
    this.#chargeMemory(-this.#heldBytes)
    // A response that is being written is released when its write completes, usually with an error.
    for (const response of this.#responses.splice(this.#chunkWriter === null ? 0 : 1))
      if (response.parts !== null) response.release()
    this.#chunkWriter?.close()
  }

  evict(): void {
    this.owner.close(
      'memory',
      'the response memory limit (output.bytes.max) was reached, and this client was the slowest reader'
    )
  }

  #isBuffered(response: PendingResponse | undefined): boolean {
    return response !== undefined && response.parts !== null && !response.isStreamed
  }

  #chargeMemory(bytes: number): void {
    this.#heldBytes += bytes
    if (bytes > 0) this.#options.budget.take(bytes)
    else this.#options.budget.release(-bytes)
  }

  #writeBuffered(responses: readonly PendingResponse[], flushedMs: number): void {
    // The last non-empty response gets the write callback.
    const lastIndex = responses.findLastIndex(({ parts }) => parts?.length !== 0)
    for (let i = 0; i < responses.length; i++) {
      const response = responses[i] as PendingResponse
      this.#readyBytes -= response.bytes
      this.#write(response, i === lastIndex ? error => this.#onBatchWritten(responses, flushedMs, error) : null)
    }
  }

  /** Writes a response. `onWritten` runs once it and all earlier ones are written, unless the response is empty. */
  #write(response: PendingResponse, onWritten: ((error?: Error | null) => void) | null): void {
    const { socket } = this.#options
    const parts = response.parts as readonly Buffer[]
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i] as Buffer
      if (i < parts.length - 1 || (response.afterWrite === null && onWritten === null)) socket.write(part)
      else
        socket.write(part, error => {
          response.release()
          onWritten?.(error)
        })
    }
    if (parts.length === 0) response.release()
  }

  #onBatchWritten(responses: readonly PendingResponse[], flushedMs: number, error?: Error | null): void {
    if (error || this.#isClosed) return
    const { clock, bytesOut } = this.#options
    const sentMs = clock.read()
    let bytes = 0
    for (const response of responses) {
      if (response.bytes === 0) continue
      bytes += response.bytes
      this.#chargeMemory(-response.heldBytes)
      response.onSent?.sent(flushedMs, sentMs)
    }
    bytesOut(bytes)
    this.#onWriteCompleted(sentMs - flushedMs)
    this.#onResponseWritten(bytes)
  }

  #onResponseWritten(bytes: number): void {
    this.#lastWriteBytes = this.#isSlow ? 0 : bytes
    this.#isSlow = false
  }

  #onWriteCompleted(tookMs: number): void {
    const { socket, budget, clock } = this.#options
    this.#lastWriteMs = clock.latestMs
    if (tookMs > SLOW_WRITE_MS) {
      this.#isSlow = true
      this.#fastReadBytes = 0
    }
    if (socket.writableLength > 0) budget.markBlocked(this, this.#lastWriteMs)
    else budget.markUnblocked(this)
  }

  #beginStream(response: PendingResponse, flushedMs: number): void {
    const { socket, scheduler, clock } = this.#options
    this.#chunkWriter = new ChunkWriter({
      socket,
      scheduler,
      clock,
      parts: response.parts ?? [],
      onChunkWritten: tookMs => this.#onWriteCompleted(tookMs),
      onEnd: error => this.#endStream(response, flushedMs, error),
      onFailure: error => {
        if (error instanceof AssertionError) throw error
        // The frame length is already sent, so the response cannot be shortened.
        this.owner.close('write', `the records of a response cannot be read: ${(error as Error).message}`)
      }
    })
    this.#chunkWriter.resume()
  }

  #endStream(response: PendingResponse, flushedMs: number, error: Error | null): void {
    this.#chunkWriter = null
    this.#responses.shift()
    response.release()
    if (error !== null) this.owner.close('reset', error.message)
    if (this.#isClosed) return
    const { clock, bytesOut } = this.#options
    this.#readyBytes -= response.bytes
    this.#chargeMemory(-response.heldBytes)
    this.#onResponseWritten(response.bytes)
    bytesOut(response.bytes)
    response.onSent?.sent(flushedMs, clock.latestMs)
    this.flush()
    this.owner.onDrained()
  }
}

function isLastUser(part: MessagePart): boolean {
  return !Buffer.isBuffer(part) && part.isLastUser
}
