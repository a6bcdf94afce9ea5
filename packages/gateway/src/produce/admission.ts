// Decides which request bodies get memory. Overload rejects a large body before it is read, not after it is parsed.
import type { Clock } from '@streambus/base'
import type { MemoryBudget } from '@streambus/base/budget'
import { afterTurn } from '@streambus/base/scheduling'
import { HttpError } from '../http-error.ts'
import { UPLOAD_MS_MAX } from '../limits.ts'

/** Large bodies are admitted below this share of the request memory, so that small ones still fit. */
const LARGE_BODIES_SHARE = 0.5
/** The rest is left to Kafka clients and the admin port. */
const GATEWAY_SHARE = 0.75
const UPLOAD_GRACE_MS = 1000

/** A large body that has not arrived yet. */
export interface Upload {
  /** From 0 to 1. A body of unknown length is assumed to have the maximum. */
  readonly progress: number
  abort(error: HttpError): void
}

export class Admission {
  readonly budget: MemoryBudget
  readonly #clock: Clock
  readonly #uploads = new Map<Reservation, { readonly upload: Upload; readonly startedMs: number }>()
  #lastTurn: Promise<void> = Promise.resolve()

  constructor(budget: MemoryBudget, clock: Clock) {
    this.budget = budget
    this.#clock = clock
  }

  /** Whether the budget is used below this share. A Kafka connection that waits for memory has priority. */
  isBelow(share: number, addedBytes = 0): boolean {
    const { usedBytes, bytesMax, isContended } = this.budget
    return !isContended && usedBytes + addedBytes <= bytesMax * share
  }

  /** Reserves memory for a large body before it is read. Throws HttpError. */
  admit(reservation: Reservation, bytes: number): void {
    if (!this.isBelow(LARGE_BODIES_SHARE)) this.abortSlowUploads(reservation)
    if (!this.isBelow(LARGE_BODIES_SHARE) || !reservation.tryResize(bytes)) throw overloaded()
  }

  /** From now on, the upload must keep up the pace at which it ends in time. */
  watch(reservation: Reservation, upload: Upload): void {
    if (!this.#uploads.has(reservation))
      this.#uploads.set(reservation, { upload, startedMs: this.#clock.monotonicMs() })
  }

  uploadEnded(reservation: Reservation): void {
    this.#uploads.delete(reservation)
  }

  /** Aborts the uploads that would time out at their pace, or a client could hold memory by announcing a body. */
  abortSlowUploads(claimant: Reservation): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [reservation, { upload, startedMs }] of this.#uploads) {
      if (reservation === claimant || upload.progress >= (nowMs - startedMs - UPLOAD_GRACE_MS) / UPLOAD_MS_MAX) continue
      reservation.resize(0)
      upload.abort(
        new HttpError('too_many_requests', 'the body arrives too slowly, and other requests need its memory')
      )
    }
  }

  /**
   * Waits for the turn to decompress and parse a body, and resolves with the function that ends it. Bodies take turns,
   * because the memory that one needs is known only afterwards.
   */
  takeTurn(): Promise<() => void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const previousTurn = this.#lastTurn
    this.#lastTurn = promise
    return previousTurn.then(() => () => afterTurn(this.#clock, resolve))
  }
}

/** The memory of one request. */
export class Reservation {
  readonly admission: Admission
  #bytes = 0
  #endTurn: (() => void) | null = null

  constructor(admission: Admission) {
    this.admission = admission
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Returns false if the size does not fit, even without the uploads that are too slow. */
  tryResize(bytes: number): boolean {
    if (!this.#fits(bytes)) this.admission.abortSlowUploads(this)
    if (!this.#fits(bytes)) return false
    this.resize(bytes)
    return true
  }

  /** A request that is alone in memory always fits. Otherwise a body above a small budget could never be accepted. */
  #fits(bytes: number): boolean {
    const { admission } = this
    if (bytes <= this.#bytes || admission.budget.usedBytes === this.#bytes) return true
    return admission.isBelow(GATEWAY_SHARE, bytes - this.#bytes)
  }

  /** Takes the memory even if it does not fit. */
  resize(bytes: number): void {
    const change = bytes - this.#bytes
    this.#bytes = bytes
    if (change > 0) this.admission.budget.take(change)
    else this.admission.budget.release(-change)
  }

  async takeTurn(): Promise<void> {
    this.#endTurn = await this.admission.takeTurn()
  }

  endTurn(): void {
    this.#endTurn?.()
    this.#endTurn = null
  }

  release(): void {
    this.resize(0)
    this.endTurn()
  }
}

export function overloaded(): HttpError {
  return new HttpError('too_many_requests', 'the requests in flight use all the memory that this broker has for them')
}
