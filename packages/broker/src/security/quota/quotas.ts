// Records each client's usage, and computes its throttle time when it exceeds its quota.
import type { Session } from '../session.ts'
import type { QuotaKey, QuotaLimit, QuotaTable } from './quota-table.ts'
import { TokenBucket } from './token-bucket.ts'

/** What a quota allows in so many seconds may be used at once: Kafka's numbers. */
const BURST_SECONDS = 10
const CHANGES_BURST_SECONDS = 11
/** Maximum number of quota buckets. Clients choose their ids freely, so the number must be bounded. */
const BUCKETS_MAX = 10_000
/** A quota that was set too low by mistake must not stop a client until it is restarted. */
const THROTTLE_MS_MAX = 300_000
const REQUEST_THROTTLE_MS_MAX = 1_000

/** Who uses something. */
export interface Consumer {
  readonly session: Pick<Session, 'principal'>
  readonly clientId: string
}

export type Meter = 'produce' | 'fetch' | 'request'

const KEYS: Readonly<Record<Meter, QuotaKey>> = {
  produce: 'producer_byte_rate',
  fetch: 'consumer_byte_rate',
  request: 'request_percentage'
}

export interface QuotaProbe {
  /** A client has to wait. */
  throttled(quota: Meter | 'controller', durationMs: number): void
}

export class Quotas {
  readonly #table: QuotaTable
  readonly #probe: QuotaProbe
  /** In order of use. */
  readonly #buckets = new Map<string, TokenBucket>()

  constructor(table: QuotaTable, probe: QuotaProbe) {
    this.#table = table
    this.#probe = probe
  }

  /** Without quotas nothing is measured. */
  get isActive(): boolean {
    return this.#table.size > 0
  }

  /** Bytes for 'produce' and 'fetch', percent of a second for 'request'. Returns how long the client has to wait. */
  charge(meter: Meter, consumer: Consumer, amount: number, nowMs: number): number {
    const quota = this.#table.limitOf(nameOf(consumer), consumer.clientId, KEYS[meter])
    if (quota === null) return 0
    const bucket = this.#bucketOf(meter, quota, nowMs)
    bucket.take(amount, quota.limit, nowMs)
    const longestMs = meter === 'request' ? REQUEST_THROTTLE_MS_MAX : THROTTLE_MS_MAX
    const durationMs = Math.min(bucket.debtMs(quota.limit, nowMs), longestMs)
    if (durationMs > 0) this.#probe.throttled(meter, durationMs)
    return durationMs
  }

  /** The most that one answer may bring. */
  fetchBytesMax(consumer: Consumer): number {
    const quota = this.#table.limitOf(nameOf(consumer), consumer.clientId, KEYS.fetch)
    return quota === null ? Number.POSITIVE_INFINITY : quota.limit * BURST_SECONDS
  }

  /**
   * Asked before partitions are created or deleted. 0: go on, `count` of them are paid for. Else how long the client
   * has to wait; nothing is paid for then, unless the change is carried out all the same.
   */
  chargeChange(
    consumer: Consumer,
    count: number,
    options: { readonly isRefusable: boolean; readonly nowMs: number }
  ): number {
    const { isRefusable, nowMs } = options
    const quota = this.#table.limitOf(nameOf(consumer), consumer.clientId, 'controller_mutation_rate')
    if (quota === null) return 0
    const bucket = this.#bucketOf('controller', quota, nowMs)
    const debtMs = bucket.debtMs(quota.limit, nowMs)
    if (debtMs > 0) this.#probe.throttled('controller', debtMs)
    if (debtMs === 0 || !isRefusable) bucket.take(count, quota.limit, nowMs)
    return Math.min(debtMs, THROTTLE_MS_MAX)
  }

  #bucketOf(meter: Meter | 'controller', { limit, sharedBy }: QuotaLimit, nowMs: number): TokenBucket {
    const key = `${meter} ${sharedBy}`
    const known = this.#buckets.get(key)
    const burstSeconds = meter === 'controller' ? CHANGES_BURST_SECONDS : BURST_SECONDS
    const bucket = known ?? new TokenBucket(limit, burstSeconds, nowMs)
    if (known !== undefined) this.#buckets.delete(key)
    else if (this.#buckets.size >= BUCKETS_MAX) {
      const [oldest] = this.#buckets.keys()
      this.#buckets.delete(oldest as string)
    }
    this.#buckets.set(key, bucket)
    return bucket
  }
}

/** Quotas are for names, whatever type of principal has them. */
function nameOf({ session: { principal } }: Consumer): string {
  return principal.slice(principal.indexOf(':') + 1)
}
