// Detects that this broker is partitioned from the metadata quorum, which may continue without it.
import type { Clock } from '@streambus/base'
import type { PauseDetector } from '@streambus/base/scheduling'

/** The time that the other brokers need to detect the failure and elect new leaders. */
const FAILOVER_MS = 300

export interface QuorumLossOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly pauses: Pick<PauseDetector, 'sinceMs'>
  /** The value of broker.session.timeout.ms. */
  readonly sessionTimeoutMs: () => number
  /** The monotonic time of the last contact with the active controller (which may be this broker), or null. */
  readonly lastContactMs: () => number | null
  /** Whether another member may still be running. False if all their processes are known to have exited. */
  readonly mayHaveOthers: () => boolean
  /** Called when this broker's clients should reconnect to other brokers. */
  readonly onQuorumLost: () => void
}

export class QuorumLossDetector {
  readonly #options: QuorumLossOptions
  #lastContactMs: number
  /** The time without contact until the next `onQuorumLost`. It repeats with backoff, as clients may reconnect. */
  #reportThresholdMs = 0
  #isLost = false

  constructor(options: QuorumLossOptions) {
    this.#options = options
    this.#lastContactMs = options.clock.monotonicMs()
  }

  /** True from the first `onQuorumLost` call until there is contact with a controller again. */
  get isLost(): boolean {
    return this.#isLost
  }

  /** Called on each membership tick. */
  tick(): void {
    const { clock, pauses, sessionTimeoutMs, lastContactMs, mayHaveOthers, onQuorumLost } = this.#options
    const nowMs = clock.monotonicMs()
    this.#lastContactMs = Math.max(this.#lastContactMs, lastContactMs() ?? 0, pauses.sinceMs)
    const sinceContactMs = nowMs - this.#lastContactMs
    if (sinceContactMs <= sessionTimeoutMs() || !mayHaveOthers()) {
      this.#reportThresholdMs = sessionTimeoutMs()
      this.#isLost = false
      return
    }
    // Clients are disconnected only after the other brokers have had time to fail over.
    if (sinceContactMs < this.#reportThresholdMs + FAILOVER_MS) return
    this.#reportThresholdMs = sinceContactMs * 2
    this.#isLost = true
    onQuorumLost()
  }
}
