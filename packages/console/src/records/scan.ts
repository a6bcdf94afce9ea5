// Streams the records that a query selects, with its progress. It reads only as fast as the client consumes.
import type { TimeSliceHost } from '../time-slice.ts'
import { type Position, partitionsOf, positionText, type RecordQuery } from './query.ts'
import type { ScanResult } from './record-json.ts'
import type { RecordStore } from './record-store.ts'
import { scanBack } from './scan-back.ts'
import { offsetAt, READS_MAX, type RecordMapper, Scanner, type Span, timeOf } from './scanner.ts'

const LIVE_POLL_MS = 200
/** One unresponsive leader delays the other partitions by this much at most; the next poll retries it. */
const LIVE_TIMEOUT_MS = 2_000
/** The maximum number of records that a live tail shows per partition and poll. */
const LIVE_RECORDS_MAX = 200
/** Below the idle timeouts of proxies; nginx's is 60 s. */
const LIVE_HEARTBEAT_MS = 15_000

export interface ScanSources extends TimeSliceHost {
  readonly wallMs: () => number
}

interface Progress extends Span {
  readonly first: number
}

/** Throws errors for the user. An unavailable partition is named in each line, and the cursor retries it. */
export function scan<T>(
  query: RecordQuery,
  store: RecordStore,
  host: ScanSources,
  keep: RecordMapper<T>
): AsyncGenerator<ScanResult<T>, void> {
  const partitions = partitionsOf(query, store.partitionCount(query.topic))
  const scanner = new Scanner(query, store, host)
  const { start } = query
  if (start.kind === 'newest' && !query.isLive) return scanBack(scanner, partitions, start.before, keep)
  return new ForwardScan(scanner, keep).run(partitions, store, host)
}

class ForwardScan<T> {
  readonly #scanner: Scanner
  readonly #keep: RecordMapper<T>
  readonly #spans = new Map<number, Progress>()
  /** The next offsets from the request's cursor. */
  readonly #cursor: ReadonlyMap<number, number>
  /** Where the partitions without a span and without a cursor offset start. */
  #others: Position
  #records: T[] = []

  constructor(scanner: Scanner, keep: RecordMapper<T>) {
    const { start } = scanner.query
    this.#scanner = scanner
    this.#keep = keep
    this.#cursor = start.kind === 'cursor' ? start.at : new Map()
    if (start.kind === 'cursor') this.#others = start.others
    else this.#others = start.kind === 'newest' ? { kind: 'end' } : start
  }

  async *run(
    partitions: readonly number[],
    store: RecordStore,
    host: ScanSources
  ): AsyncGenerator<ScanResult<T>, void> {
    const scanner = this.#scanner
    const { query } = scanner
    const startedMs = host.wallMs()
    await this.#refresh(partitions)
    // A partition that comes back, or is added, shows the records since the tail began.
    if (query.isLive && this.#others.kind === 'end') this.#others = { kind: 'time', timeMs: startedMs }
    let left = query.limit
    const count = (): boolean => --left > 0
    // Round robin, so that the first results come from all partitions.
    while (left > 0 && this.#behind().length > 0) yield* this.#readRound(count, () => left > 0)
    yield this.#report(0)
    while (query.isLive) {
      await host.pause(LIVE_POLL_MS)
      const before = JSON.stringify(scanner.unavailable)
      await this.#refresh(partitionsOf(query, store.partitionCount(query.topic)), LIVE_TIMEOUT_MS)
      const skipped = query.find === '' ? this.#skipBacklog() : 0
      const hasChanges = this.#behind().length > 0 || JSON.stringify(scanner.unavailable) !== before
      yield* this.#readRound(always, always, LIVE_TIMEOUT_MS)
      if (hasChanges || skipped > 0 || scanner.msSinceReport >= LIVE_HEARTBEAT_MS) yield this.#report(skipped)
    }
  }

  /** Opens the spans that are missing, and moves the end of the others to the end of their log. */
  async #refresh(partitions: readonly number[], timeoutMs?: number): Promise<void> {
    const scanner = this.#scanner
    const isPlaced = (partition: number): boolean => this.#spans.has(partition) || this.#cursor.has(partition)
    const unplaced = partitions.filter(partition => !isPlaced(partition))
    const found = await Promise.all([
      scanner.offsets(partitions.filter(isPlaced), { timeoutMs }),
      scanner.offsets(unplaced, { timeMs: timeOf(this.#others), timeoutMs })
    ])
    for (const [partition, offsets] of found.flatMap(each => [...each])) {
      const end = scanner.endOf(offsets)
      const span = this.#spans.get(partition)
      if (span !== undefined) {
        span.end = Math.max(span.next, end)
        continue
      }
      const requested = this.#cursor.get(partition) ?? offsetAt(this.#others, offsets)
      const first = Math.min(end, Math.max(offsets.logStartOffset, requested))
      this.#spans.set(partition, { partition, first, next: first, end })
    }
  }

  async *#readRound(
    afterMatch: () => boolean,
    wantsMore: () => boolean,
    timeoutMs?: number
  ): AsyncGenerator<ScanResult<T>, void> {
    const behind = this.#behind()
    for (let at = 0; at < behind.length && wantsMore(); at += READS_MAX) {
      await this.#scanner.read(
        behind.slice(at, at + READS_MAX),
        ({ partition }, record, fate) => {
          this.#records.push(this.#keep(record, partition, fate))
          return afterMatch()
        },
        timeoutMs
      )
      if (this.#scanner.isReportDue && this.#behind().length > 0) yield this.#report(0)
    }
  }

  #behind(): Progress[] {
    return [...this.#spans.values()].filter(span => span.next < span.end && this.#scanner.isAvailable(span.partition))
  }

  /** Returns how many offsets are skipped because records arrive faster than a user can read them. */
  #skipBacklog(): number {
    let skipped = 0
    for (const span of this.#behind()) {
      const count = Math.max(0, span.end - LIVE_RECORDS_MAX - span.next)
      span.next += count
      skipped += count
    }
    return skipped
  }

  #report(skipped: number): ScanResult<T> {
    const spans = [...this.#spans.values()]
    const offsets = new Map([...this.#cursor, ...spans.map(({ partition, next }) => [partition, next] as const)])
    const others = this.#others.kind === 'end' ? '' : `;${positionText(this.#others)}`
    const records = this.#records
    this.#records = []
    return this.#scanner.report({
      records,
      skipped,
      done: spans.reduce((sum, { first, next }) => sum + next - first, 0),
      total: spans.reduce((sum, { first, end }) => sum + end - first, 0),
      cursor: `cursor:${Array.from(offsets, ([partition, next]) => `${partition}=${next}`).join(',')}${others}`,
      isAll: spans.every(({ next, end }) => next >= end)
    })
  }
}

function always(): boolean {
  return true
}
