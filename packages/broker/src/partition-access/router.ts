// Sends requests to the broker that leads a partition or coordinates a key, and retries them across a failover.

import type { Clock } from '@streambus/base'
import { backoffMs, sleep, waitAtMost } from '@streambus/base/scheduling'
import type { ErrorName } from '@streambus/protocol'
import { asOutcome, DataAccessError, type Outcome, unwrap } from './partition-access.ts'

const BACKOFF_MS_MIN = 25
const BACKOFF_MS_MAX = 400
/** The maximum number of keys in one request. */
const KEYS_MAX = 500

/** KAFKA_STORAGE_ERROR is not retried, because a full disk or a corrupt batch lasts longer than any timeout. */
const RETRIABLE_ERRORS: ReadonlySet<ErrorName> = new Set([
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'NOT_LEADER_OR_FOLLOWER',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'OFFSET_NOT_AVAILABLE',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'CONCURRENT_TRANSACTIONS'
])

export interface Route<Key> {
  /** The broker id according to the current metadata. LEADER_NOT_AVAILABLE is retried for `leaderlessMs`. */
  readonly locate: (key: Key) => Outcome<number>
  readonly timeoutMs: number
  /**
   * How long to retry while the partition has no leader. Default: 0, because an ordinary failover has no leaderless
   * period, so such a partition is probably offline.
   */
  readonly leaderlessMs?: number
  /** Whether a request that may already have taken effect can be retried. Default: true. */
  readonly isIdempotent?: boolean
  /** The limit of concurrent requests to a broker. Default: unlimited. */
  readonly limitOf?: (brokerId: number) => InFlightLimit | null
}

type SendToBroker<Key, T> = (brokerId: number, keys: readonly Key[]) => Promise<readonly Outcome<T>[]>

export class Router {
  readonly #clock: Clock
  readonly #isClosed: () => boolean

  constructor(clock: Clock, isClosed: () => boolean) {
    this.#clock = clock
    this.#isClosed = isClosed
  }

  /** Routes and retries a single request. Rejects with DataAccessError. */
  async one<T>(route: Route<null>, send: (brokerId: number) => Promise<T>): Promise<T> {
    const [outcome] = await this.each([null], route, async brokerId => [await send(brokerId)])
    return unwrap(outcome)
  }

  /** Sends the keys of each broker together. Resolves within `timeoutMs`, with one outcome for each key, in order. */
  async each<Key, T>(keys: readonly Key[], route: Route<Key>, send: SendToBroker<Key, T>): Promise<Outcome<T>[]> {
    const { timeoutMs, leaderlessMs = 0, isIdempotent = true } = route
    const clock = this.#clock
    const startedMs = clock.monotonicMs()
    const outcomes = new Map<Key, Outcome<T>>()
    const uncertainKeys = new Set<Key>()
    let pendingKeys = [...new Set(keys)]
    for (let attempt = 0; ; attempt++) {
      await this.#sendToBrokers(pendingKeys, { route, send, deadlineMs: startedMs + timeoutMs }, (key, outcome) => {
        if (outcome instanceof DataAccessError && outcome.isUncertain) uncertainKeys.add(key)
        outcomes.set(key, outcome)
      })
      const delayMs = backoffMs(attempt, BACKOFF_MS_MAX, BACKOFF_MS_MIN)
      const retryAtMs = clock.monotonicMs() + delayMs - startedMs
      pendingKeys = pendingKeys.filter(key => {
        const outcome = outcomes.get(key)
        if (!(outcome instanceof DataAccessError) || (!isIdempotent && uncertainKeys.has(key))) return false
        return outcome.errorName === 'LEADER_NOT_AVAILABLE'
          ? retryAtMs < leaderlessMs
          : RETRIABLE_ERRORS.has(outcome.errorName)
      })
      // The last attempt needs time for a response, or its timeout would replace the real error.
      if (pendingKeys.length === 0 || retryAtMs + BACKOFF_MS_MAX >= timeoutMs || this.#isClosed()) break
      await sleep(clock, delayMs)
    }
    return keys.map(key => {
      const outcome = outcomes.get(key) as Outcome<T>
      if (!(outcome instanceof DataAccessError) || !uncertainKeys.has(key)) return outcome
      return new DataAccessError(outcome.errorName, outcome.message, true)
    })
  }

  async #sendToBrokers<Key, T>(
    keys: readonly Key[],
    call: { readonly route: Route<Key>; readonly send: SendToBroker<Key, T>; readonly deadlineMs: number },
    settle: (key: Key, outcome: Outcome<T>) => void
  ): Promise<void> {
    const { route, send, deadlineMs } = call
    const requests: Promise<void>[] = []
    for (const [target, brokerKeys] of Map.groupBy(keys, key =>
      this.#isClosed() ? NOT_RUNNING_ERROR : route.locate(key)
    )) {
      if (target instanceof DataAccessError) {
        for (const key of brokerKeys) settle(key, target)
        continue
      }
      for (let start = 0; start < brokerKeys.length; start += KEYS_MAX) {
        const chunk = brokerKeys.slice(start, start + KEYS_MAX)
        const response = this.#attempt(target, deadlineMs, route.limitOf?.(target) ?? null, () => send(target, chunk))
        const settleAll = (results: Outcome<readonly Outcome<T>[]>): void => {
          for (const [index, key] of chunk.entries())
            settle(key, results instanceof DataAccessError ? results : (results[index] as Outcome<T>))
        }
        requests.push(response.then(settleAll))
      }
    }
    await Promise.all(requests)
  }

  #attempt<T>(
    brokerId: number,
    deadlineMs: number,
    limit: InFlightLimit | null,
    send: () => Promise<T>
  ): Promise<Outcome<T>> {
    let isSent = false
    let timeoutError: DataAccessError | null = null
    const run = async (): Promise<Outcome<T>> => {
      if (timeoutError !== null) return timeoutError
      isSent = true
      return send()
    }
    const timeoutMs = Math.max(0, deadlineMs - this.#clock.monotonicMs())
    return waitAtMost(this.#clock, timeoutMs, (limit === null ? run() : limit.run(run)).catch(asOutcome), () => {
      timeoutError = new DataAccessError('REQUEST_TIMED_OUT', `broker ${brokerId} has not responded in time`, isSent)
      return timeoutError
    })
  }
}

const NOT_RUNNING_ERROR = new DataAccessError('BROKER_NOT_AVAILABLE', 'this broker is starting or shutting down')

/** Limits concurrent requests; the others wait in arrival order. */
export class InFlightLimit {
  readonly #waiters: (() => void)[] = []
  #freePermits: number

  constructor(count: number) {
    this.#freePermits = count
  }

  async run<T>(request: () => Promise<T>): Promise<T> {
    if (this.#freePermits > 0) this.#freePermits--
    else await new Promise<void>(resolve => void this.#waiters.push(resolve))
    try {
      return await request()
    } finally {
      const nextWaiter = this.#waiters.shift()
      if (nextWaiter === undefined) this.#freePermits++
      else nextWaiter()
    }
  }
}
