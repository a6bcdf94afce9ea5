// Streams the records that a query selects, with its progress. It reads only as fast as the client consumes.
import type { TimeSliceHost } from '../time-slice.ts'
import { type Position, partitionsOf, positionText, type RecordQuery } from './query.ts'
import type { ScanResult } from './record-json.ts'
import type { RecordStore } from './record-store.ts'
import { scanBack } from './scan-back.ts'
import { offsetAt, READS_MAX, type RecordMapper, Scanner, timeOf, type UnreadRange } from './scanner.ts'

const LIVE_POLL_MS = 200
/** One unresponsive leader delays the other partitions by this much at most; the next poll retries it. */
const LIVE_TIMEOUT_MS = 2_000
/** The maximum number of records that a live tail shows per partition and poll. */
const LIVE_RECORDS_MAX = 200
/** The heartbeat interval of a live tail. It is below the idle timeouts of proxies (60 s in nginx). */
const LIVE_HEARTBEAT_MS = 15_000

export interface ScanSources extends TimeSliceHost {
  readonly wallMs: () => number
}

interface PartitionProgress extends UnreadRange {
  readonly first: number
}

/**
 * Throws user-facing errors. Each result lists the unavailable partitions, and resuming from its cursor retries them.
 */
export function scan<T>(
  query: RecordQuery,
  store: RecordStore,
  host: ScanSources,
  mapRecord: RecordMapper<T>
): AsyncGenerator<ScanResult<T>, void> {
  const partitions = partitionsOf(query, store.partitionCount(query.topic))
  const scanner = new Scanner(query, store, host)
  const { start } = query
  if (start.kind === 'newest' && !query.isLive) return scanBack(scanner, partitions, start.before, mapRecord)
  return new ForwardScan(scanner, mapRecord).run(partitions, store, host)
}

class ForwardScan<T> {
  readonly #scanner: Scanner
  readonly #mapRecord: RecordMapper<T>
  readonly #spans = new Map<number, PartitionProgress>()
  /** The next offsets from the request's cursor. */
  readonly #cursor: ReadonlyMap<number, number>
  /** The start position for partitions that have neither been read yet nor have a cursor offset. */
  #defaultStart: Position
  #records: T[] = []

  constructor(scanner: Scanner, mapRecord: RecordMapper<T>) {
    const { start } = scanner.query
    this.#scanner = scanner
    this.#mapRecord = mapRecord
    this.#cursor = start.kind === 'cursor' ? start.at : new Map()
    if (start.kind === 'cursor') this.#defaultStart = start.others
    else this.#defaultStart = start.kind === 'newest' ? { kind: 'end' } : start
  }

  async *run(
    partitions: readonly number[],
    store: RecordStore,
    host: ScanSources
  ): AsyncGenerator<ScanResult<T>, void> {
    const scanner = this.#scanner
    const { query } = scanner
    const startedMs = host.wallMs()
    await this.#updateRanges(partitions)
    // If a partition comes back online or is added later, read it from the time at which the live tail began.
    if (query.isLive && this.#defaultStart.kind === 'end') this.#defaultStart = { kind: 'time', timeMs: startedMs }
    let remainingCount = query.limit
    const count = (): boolean => --remainingCount > 0
    // Round robin, so that the first results come from all partitions.
    while (remainingCount > 0 && this.#unreadSpans().length > 0) yield* this.#readRound(count, () => remainingCount > 0)
    yield this.#report(0)
    while (query.isLive) {
      await host.pause(LIVE_POLL_MS)
      const previousProblems = JSON.stringify(scanner.unavailable)
      await this.#updateRanges(partitionsOf(query, store.partitionCount(query.topic)), LIVE_TIMEOUT_MS)
      const skipped = query.find === '' ? this.#skipBacklog() : 0
      const hasChanges = this.#unreadSpans().length > 0 || JSON.stringify(scanner.unavailable) !== previousProblems
      yield* this.#readRound(alwaysTrue, alwaysTrue, LIVE_TIMEOUT_MS)
      if (hasChanges || skipped > 0 || scanner.msSinceReport >= LIVE_HEARTBEAT_MS) yield this.#report(skipped)
    }
  }

  /** Adds an offset range for each new partition, and extends the existing ranges to the end of their logs. */
  async #updateRanges(partitions: readonly number[], timeoutMs?: number): Promise<void> {
    const scanner = this.#scanner
    const hasOffset = (partition: number): boolean => this.#spans.has(partition) || this.#cursor.has(partition)
    const newPartitions = partitions.filter(partition => !hasOffset(partition))
    const results = await Promise.all([
      scanner.offsets(partitions.filter(hasOffset), { timeoutMs }),
      scanner.offsets(newPartitions, { timeMs: timeOf(this.#defaultStart), timeoutMs })
    ])
    for (const [partition, offsets] of results.flatMap(each => [...each])) {
      const end = scanner.endOf(offsets)
      const span = this.#spans.get(partition)
      if (span !== undefined) {
        span.end = Math.max(span.next, end)
        continue
      }
      const requestedOffset = this.#cursor.get(partition) ?? offsetAt(this.#defaultStart, offsets)
      const first = Math.min(end, Math.max(offsets.logStartOffset, requestedOffset))
      this.#spans.set(partition, { partition, first, next: first, end })
    }
  }

  async *#readRound(
    afterMatch: () => boolean,
    wantsMore: () => boolean,
    timeoutMs?: number
  ): AsyncGenerator<ScanResult<T>, void> {
    const unreadSpans = this.#unreadSpans()
    for (let index = 0; index < unreadSpans.length && wantsMore(); index += READS_MAX) {
      await this.#scanner.read(
        unreadSpans.slice(index, index + READS_MAX),
        ({ partition }, record, status) => {
          this.#records.push(this.#mapRecord(record, partition, status))
          return afterMatch()
        },
        timeoutMs
      )
      if (this.#scanner.isReportDue && this.#unreadSpans().length > 0) yield this.#report(0)
    }
  }

  #unreadSpans(): PartitionProgress[] {
    return [...this.#spans.values()].filter(span => span.next < span.end && this.#scanner.isAvailable(span.partition))
  }

  /** Returns how many offsets are skipped because records arrive faster than a user can read them. */
  #skipBacklog(): number {
    let skipped = 0
    for (const span of this.#unreadSpans()) {
      const count = Math.max(0, span.end - LIVE_RECORDS_MAX - span.next)
      span.next += count
      skipped += count
    }
    return skipped
  }

  #report(skipped: number): ScanResult<T> {
    const spans = [...this.#spans.values()]
    const offsets = new Map([...this.#cursor, ...spans.map(({ partition, next }) => [partition, next] as const)])
    const startSuffix = this.#defaultStart.kind === 'end' ? '' : `;${positionText(this.#defaultStart)}`
    const records = this.#records
    this.#records = []
    return this.#scanner.report({
      records,
      skipped,
      done: spans.reduce((sum, { first, next }) => sum + next - first, 0),
      total: spans.reduce((sum, { first, end }) => sum + end - first, 0),
      cursor: `cursor:${Array.from(offsets, ([partition, next]) => `${partition}=${next}`).join(',')}${startSuffix}`,
      isAll: spans.every(({ next, end }) => next >= end)
    })
  }
}

function alwaysTrue(): boolean {
  return true
}
