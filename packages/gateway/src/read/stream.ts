// Streams records as Server-Sent Events. Each event's id is the position after it, so a client can resume anywhere.
import { HttpError } from '../http-error.ts'
import { type Sender, SLICE_BYTES_MAX } from '../sender.ts'
import type { ChunkRecord } from './chunk.ts'
import type { Reader } from './reader.ts'

/** Proxies close a connection that is silent for long, by default after 60 s. */
const KEEP_ALIVE_MS = 15_000
const RECONNECT_MS = 1000

export class EventStream {
  readonly #reader: Reader
  readonly #sender: Sender
  #recordCount = 0
  #sentStatus = ''
  #isSentUpToDate = false
  #sentPosition = ''
  #keepAliveMs = 0

  constructor(reader: Reader) {
    this.#reader = reader
    this.#sender = reader.request.responder.sender
  }

  /** Resolves when the client has disconnected. Rejects with HttpError if the broker ends the stream. */
  async run(): Promise<void> {
    const reader = this.#reader
    const { cursor, request, host } = reader
    cursor.follow(reader.wake)
    this.#keepAliveMs = host.clock.monotonicMs() + KEEP_ALIVE_MS
    // The first event has the starting position, or a client that starts at `latest` would have a gap on reconnecting.
    this.#sender.add(`retry: ${RECONNECT_MS}\n`)
    this.#addStatus()
    // An unreadable batch must get an error status when the client reconnects, or it would reconnect for ever.
    await reader.take(this.#accept)
    if (request.responder.isClosed) return
    request.responder.beginStream()
    await this.#flush()
    await new Promise<void>((resolve, reject) => this.#pump(resolve, reject)).finally(() => (reader.onWake = null))
    if (reader.isReleased) throw new HttpError('unavailable', host.unavailableReason() ?? 'reconnect to continue')
  }

  /** Sends records whenever the reader wakes. A cached record needs no promise, which matters with many readers. */
  #pump(onDone: () => void, onError: (error: unknown) => void): void {
    const reader = this.#reader
    const run = (): void => {
      reader.onWake = null
      try {
        const pending = this.#sendWhatIsDue()
        if (pending !== null) pending.then(resume, onError)
        else if (reader.isDone) onDone()
        else if (reader.cursor.isDue) resume()
        else reader.onWake = run
      } catch (error) {
        onError(error)
      }
    }
    const resume = (): void => {
      reader.onWake = run
      reader.wake()
    }
    run()
  }

  /** Writes at most once, so that readers take turns. Returns a promise if it must wait before the next call. */
  #sendWhatIsDue(): Promise<void> | null {
    const reader = this.#reader
    while (!reader.isDone) {
      if (reader.checkIfDue()) this.#onTick()
      if (!reader.cursor.isDue && !this.#isSentUpToDate) this.#addStatus()
      const { throttleMs } = reader
      const canAddMore = throttleMs <= 0 && reader.canTakeNow && this.#sender.hasRoom(SLICE_BYTES_MAX)
      if (!canAddMore && (this.#sender.byteLength > 0 || !reader.cursor.isDue)) return this.#flush()
      if (throttleMs > 0) return reader.wait(throttleMs)
      const reading = reader.take(this.#accept)
      if (reading !== null) return reading.catch((error: unknown) => this.#failAtPosition(error))
    }
    return null
  }

  /** The client must resume at the cause of the error, not before the records of other keys that precede it. */
  async #failAtPosition(error: unknown): Promise<never> {
    this.#addStatus({ isForced: true })
    await this.#flush()
    throw error
  }

  readonly #accept = ({ json }: ChunkRecord): boolean => {
    this.#sentPosition = this.#reader.cursor.position
    // The id is last, because some clients adopt it at once, and would skip an event in which the connection breaks.
    this.#sender.add('data: ')
    this.#sender.add(json)
    this.#sender.add(`\nid: ${this.#sentPosition}\n\n`)
    this.#recordCount++
    return this.#sender.hasRoom(SLICE_BYTES_MAX)
  }

  #onTick(): void {
    const { host, cursor } = this.#reader
    if (!cursor.isAvailable || (host.isIsolated() && !cursor.isDue)) this.#addStatus()
    const nowMs = host.clock.monotonicMs()
    if (nowMs < this.#keepAliveMs) return
    this.#keepAliveMs = nowMs + KEEP_ALIVE_MS
    if (host.isIsolated()) throw new HttpError('unavailable', 'this broker has lost contact with the controller')
    this.#sender.add(':\n\n')
    // The position also advances past records that are not sent. Send it, or the client's would fall behind retention.
    if (cursor.position !== this.#sentPosition) this.#addStatus({ isForced: true })
  }

  /** Adds a status event if the status has changed. Unlike a record, it does not reach `onmessage`. */
  #addStatus({ isForced } = { isForced: false }): void {
    const fields = this.#reader.status()
    const status = JSON.stringify(fields)
    if (status === this.#sentStatus && !isForced) return
    this.#sentStatus = status
    this.#isSentUpToDate = fields.up_to_date
    this.#sentPosition = this.#reader.cursor.position
    this.#sender.add(`id: ${this.#sentPosition}\nevent: status\ndata: ${status}\n\n`)
  }

  #flush(): Promise<void> | null {
    const reader = this.#reader
    const { byteLength } = this.#sender
    if (byteLength === 0) return null
    if (this.#recordCount > 0) {
      reader.checkAccess()
      reader.sent(this.#recordCount, byteLength)
    }
    this.#recordCount = 0
    return this.#sender.flush()
  }
}
