// Sends requests to the broker that leads a partition or coordinates a key, and retries them across a failover.

import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import type { ErrorName } from '@streambus/protocol'
import { asOutcome, DataAccessError, type Outcome, unwrap } from './partition-access.ts'

const BACKOFF_MS_MIN = 25
const BACKOFF_MS_MAX = 400
/** The maximum number of keys in one request. */
const KEYS_MAX = 500

/** KAFKA_STORAGE_ERROR is final: a full disk or a corrupt batch outlasts any request. */
const RETRIABLE: ReadonlySet<ErrorName> = new Set([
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
  /** Default: 0. An ordinary failover has no leaderless period, so a leaderless partition is probably offline. */
  readonly leaderlessMs?: number
  /** False: an attempt that may have taken effect is not repeated. Default: true. */
  readonly isIdempotent?: boolean
  /** The limit of concurrent requests to a broker. Default: unlimited. */
  readonly limitOf?: (brokerId: number) => InFlightLimit | null
}

type Send<Key, T> = (brokerId: number, keys: readonly Key[]) => Promise<readonly Outcome<T>[]>

export class Router {
  readonly #clock: Clock
  readonly #isClosed: () => boolean

  constructor(clock: Clock, isClosed: () => boolean) {
    this.#clock = clock
    this.#isClosed = isClosed
  }

  /** Rejects with DataAccessError. */
  async one<T>(route: Route<null>, send: (brokerId: number) => Promise<T>): Promise<T> {
    const [outcome] = await this.each([null], route, async brokerId => [await send(brokerId)])
    return unwrap(outcome)
  }

  /** Sends the keys of each broker together. Resolves within `timeoutMs`, with one outcome for each key, in order. */
  async each<Key, T>(keys: readonly Key[], route: Route<Key>, send: Send<Key, T>): Promise<Outcome<T>[]> {
    const { timeoutMs, leaderlessMs = 0, isIdempotent = true } = route
    const clock = this.#clock
    const startedMs = clock.monotonicMs()
    const outcomes = new Map<Key, Outcome<T>>()
    const uncertain = new Set<Key>()
    let pending = [...new Set(keys)]
    for (let backoffMs = BACKOFF_MS_MIN; ; backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX)) {
      await this.#round(pending, { route, send, deadlineMs: startedMs + timeoutMs }, (key, outcome) => {
        if (outcome instanceof DataAccessError && outcome.isUncertain) uncertain.add(key)
        outcomes.set(key, outcome)
      })
      const nextMs = clock.monotonicMs() + backoffMs - startedMs
      pending = pending.filter(key => {
        const outcome = outcomes.get(key)
        if (!(outcome instanceof DataAccessError) || (!isIdempotent && uncertain.has(key))) return false
        return outcome.errorName === 'LEADER_NOT_AVAILABLE' ? nextMs < leaderlessMs : RETRIABLE.has(outcome.errorName)
      })
      // The last attempt needs time for a response, or its timeout would replace the real error.
      if (pending.length === 0 || nextMs + BACKOFF_MS_MAX >= timeoutMs || this.#isClosed()) break
      await sleep(clock, backoffMs)
    }
    return keys.map(key => {
      const outcome = outcomes.get(key) as Outcome<T>
      if (!(outcome instanceof DataAccessError) || !uncertain.has(key)) return outcome
      return new DataAccessError(outcome.errorName, outcome.message, true)
    })
  }

  async #round<Key, T>(
    keys: readonly Key[],
    call: { readonly route: Route<Key>; readonly send: Send<Key, T>; readonly deadlineMs: number },
    settle: (key: Key, outcome: Outcome<T>) => void
  ): Promise<void> {
    const { route, send, deadlineMs } = call
    const requests: Promise<void>[] = []
    for (const [target, group] of Map.groupBy(keys, key => (this.#isClosed() ? STOPPING : route.locate(key)))) {
      if (target instanceof DataAccessError) {
        for (const key of group) settle(key, target)
        continue
      }
      for (let at = 0; at < group.length; at += KEYS_MAX) {
        const part = group.slice(at, at + KEYS_MAX)
        const response = this.#attempt(target, deadlineMs, route.limitOf?.(target) ?? null, () => send(target, part))
        const settleAll = (results: Outcome<readonly Outcome<T>[]>): void => {
          for (const [index, key] of part.entries())
            settle(key, results instanceof DataAccessError ? results : (results[index] as Outcome<T>))
        }
        requests.push(response.then(settleAll))
      }
    }
    await Promise.all(requests)
  }

  async #attempt<T>(
    brokerId: number,
    deadlineMs: number,
    limit: InFlightLimit | null,
    send: () => Promise<T>
  ): Promise<Outcome<T>> {
    const expired = Promise.withResolvers<DataAccessError>()
    let state: 'queued' | 'sent' | 'expired' = 'queued'
    const timer = this.#clock.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => {
      const message = `broker ${brokerId} has not responded in time`
      expired.resolve(new DataAccessError('REQUEST_TIMED_OUT', message, state === 'sent'))
      state = 'expired'
    })
    const run = async (): Promise<Outcome<T>> => {
      if (state === 'expired') return expired.promise
      state = 'sent'
      return send()
    }
    try {
      return await Promise.race([(limit === null ? run() : limit.run(run)).catch(asOutcome), expired.promise])
    } finally {
      timer.cancel()
    }
  }
}

const STOPPING = new DataAccessError('BROKER_NOT_AVAILABLE', 'this broker is starting or shutting down')

/** Limits concurrent requests; the others wait in arrival order. */
export class InFlightLimit {
  readonly #waiting: (() => void)[] = []
  #free: number

  constructor(count: number) {
    this.#free = count
  }

  async run<T>(request: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--
    else await new Promise<void>(resolve => void this.#waiting.push(resolve))
    try {
      return await request()
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#free++
      else next()
    }
  }
}
