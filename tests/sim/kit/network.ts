// The simulated network: latency, loss, duplication and partitions, for messages, requests and ordered streams.
import type { Random } from './random.ts'
import type { Timeline } from './timeline.ts'

/** How late the duplicate of a request may arrive. */
const LATE_DUPLICATE_MS_MAX = 30_000

/** Probabilities are per message and default to 0. Streams only have latency, because TCP hides the other faults. */
export interface NetworkFaults {
  latencyMs(random: Random): number
  readonly loss?: number
  readonly duplication?: number
  /** The probability that a request's duplicate arrives up to 30 seconds later. */
  readonly lateDuplication?: number
}

export interface NetworkOptions {
  readonly timeline: Timeline
  readonly random: Random
  readonly faults: NetworkFaults
  /** The backoff of a stream whose link is down. It doubles after each attempt. Default: TCP's. */
  readonly retransmitMs?: { readonly first: number; readonly max: number }
}

export interface SimRequest<Response> {
  readonly timeoutMs: number
  /** Runs at the server for each copy that arrives. A null response is a closed connection. */
  readonly serve: (respond: (response: Response | null) => void, isDuplicate: boolean) => void
  /** Called once. With null there was no response, and the server may or may not have executed the request. */
  readonly done: (response: Response | null) => void
  /**
   * `race` (default): a duplicate may overtake the original, and the client takes the first response. `ignored`: the
   * duplicate's response is dropped. `retry`: like `ignored`, but the duplicate never overtakes the original.
   */
  readonly duplicates?: 'race' | 'ignored' | 'retry'
  readonly onLost?: (what: 'request' | 'response') => void
}

export interface StreamOptions<T> {
  /** Combines two items that arrive together, or returns null to keep them apart. */
  readonly merge?: (a: T, b: T) => T | null
  /** While true, the stream delivers nothing, although the machines can reach each other. */
  readonly isStalled?: () => boolean
  /** How long the item occupies the link. Default: 0. */
  readonly transferMs?: (item: T) => number
}

interface InFlight<T> {
  readonly atMs: number
  readonly item: T
}

export class SimNetwork {
  readonly #options: NetworkOptions
  /** The blocked directions of network partitions, as `from>to`. */
  readonly cuts = new Set<string>()
  /** Machines without power, which neither send nor receive. */
  readonly unpowered = new Set<string>()
  faults: NetworkFaults
  #isHealed = false

  constructor(options: NetworkOptions) {
    this.#options = options
    this.faults = options.faults
  }

  reaches(from: string, to: string): boolean {
    return !this.unpowered.has(from) && !this.unpowered.has(to) && !this.cuts.has(`${from}>${to}`)
  }

  cut(from: string, to: string): void {
    this.cuts.add(`${from}>${to}`)
  }

  restore(from: string, to: string): void {
    this.cuts.delete(`${from}>${to}`)
  }

  /** Ends all partitions and switches to `faults`. Duplicates and abandoned retries in flight no longer arrive. */
  heal(faults: NetworkFaults = this.faults): void {
    this.cuts.clear()
    this.faults = faults
    this.#isHealed = true
  }

  /** A one-way message. Messages overtake each other, and a partition drops them. */
  send(from: string, to: string, deliver: () => void): void {
    if (!this.reaches(from, to) || this.#shouldInject('loss')) return
    const arrive = (): void => {
      if (this.reaches(from, to)) deliver()
    }
    this.#afterLatency(arrive)
    if (this.#shouldInject('duplication')) this.#afterLatency(arrive)
  }

  /** A client's request. Requests overtake each other, as on several connections; partitions do not affect them. */
  request<Response>({ timeoutMs, serve, done, duplicates = 'race', onLost }: SimRequest<Response>): void {
    const { timeline, random } = this.#options
    let isDone = false
    const finish = (response: Response | null): void => {
      if (isDone) return
      isDone = true
      timer.cancel()
      done(response)
    }
    const timer = timeline.after(timeoutMs, () => finish(null))
    const respond = (response: Response | null): void => {
      if (this.#shouldInject('loss') && response !== null) onLost?.('response')
      else this.#afterLatency(() => finish(response))
    }
    let originalMs = 0
    if (this.#shouldInject('loss')) onLost?.('request')
    else {
      originalMs = this.#afterLatency(() => {
        if (!(this.#isHealed && isDone && duplicates === 'retry')) serve(respond, false)
      })
    }
    const duplicate = (delayMs: number): void =>
      void timeline.after(delayMs + (duplicates === 'retry' ? originalMs : 0), () => {
        if (!this.#isHealed) serve(duplicates === 'race' ? respond : () => {}, true)
      })
    if (this.#shouldInject('duplication')) duplicate(random.between(1, 500))
    if (this.#shouldInject('lateDuplication')) duplicate(random.between(500, LATE_DUPLICATE_MS_MAX))
  }

  /**
   * One direction of a connection: items arrive in order, and are retransmitted during a partition. Returns the
   * function that writes.
   */
  stream<T>(from: string, to: string, deliver: (item: T) => void, options: StreamOptions<T> = {}): (item: T) => void {
    const { merge, isStalled, transferMs } = options
    const { timeline, random, retransmitMs = { first: 200, max: 60_000 } } = this.#options
    const queue: InFlight<T>[] = []
    let isScheduled = false
    let backoffMs = retransmitMs.first
    const schedule = (delayMs: number): void => {
      isScheduled = true
      timeline.after(delayMs, transmit)
    }
    const transmit = (): void => {
      isScheduled = false
      if (!this.reaches(from, to) || isStalled?.() === true) {
        schedule(backoffMs)
        backoffMs = Math.min(2 * backoffMs, retransmitMs.max)
        return
      }
      backoffMs = retransmitMs.first
      deliver(takeArrived(queue, timeline.nowMs, merge))
      if (queue[0] !== undefined && !isScheduled) schedule(queue[0].atMs - timeline.nowMs)
    }
    return item => {
      const atMs = Math.max(timeline.nowMs + this.faults.latencyMs(random), queue.at(-1)?.atMs ?? 0)
      queue.push({ atMs: atMs + (transferMs?.(item) ?? 0), item })
      if (!isScheduled) schedule((queue[0] as InFlight<T>).atMs - timeline.nowMs)
    }
  }

  /** Consumes a random number even for a disabled fault, so that disabling one fault does not change the others. */
  #shouldInject(fault: 'loss' | 'duplication' | 'lateDuplication'): boolean {
    return this.#options.random.chance(this.faults[fault] ?? 0)
  }

  /** Returns the latency. */
  #afterLatency(run: () => void): number {
    const latencyMs = this.faults.latencyMs(this.#options.random)
    this.#options.timeline.after(latencyMs, run)
    return latencyMs
  }
}

/** A network whose only fault is a latency of 0 to `maxMs`. */
export function uniformLatency(maxMs: number): NetworkFaults {
  return { latencyMs: random => random.between(0, maxMs) }
}

function takeArrived<T>(queue: InFlight<T>[], nowMs: number, merge?: (a: T, b: T) => T | null): T {
  let { item } = queue.shift() as InFlight<T>
  for (let [next] = queue; next !== undefined && next.atMs <= nowMs; [next] = queue) {
    const merged = merge?.(item, next.item) ?? null
    if (merged === null) break
    item = merged
    queue.shift()
  }
  return item
}
