// The latest client requests of one run of a broker.
import { matches } from '../../faults/fault-state.ts'
import type { LoggedRequest, RequestFilter } from '../../faults/types.ts'

export const LOGGED_REQUESTS_MAX = 10_000
/** Bounds the memory when requests name many topics. */
const LOGGED_TOPICS_MAX = 200_000

export interface BrokerRequests {
  readonly entries: readonly LoggedRequest[]
  readonly dropped: number
  /** The log has or had an entry, matching or not. */
  readonly isStarted: boolean
}

export class BrokerRequestLog {
  /** A ring buffer. */
  readonly #entries: (LoggedRequest | undefined)[] = []
  #added = 0
  #dropped = 0
  #topicCount = 0

  get isStarted(): boolean {
    return this.#added > 0
  }

  add(entry: LoggedRequest): void {
    this.#topicCount += entry.topics.length
    while (this.#dropped < this.#added && this.#isFull()) {
      const at = this.#dropped++ % LOGGED_REQUESTS_MAX
      this.#topicCount -= this.#entries[at]?.topics.length ?? 0
      this.#entries[at] = undefined
    }
    this.#entries[this.#added++ % LOGGED_REQUESTS_MAX] = entry
  }

  read(filter: RequestFilter): BrokerRequests {
    const oldest = this.#dropped % LOGGED_REQUESTS_MAX
    const ordered = [...this.#entries.slice(oldest), ...this.#entries.slice(0, oldest)]
    const entries = ordered.flatMap(entry => (entry !== undefined && matches(filter, entry) ? [{ ...entry }] : []))
    return { entries, dropped: this.#dropped, isStarted: this.isStarted }
  }

  #isFull(): boolean {
    return this.#added - this.#dropped >= LOGGED_REQUESTS_MAX || this.#topicCount > LOGGED_TOPICS_MAX
  }
}
