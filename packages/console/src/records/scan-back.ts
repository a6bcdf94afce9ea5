// Scans from the newest records backwards, merging the partitions by timestamp.
import type { ScanResult } from './record-json.ts'
import { READS_MAX, type RecordMapper, type Scanner, type Span } from './scanner.ts'

/** Offsets of a partition that one round of a search covers. */
const SEARCH_WINDOW_OFFSETS = 50_000
/** Records in memory at a time, over all partitions. */
const CANDIDATES_MAX = 5_000

interface Candidate<T> {
  readonly offset: number
  /** At most the timestamp of the next candidate, so that a round always takes a suffix of its partition. */
  timeMs: number
  readonly item: T
}

interface Progress {
  readonly partition: number
  readonly from: number
  readonly to: number
  /** The records from here to `to` have been sent. */
  upper: number
}

/** One partition in one round. */
interface Window<T> extends Span {
  readonly progress: Progress
  /** In offset order. */
  readonly candidates: Candidate<T>[]
  /** All matches from this offset on are among the candidates. */
  low: number
}

export async function* scanBack<T>(
  scanner: Scanner,
  partitions: readonly number[],
  before: ReadonlyMap<number, number>,
  keep: RecordMapper<T>
): AsyncGenerator<ScanResult<T>, void> {
  const { find, limit } = scanner.query
  const all = Array.from(await scanner.offsets(partitions), ([partition, offsets]): Progress => {
    const end = scanner.endOf(offsets)
    const to = Math.max(offsets.logStartOffset, Math.min(end, before.get(partition) ?? end))
    return { partition, from: offsets.logStartOffset, to, upper: to }
  })
  const report = (records: readonly T[]): ScanResult<T> =>
    scanner.report({ records, skipped: 0, ...totals(all, before) })
  const isOpen = ({ partition, upper, from }: Progress): boolean => upper > from && scanner.isAvailable(partition)
  const isUnread = ({ partition, next, end }: Span): boolean => next < end && scanner.isAvailable(partition)
  const perPartition = Math.min(limit, Math.max(1, Math.floor(CANDIDATES_MAX / Math.max(1, all.length))))
  let left = limit
  do {
    const windows = all.filter(isOpen).map((progress): Window<T> => {
      const low = Math.max(progress.from, progress.upper - (find === '' ? perPartition : SEARCH_WINDOW_OFFSETS))
      return { progress, partition: progress.partition, next: low, end: progress.upper, low, candidates: [] }
    })
    while (left > 0 && windows.some(isUnread)) {
      await scanner.read(windows.filter(isUnread).slice(0, READS_MAX), (window, record, fate) => {
        const { candidates, partition } = window
        candidates.push({ offset: record.offset, timeMs: record.timestamp, item: keep(record, partition, fate) })
        if (candidates.length > perPartition) window.low = (candidates.shift() as Candidate<T>).offset + 1
        return true
      })
      if (scanner.isReportDue && windows.some(isUnread)) yield report([])
    }
    // A window that failed midway lacks its newest records, so its partition stays where it was.
    const complete = windows.filter(({ next, end }) => next >= end)
    const records = takeNewest(complete, left)
    left -= records.length
    yield report(records)
  } while (left > 0 && all.some(isOpen))
}

/** At most `count` records, the newest first. Moves each partition to where its remainder ends. */
function takeNewest<T>(windows: readonly Window<T>[], count: number): readonly T[] {
  for (const { candidates } of windows) {
    let laterMs = Number.POSITIVE_INFINITY
    for (const candidate of candidates.toReversed()) {
      laterMs = Math.min(laterMs, candidate.timeMs)
      candidate.timeMs = laterMs
    }
  }
  const all = windows.flatMap(window => window.candidates.toReversed().map(candidate => ({ window, candidate })))
  const taken = all.toSorted((a, b) => b.candidate.timeMs - a.candidate.timeMs).slice(0, count)
  const lowest = new Map(taken.map(({ window, candidate }) => [window, candidate.offset]))
  const counts = Map.groupBy(taken, ({ window }) => window)
  for (const window of windows) {
    const isWhole = (counts.get(window)?.length ?? 0) === window.candidates.length
    window.progress.upper = isWhole ? window.low : (lowest.get(window) ?? window.progress.upper)
  }
  return taken.map(({ candidate }) => candidate.item)
}

/** An unavailable partition keeps the offset that it had in the request's cursor. */
function totals(
  all: readonly Progress[],
  before: ReadonlyMap<number, number>
): Pick<ScanResult<never>, 'done' | 'total' | 'cursor' | 'isAll'> {
  const offsets = new Map([...before, ...all.map(({ partition, upper }) => [partition, upper] as const)])
  return {
    done: all.reduce((sum, { to, upper }) => sum + to - upper, 0),
    total: all.reduce((sum, { to, from }) => sum + to - from, 0),
    cursor: `newest:${Array.from(offsets, ([partition, upper]) => `${partition}=${upper}`).join(',')}`,
    isAll: all.every(({ upper, from }) => upper <= from)
  }
}
