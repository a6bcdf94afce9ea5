// The connection between two brokers that carries pushed batches and acknowledgements in both directions.
import { type BufferPool, type Clock, mark, type ReadInto, type Timer } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'
import { FrameError } from '@streambus/protocol'
import type { Socket } from '@streambus/raft/network'
import { FetchResponseReader } from './fetch-response-reader.ts'
import {
  decodeMessage,
  encodedBytes,
  encodeMessage,
  MESSAGE_BYTES_MAX,
  type PushMessage,
  type RecordsMessage,
  type SubscribeMessage
} from './push-messages.ts'

/** How long a new high watermark may wait for other traffic, to avoid an extra message for every batch. */
export const HIGH_WATERMARK_DELAY_MS = 10
/** With this many unsent bytes, the connection takes no more records. */
const BACKLOG_BYTES_MAX = 1024 * 1024
/** Silence is counted in ticks, so that a pause of this process counts only once. */
const SILENT_TICKS_MAX = 4

export interface PushConnectionOptions {
  readonly clock: Clock
  readonly pool: BufferPool
  /** Makes a connected socket read into the caller's buffers, and returns the socket to use from then on. */
  readonly readInto: (socket: Socket, into: ReadInto) => Socket
  /** Returns false to reject the subscription. */
  readonly onSubscribe: (connection: PushConnection, message: SubscribeMessage) => boolean
}

/** Sends all messages of an event loop turn in one write. When it closes, all its streams end. */
export class PushConnection {
  readonly peerId: number
  /** The streams of partitions that this broker leads, and of those that it follows, by stream id. */
  readonly outbound = new Map<number, { acknowledge(offset: number): void; end(): void }>()
  readonly inbound = new Map<number, { receive(message: RecordsMessage): void; end(): void }>()
  readonly #options: PushConnectionOptions
  readonly #socket: Socket
  #output: Buffer | null = null
  #outputBytes = 0
  #isFlushScheduled = false
  #isWriting = false
  #flushTimer: Timer | null = null
  /** When the output must be sent at the latest, or Infinity if no delayed message is waiting. */
  #flushDueMs = Number.POSITIVE_INFINITY
  #lastStreamId = 0
  #bytesRead = 0
  #silentTicks = 0
  #state: 'opening' | 'open' | 'closed' = 'opening'

  constructor(peerId: number, socket: Socket, options: PushConnectionOptions) {
    this.peerId = peerId
    this.#options = options
    const reader = new FetchResponseReader(options.pool, MESSAGE_BYTES_MAX)
    reader.listen(
      body => this.#receive(decodeMessage(body)),
      error => {
        if (!(error instanceof FrameError)) throw error
        this.close()
      }
    )
    this.#socket = options.readInto(socket, reader)
    for (const event of ['error', 'end', 'close']) this.#socket.on(event, () => this.close())
    this.#socket.once('close', () => reader.close())
  }

  /** The connection is open once the peer has sent a message. */
  get state(): 'opening' | 'open' | 'closed' {
    return this.#state
  }

  get isBackpressured(): boolean {
    return this.#outputBytes + this.#socket.writableLength >= BACKLOG_BYTES_MAX
  }

  nextStreamId(): number {
    return ++this.#lastStreamId
  }

  /** Copies the message, and sends it at the end of this event loop turn. */
  send(message: PushMessage): void {
    if (this.#state === 'closed') return
    this.#encode(message)
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    afterTurn(this.#options.clock, this.#flush)
  }

  /** Sends the message with the next write, at the latest after HIGH_WATERMARK_DELAY_MS. */
  sendLater(message: PushMessage): void {
    if (this.#state === 'closed') return
    this.#encode(message)
    if (this.#isFlushScheduled || this.#flushDueMs < Number.POSITIVE_INFINITY) return
    const { clock } = this.#options
    this.#flushDueMs = clock.monotonicMs() + HIGH_WATERMARK_DELAY_MS
    this.#flushTimer ??= clock.after(HIGH_WATERMARK_DELAY_MS, this.#flushIfDue)
  }

  /** The broker that has dialed calls this first: earlier bytes from its peer would be taken for the handshake's. */
  sendKeepalive(): void {
    this.send({ kind: 'keepalive', streamId: 0 })
  }

  /** Called a few times a second. Closes a silent connection, so that the followers fetch again. */
  tick(): void {
    const { bytesRead } = this.#socket
    this.#silentTicks = bytesRead === this.#bytesRead ? this.#silentTicks + 1 : 0
    this.#bytesRead = bytesRead
    if (this.#silentTicks >= SILENT_TICKS_MAX) {
      mark('a push connection times out')
      this.close()
    } else if (this.#state === 'open') this.sendKeepalive()
  }

  close(): void {
    this.#state = 'closed'
    this.#socket.destroy()
    this.#flushTimer?.cancel()
    if (this.#output !== null) this.#options.pool.give(this.#output)
    this.#output = null
    for (const stream of [...this.outbound.values(), ...this.inbound.values()]) stream.end()
  }

  /** A message for a stream that has ended is ignored. */
  #receive(message: PushMessage | null): void {
    if (message === null || this.#state === 'closed') return this.close()
    if (this.#state === 'opening') {
      this.#state = 'open'
      this.sendKeepalive()
    }
    const { kind, streamId } = message
    if (kind === 'records') this.inbound.get(streamId)?.receive(message)
    else if (kind === 'ack') this.outbound.get(streamId)?.acknowledge(message.offset)
    else if (kind === 'end') this.inbound.get(streamId)?.end()
    else if (kind === 'subscribe' && !this.#options.onSubscribe(this, message)) this.send({ kind: 'end', streamId })
  }

  #encode(message: PushMessage): void {
    const { pool } = this.#options
    const neededBytes = this.#outputBytes + encodedBytes(message)
    this.#output ??= pool.take(neededBytes)
    if (neededBytes > this.#output.length) {
      const full = this.#output
      this.#output = pool.take(neededBytes)
      full.copy(this.#output, 0, 0, this.#outputBytes)
      pool.give(full)
    }
    this.#outputBytes = encodeMessage(message, this.#output, this.#outputBytes)
  }

  /** One write is in flight at a time, so that a blocked socket holds two buffers and not one per turn. */
  readonly #flush = (): void => {
    const output = this.#output
    this.#isFlushScheduled = output !== null && this.#isWriting
    if (output === null || this.#isFlushScheduled) return
    const bytes = output.subarray(0, this.#outputBytes)
    this.#output = null
    this.#outputBytes = 0
    this.#flushDueMs = Number.POSITIVE_INFINITY
    this.#isWriting = true
    this.#socket.write(bytes, () => {
      this.#isWriting = false
      this.#options.pool.give(output)
      if (this.#isFlushScheduled) this.#flush()
    })
  }

  readonly #flushIfDue = (): void => {
    const { clock } = this.#options
    const remainingMs = this.#flushDueMs - clock.monotonicMs()
    this.#flushTimer = null
    if (remainingMs < 1) this.#flush()
    else if (Number.isFinite(remainingMs)) this.#flushTimer = clock.after(remainingMs, this.#flushIfDue)
  }
}
