// Tracks in-flight requests, and drops responses that arrive after their timeout.
import type { Timer } from '@streambus/base'
import type { AnyApi } from '@streambus/protocol'

export interface PendingRequest {
  readonly api: AnyApi
  readonly version: number
  readonly resolve: (body: unknown) => void
  readonly reject: (error: Error) => void
  timer: Timer | null
}

const CORRELATION_ID_MAX = 0x7fffffff

/** The in-flight requests. A timed-out request keeps its entry, so that its late response can be dropped. */
export class InFlight {
  readonly #entries = new Map<number, PendingRequest | null>()
  #nextId = 0
  #waitingCount = 0

  /** The number of outstanding responses, including those of timed-out requests. */
  get count(): number {
    return this.#entries.size
  }

  /** Requests whose caller still awaits the response. */
  get waitingCount(): number {
    return this.#waitingCount
  }

  /** Whether the request whose response is due next has timed out. */
  get hasOldestTimedOut(): boolean {
    return this.count > this.#waitingCount && this.#entries.values().next().value === null
  }

  nextCorrelationId(): number {
    const id = this.#nextId
    this.#nextId = id === CORRELATION_ID_MAX ? 0 : id + 1
    return id
  }

  add(correlationId: number, request: PendingRequest): void {
    this.#entries.set(correlationId, request)
    this.#waitingCount++
  }

  /** Removes and returns a request. Returns null if it has timed out, and undefined if the id is unknown. */
  take(correlationId: number): PendingRequest | null | undefined {
    const request = this.#entries.get(correlationId)
    if (request === undefined) return undefined
    this.#entries.delete(correlationId)
    if (request === null) return null
    this.#waitingCount--
    request.timer?.cancel()
    return request
  }

  /** Marks a request as timed out, and returns it. */
  markTimedOut(correlationId: number): PendingRequest | null {
    const request = this.#entries.get(correlationId) ?? null
    if (request === null) return null
    this.#entries.set(correlationId, null)
    this.#waitingCount--
    request.timer?.cancel()
    return request
  }

  /** Rejects and removes all requests. */
  failAll(error: Error): void {
    const entries = [...this.#entries.values()]
    this.#entries.clear()
    this.#waitingCount = 0
    for (const request of entries) {
      request?.timer?.cancel()
      request?.reject(error)
    }
  }
}
