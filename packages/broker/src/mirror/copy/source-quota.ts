// Adapts a mirror's Fetch requests to its quota at the source, and reports that quota.
//
// Kafka *withholds* a response that would exceed the quota: it sends only a throttle time, and reads no request from
// that connection meanwhile. It withholds a batch for ever that is larger than the quota's window, by default 10 s.
import type { Clock } from '@streambus/base'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { PartitionCopy } from './partition-copy.ts'

const RESPONSE_BYTES_MIN = 16 * 1024
/**
 * The mirror does not know its quota, so it adapts the size limit of responses. A withheld response lowers a limit of 4
 * MiB to 1 MiB. A response that uses at least half of that limit raises it to 1.25 MiB.
 */
const SHRINK = 4
const GROW = 1.25
/** The number of connections to each broker of the source for partitions whose batches are withheld. */
const SIDE_LANES = 4
/**
 * A batch that is withheld for this long is reported as larger than the quota. Within the quota's window of 10 s, other
 * requests may just have used the quota up.
 */
const STALLED_MS = 15_000
/** The warning stays this long after a throttle time has ended. */
const WARNING_MS = 30_000
const REMEDY =
  "raise the quota of the mirror's user, or of its client id streambus-mirror, at the source " +
  '(consumer_byte_rate, which `streambus quota set --fetch` sets)'

export class SourceQuota {
  readonly #clock: Clock
  /** By broker of the source, because each enforces the quota separately. */
  readonly #responseBytes = new Map<number, number>()
  /** The partitions that are set aside, so that their withheld batches do not delay the others. */
  readonly #setAside = new WeakMap<PartitionCopy, { readonly lane: number; readonly sinceMs: number }>()
  #warnsUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get problems(): MirrorProblem[] {
    if (this.#clock.monotonicMs() >= this.#warnsUntilMs) return []
    const message = `the source throttles the mirror; for a faster copy, ${REMEDY}, or its request_percentage`
    return [{ kind: 'source-throttled', subject: '', message }]
  }

  /** A *lane* is a fetch loop with its own connection. Lane 0 has all partitions that are not set aside. */
  laneOf(copy: PartitionCopy): number {
    return this.#setAside.get(copy)?.lane ?? 0
  }

  responseBytesMax(brokerId: number, lane: number): number {
    return lane > 0 ? RESPONSE_BYTES_MIN : (this.#responseBytes.get(brokerId) ?? Number.POSITIVE_INFINITY)
  }

  throttled(throttleTimeMs: number): void {
    if (throttleTimeMs <= 0) return
    this.#warnsUntilMs = Math.max(this.#warnsUntilMs, this.#clock.monotonicMs() + throttleTimeMs + WARNING_MS)
  }

  /** For a response in lane 0. `bytes` is null if it was withheld. */
  resize(brokerId: number, maxBytes: number, bytes: number | null): void {
    if (bytes === null) this.#responseBytes.set(brokerId, Math.max(RESPONSE_BYTES_MIN, Math.floor(maxBytes / SHRINK)))
    else if (bytes >= maxBytes / 2 && this.#responseBytes.has(brokerId))
      this.#responseBytes.set(brokerId, Math.floor(maxBytes * GROW))
  }

  /** Moves a partition whose batch was withheld to the side lane with the fewest partitions, unless it is in one. */
  withheld(copy: PartitionCopy, all: readonly PartitionCopy[]): void {
    const nowMs = this.#clock.monotonicMs()
    const { sinceMs } = this.#setAside.get(copy) ?? {}
    if (sinceMs === undefined) {
      const byLane = Map.groupBy(all, each => this.laneOf(each))
      const sizes = Array.from({ length: SIDE_LANES }, (_, index) => byLane.get(index + 1)?.length ?? 0)
      this.#setAside.set(copy, { lane: sizes.indexOf(Math.min(...sizes)) + 1, sinceMs: nowMs })
    } else if (nowMs - sinceMs >= STALLED_MS) {
      const limit = "to a tenth of the topic's max.message.bytes or more, plus the rate of the other topics"
      copy.report(`the source withholds a batch that exceeds its fetch quota: ${REMEDY} ${limit}`)
    }
  }

  served(copy: PartitionCopy): void {
    this.#setAside.delete(copy)
  }
}
