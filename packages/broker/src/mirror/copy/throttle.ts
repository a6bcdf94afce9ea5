// Divides a mirror's byte rate among the brokers, and enforces this broker's share.
import type { Clock } from '@streambus/base'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import { TokenBucket } from '../../security/quota/token-buckets.ts'

const BURST_SECONDS = 0.5
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024

export class CopyThrottle {
  readonly #clock: Clock
  readonly #bucket: TokenBucket
  #bytesPerSecond: number | null = null

  constructor(clock: Clock) {
    this.#clock = clock
    this.#bucket = new TokenBucket(0, BURST_SECONDS, clock.monotonicMs())
  }

  /**
   * The brokers that are behind get equal shares of what the others leave unused. With a limit of 90 MB/s and three
   * brokers, of which one has caught up and uses 10 MB/s, the other two get 40 MB/s each. `otherBrokers` has the
   * partitions that each broker copies, or null if they are unknown.
   */
  update(limit: number | null, otherBrokers: readonly (readonly PartitionProgress[] | null)[]): void {
    const currentBrokers = otherBrokers.filter(partitions => partitions !== null && !partitions.some(isBehind))
    const usedRate = currentBrokers.flat().reduce((sum, partition) => sum + (partition?.bytesPerSecond ?? 0), 0)
    const count = otherBrokers.length + 1
    this.#bytesPerSecond = limit && Math.max(limit / count, (limit - usedRate) / (count - currentBrokers.length))
  }

  get responseBytesMax(): number {
    return Math.min(RESPONSE_BYTES_MAX, Math.ceil((this.#bytesPerSecond ?? Number.POSITIVE_INFINITY) * BURST_SECONDS))
  }

  get delayMs(): number {
    return this.#bytesPerSecond === null ? 0 : this.#bucket.debtMs(this.#bytesPerSecond, this.#clock.monotonicMs())
  }

  received(bytes: number): void {
    if (this.#bytesPerSecond !== null) this.#bucket.take(bytes, this.#bytesPerSecond, this.#clock.monotonicMs())
  }
}

function isBehind({ sourceEndOffset, logEndOffset, problem }: PartitionProgress): boolean {
  return sourceEndOffset === null ? problem === null : sourceEndOffset > logEndOffset
}
