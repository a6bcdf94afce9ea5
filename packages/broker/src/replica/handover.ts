// Keeps a leader from acknowledging unreplicated records while the controller is about to replace it.
import type { Clock, Timer } from '@streambus/base'

/** How long acks=1 batches wait unappended for the election. A retry at the next leader then duplicates nothing. */
const HOLD_MS_MAX = 1_000
/** For this long after the controller's last request, the leader expects the election, or may not know of it yet. */
const PENDING_MS_MAX = 10_000

/** The handover of one leadership. It expires by itself, because the controller may fail or decide otherwise. */
export class Handover {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>
  readonly #holdUntilMs: number
  #pendingUntilMs = 0
  #hold: { readonly released: PromiseWithResolvers<void>; readonly timer: Timer } | null = null
  #isReleased = false

  constructor(clock: Pick<Clock, 'monotonicMs' | 'after'>) {
    this.#clock = clock
    this.#holdUntilMs = clock.monotonicMs() + HOLD_MS_MAX
    this.renew()
  }

  get isExpired(): boolean {
    return this.#clock.monotonicMs() >= this.#pendingUntilMs
  }

  /** The controller has repeated its request. The hold is not extended, so that retries cannot block producers. */
  renew(): void {
    this.#pendingUntilMs = this.#clock.monotonicMs() + PENDING_MS_MAX
  }

  /** Resolves when a new acks=1 batch may look up its leader again. Null if batches are no longer held. */
  untilReleased(): Promise<void> | null {
    const remainingMs = this.#holdUntilMs - this.#clock.monotonicMs()
    if (this.#isReleased || remainingMs <= 0) return null
    this.#hold ??= { released: Promise.withResolvers(), timer: this.#clock.after(remainingMs, () => this.release()) }
    return this.#hold.released.promise
  }

  /** Ends the hold. */
  release(): void {
    this.#isReleased = true
    this.#hold?.timer.cancel()
    this.#hold?.released.resolve()
  }
}
