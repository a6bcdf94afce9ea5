// What a page and a stream share: waiting for records, and the checks that continue while a reader is connected.
import type { GatewayHost } from '../host.ts'
import { HttpError } from '../http-error.ts'
import { forbidden, type TopicRequest } from '../topic-request.ts'
import type { Accept, Cursor } from './cursor.ts'

/** How often a reader that waits for memory looks for a client to disconnect. */
const MEMORY_RETRY_MS = 500
/** After this wait, a page ends, and a stream sends its keep-alive comment before it queues again. */
const MEMORY_WAIT_MS_MAX = 15_000

export class Reader {
  readonly host: GatewayHost
  readonly request: TopicRequest
  readonly cursor: Cursor
  /** The reader must respond now, so that its client reconnects. */
  isReleased = false
  /** Called on each change, tick or disconnect. */
  onWake: (() => void) | null = null
  #isTickDue = false
  #throttledUntilMs = 0

  constructor(host: GatewayHost, request: TopicRequest, cursor: Cursor) {
    this.host = host
    this.request = request
    this.cursor = cursor
    // A pipelined request's response has no socket yet, and so would report no close.
    request.responder.request.socket.on('close', this.wake)
  }

  get isDone(): boolean {
    return this.isReleased || this.request.responder.isClosed
  }

  readonly wake = (): void => this.request.responder.output.schedule(this.#onTurn)
  readonly #onTurn = (): void => this.onWake?.()

  /** Whether `take` has records without a wait. */
  get canTakeNow(): boolean {
    return this.cursor.isCached && !this.request.responder.output.isContended
  }

  /** Called every second. */
  tick(): void {
    this.#isTickDue = true
    this.wake()
  }

  /** Resolves at the next wake, and at the latest after `timeoutMs`. */
  wait(timeoutMs: number): Promise<void> {
    const { onWake } = this
    return new Promise(resolve => {
      const timer = this.host.clock.after(timeoutMs, this.wake)
      this.onWake = () => {
        this.onWake = onWake
        timer.cancel()
        resolve()
      }
    })
  }

  /** Call before records are sent. Throws HttpError if the reader may no longer have them. */
  checkAccess(): void {
    const { call, identity, topic } = this.request
    if (identity.expiresMs !== null && this.host.clock.wallMs() >= identity.expiresMs)
      throw new HttpError('unauthorized', 'the token, certificate or signed URL has expired')
    if (this.host.canStillLogIn?.(identity) === false)
      throw new HttpError('unauthorized', 'the user has been deleted, or its password has changed')
    if (!call.isStillAllowed()) throw forbidden('READ', topic.name)
  }

  /** Runs the periodic checks if a tick is due, and returns whether it was. Throws HttpError. */
  checkIfDue(): boolean {
    if (!this.#isTickDue) return false
    this.#isTickDue = false
    this.checkAccess()
    this.cursor.refresh(this.host.topic(this.request.topic.name))
    const { outage } = this.cursor
    if (outage !== null) throw outage
    return true
  }

  /** The fields that tell a client whether it has everything. */
  status(): { readonly up_to_date: boolean; readonly unavailable_partitions: readonly number[] } {
    const { isDue, unavailablePartitions } = this.cursor
    const isUpToDate = !isDue && unavailablePartitions.length === 0 && !this.host.isIsolated()
    return { up_to_date: isUpToDate, unavailable_partitions: unavailablePartitions }
  }

  /** How long the client's quota still makes it wait. */
  get throttleMs(): number {
    return this.#throttledUntilMs === 0 ? 0 : this.#throttledUntilMs - this.host.clock.monotonicMs()
  }

  /** Like `Cursor.take`, but may first wait for memory, and takes nothing if that lasts too long. */
  take(accept: Accept): Promise<void> | null {
    return this.request.responder.output.isContended ? this.#takeInTurn(accept) : this.#takeNow(accept)
  }

  async #takeInTurn(accept: Accept): Promise<void> {
    const { output } = this.request.responder
    const { memory, waiters, clock } = output
    const deadlineMs = clock.monotonicMs() + MEMORY_WAIT_MS_MAX
    waiters.add(this.wake)
    try {
      while (!this.isDone && clock.monotonicMs() < deadlineMs) {
        memory.evictBlocked(clock.monotonicMs())
        const [first] = waiters
        if (first === this.wake && !memory.isExceeded) return this.#takeNow(accept) ?? undefined
        await this.wait(MEMORY_RETRY_MS)
      }
    } finally {
      waiters.delete(this.wake)
      output.wakeWaiters()
    }
  }

  /** A search for a key costs the quota what a Kafka consumer would have fetched. */
  #takeNow(accept: Accept): Promise<void> | null {
    const reading = this.cursor.take(accept)
    if (reading !== null) return reading.then(() => this.#chargeScan())
    this.#chargeScan()
    return null
  }

  #chargeScan(): void {
    const { cursor } = this
    if (cursor.scannedBytes > 0) this.#charge(cursor.scannedBytes)
    cursor.scannedBytes = 0
  }

  /** Counts records as sent. */
  sent(recordCount: number, bytes: number): void {
    this.request.call.sent(bytes)
    this.host.reporter.transferred('out', recordCount)
    this.#charge(bytes)
  }

  #charge(bytes: number): void {
    const throttleMs = this.request.call.charge(bytes, 0)
    this.#throttledUntilMs = throttleMs === 0 ? 0 : this.host.clock.monotonicMs() + throttleMs
  }

  close(): void {
    this.request.responder.request.socket.off('close', this.wake)
    this.cursor.close()
  }
}
