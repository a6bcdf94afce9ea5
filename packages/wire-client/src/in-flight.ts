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

/** A timed-out request keeps its entry, so that its late response is recognised and dropped. */
export class InFlight {
  readonly #entries = new Map<number, PendingRequest | null>()
  #nextId = 0
  #waiting = 0

  /** Includes timed-out requests whose response is outstanding. */
  get count(): number {
    return this.#entries.size
  }

  /** Requests whose caller still awaits the response. */
  get waitingCount(): number {
    return this.#waiting
  }

  /** The request whose response is due next has timed out. */
  get isOldestAbandoned(): boolean {
    return this.count > this.#waiting && this.#entries.values().next().value === null
  }

  nextCorrelationId(): number {
    const id = this.#nextId
    this.#nextId = id === CORRELATION_ID_MAX ? 0 : id + 1
    return id
  }

  add(correlationId: number, pending: PendingRequest): void {
    this.#entries.set(correlationId, pending)
    this.#waiting++
  }

  /** The waiting request, null for an abandoned one, undefined for an id that was never sent. */
  take(correlationId: number): PendingRequest | null | undefined {
    const pending = this.#entries.get(correlationId)
    if (pending === undefined) return undefined
    this.#entries.delete(correlationId)
    if (pending === null) return null
    this.#waiting--
    pending.timer?.cancel()
    return pending
  }

  /** Marks a request as timed out, and returns it. */
  abandon(correlationId: number): PendingRequest | null {
    const pending = this.#entries.get(correlationId) ?? null
    if (pending === null) return null
    this.#entries.set(correlationId, null)
    this.#waiting--
    pending.timer?.cancel()
    return pending
  }

  /** Rejects and removes all requests. */
  failAll(error: Error): void {
    const entries = [...this.#entries.values()]
    this.#entries.clear()
    this.#waiting = 0
    for (const pending of entries) {
      pending?.timer?.cancel()
      pending?.reject(error)
    }
  }
}
