// Decides when a simulated member of the consumer protocol sends its heartbeats.
import type { Timer } from '@streambus/base'
import {
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  consumerGroupHeartbeatApi,
  type Input
} from '@streambus/protocol'
import type { Process } from './process.ts'

const BACKOFF_MS = 100

export interface HeartbeatsOptions {
  readonly process: Process
  readonly version: number
  /** The request timeout, after which the client abandons the connection. */
  readonly timeoutMs: number
  /** When to send the next heartbeat: never (`silent`), at once (`urgent`), or after the interval (`regular`). */
  readonly pace: () => 'silent' | 'urgent' | 'regular'
  readonly next: () => Input<ConsumerGroupHeartbeatRequest>
  /** Receives the response, or null if there was none. */
  readonly answered: (answer: ConsumerGroupHeartbeatResponse | null) => void
}

/** Sends one heartbeat at a time, and retries a failed heartbeat after a short backoff. */
export class Heartbeats {
  readonly #options: HeartbeatsOptions
  #sentMs = 0
  #dueMs = 0
  /** The number of the heartbeat in flight, or 0 if there is none. Responses to earlier heartbeats are ignored. */
  #inFlight = 0
  #count = 0
  #timer: Timer | null = null

  constructor(options: HeartbeatsOptions) {
    this.#options = options
  }

  /** Sends or schedules the next heartbeat. Call whenever `pace` may have changed. */
  send(): void {
    const { process, pace } = this.#options
    if (pace() === 'silent' || this.#inFlight !== 0) return
    this.#timer?.cancel()
    const waitMs = pace() === 'urgent' ? 0 : this.#dueMs - process.nowMs
    if (waitMs <= 0) return this.#sendNow()
    this.#timer = process.later(waitMs, () => this.send())
  }

  /** Ignores the response to the heartbeat in flight. */
  forget(): void {
    this.#inFlight = 0
  }

  /** Sends the leave heartbeat without waiting for its response. */
  sayGoodbye(body: Input<ConsumerGroupHeartbeatRequest>): void {
    const { process, version, timeoutMs } = this.#options
    process.tell({ api: consumerGroupHeartbeatApi, version, body, timeoutMs, isOnOneConnection: true })
  }

  #sendNow(): void {
    const { process, version, timeoutMs, next, answered } = this.#options
    const number = ++this.#count
    this.#inFlight = number
    this.#sentMs = process.nowMs
    const done = (response: ConsumerGroupHeartbeatResponse | null): void => {
      if (number !== this.#inFlight) return
      this.#inFlight = 0
      const isSuccess = response !== null && response.errorCode === 0
      this.#dueMs = isSuccess ? this.#sentMs + response.heartbeatIntervalMs : process.nowMs + BACKOFF_MS
      answered(response)
      this.send()
    }
    process.ask({ api: consumerGroupHeartbeatApi, version, body: next(), timeoutMs, isOnOneConnection: true, done })
  }
}
