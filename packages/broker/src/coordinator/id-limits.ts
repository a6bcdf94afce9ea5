// Limits the ids that clients create, and that brokers keep for days: producer ids, group ids and transactional ids.
import type { Clock } from '@streambus/base'
import type { ConfigValues } from '../config/schema.ts'
import { DelayedRejection } from '../rpc/coordinator-error.ts'
import { TokenBuckets } from '../security/quota/token-buckets.ts'

/** The default limit allows one id for this many bytes of heap, which is a group with about a hundred offsets. */
const HEAP_BYTES_PER_ID = 16 * 1024

export interface IdLimitsOptions {
  readonly clock: Clock
  readonly settings: () => ConfigValues
  readonly heapBytesMax: number
  /** Reports each rejection, because the responses to these requests have no error message. */
  readonly onRejected: (setting: string, message: string) => void
}

/** Only new ids are rejected, so existing clients keep their guarantees. Clients retry after the error. */
export class IdLimits {
  readonly #options: IdLimitsOptions
  readonly #buckets = new TokenBuckets()

  constructor(options: IdLimitsOptions) {
    this.#options = options
  }

  /** Counts a new idempotent producer. A principal's allowance is refilled at the rate at which its ids expire. */
  admitProducer(principal: string): void {
    const { clock, settings } = this.#options
    const { 'producer.id.count.max': countMax, 'producer.id.expiration.ms': expirationMs } = settings()
    const burstSeconds = expirationMs / 1_000
    const nowMs = clock.monotonicMs()
    const perSecond = countMax / burstSeconds
    const bucket = this.#buckets.get(`${countMax} ${expirationMs} ${principal}`, { perSecond, burstSeconds, nowMs })
    if (bucket.tryTake(perSecond, nowMs)) return
    this.#reject('producer.id.count.max', `${principal} has used its ${countMax} producer ids: reuse producers`)
  }

  /** Call before a coordinator adds an id. `shards` are those of this broker. */
  admitId(kind: 'group id' | 'transactional id', shards: Iterable<{ readonly size: number }>): void {
    const { settings, heapBytesMax } = this.#options
    const countMax = settings()['coordinator.id.count.max'] ?? Math.floor(heapBytesMax / HEAP_BYTES_PER_ID)
    let count = 0
    for (const { size } of shards) count += size
    if (count >= countMax) this.#reject('coordinator.id.count.max', `this broker has ${count} ${kind}s: reuse ${kind}s`)
  }

  #reject(setting: string, problem: string): never {
    const message = `${problem}, or raise ${setting}`
    this.#options.onRejected(setting, message)
    // Java's idempotent producer cannot handle COORDINATOR_NOT_AVAILABLE, because it has no coordinator to find.
    throw new DelayedRejection('COORDINATOR_LOAD_IN_PROGRESS', message)
  }
}
