// Scans from the newest records backwards, merging the partitions by timestamp.
import type { ScanResult } from './record-json.ts'
import { READS_MAX, type RecordMapper, type Scanner, type UnreadRange } from './scanner.ts'

/** The number of offsets per partition that one round of a search reads. */
const SEARCH_WINDOW_OFFSETS = 50_000
/** The maximum number of matching records in memory, over all partitions. */
const CANDIDATES_MAX = 5_000

interface Candidate<T> {
  readonly offset: number
  /** The timestamp, capped at that of later records, so that sorting by time preserves a partition's offset order. */
  timeMs: number
  readonly item: T
}

interface PartitionProgress {
  readonly partition: number
  readonly from: number
  readonly to: number
  /** The scan position, which moves backwards. Matching records from this offset up to `to` were sent to the client. */
  upper: number
}

/** The offset range that one round of the scan reads from a partition. */
interface Window<T> extends UnreadRange {
  readonly progress: PartitionProgress
  /** The matching records, in offset order. */
  readonly candidates: Candidate<T>[]
  /** All matches from this offset on are among the candidates. */
  low: number
}

export async function* scanBack<T>(
  scanner: Scanner,
  partitions: readonly number[],
  cursorOffsets: ReadonlyMap<number, number>,
  mapRecord: RecordMapper<T>
): AsyncGenerator<ScanResult<T>, void> {
  const { find, limit } = scanner.query
  const states = Array.from(await scanner.offsets(partitions), ([partition, offsets]): PartitionProgress => {
    const end = scanner.endOf(offsets)
    const to = Math.max(offsets.logStartOffset, Math.min(end, cursorOffsets.get(partition) ?? end))
    return { partition, from: offsets.logStartOffset, to, upper: to }
  })
  const report = (records: readonly T[]): ScanResult<T> =>
    scanner.report({ records, skipped: 0, ...scanProgress(states, cursorOffsets) })
  const hasOlderRecords = ({ partition, upper, from }: PartitionProgress): boolean =>
    upper > from && scanner.isAvailable(partition)
  const isUnread = ({ partition, next, end }: UnreadRange): boolean => next < end && scanner.isAvailable(partition)
  const perPartition = Math.min(limit, Math.max(1, Math.floor(CANDIDATES_MAX / Math.max(1, states.length))))
  let remainingCount = limit
  do {
    const windows = states.filter(hasOlderRecords).map((progress): Window<T> => {
      const low = Math.max(progress.from, progress.upper - (find === '' ? perPartition : SEARCH_WINDOW_OFFSETS))
      return { progress, partition: progress.partition, next: low, end: progress.upper, low, candidates: [] }
    })
    while (remainingCount > 0 && windows.some(isUnread)) {
      await scanner.read(windows.filter(isUnread).slice(0, READS_MAX), (window, record, status) => {
        const { candidates, partition } = window
        candidates.push({ offset: record.offset, timeMs: record.timestamp, item: mapRecord(record, partition, status) })
        if (candidates.length > perPartition) window.low = (candidates.shift() as Candidate<T>).offset + 1
        return true
      })
      if (scanner.isReportDue && windows.some(isUnread)) yield report([])
    }
    // Skip a window whose read failed midway. Its newest records are unread, so the scan must not move past them.
    const readWindows = windows.filter(({ next, end }) => next >= end)
    const records = takeNewest(readWindows, remainingCount)
    remainingCount -= records.length
    yield report(records)
  } while (remainingCount > 0 && states.some(hasOlderRecords))
}

/** Takes up to `count` records, newest first, and moves each partition's position back past the taken records. */
function takeNewest<T>(windows: readonly Window<T>[], count: number): readonly T[] {
  for (const { candidates } of windows) {
    let laterMs = Number.POSITIVE_INFINITY
    for (const candidate of candidates.toReversed()) {
      laterMs = Math.min(laterMs, candidate.timeMs)
      candidate.timeMs = laterMs
    }
  }
  const entries = windows.flatMap(window => window.candidates.toReversed().map(candidate => ({ window, candidate })))
  const newestEntries = entries.toSorted((a, b) => b.candidate.timeMs - a.candidate.timeMs).slice(0, count)
  const lowestOffsets = new Map(newestEntries.map(({ window, candidate }) => [window, candidate.offset]))
  const counts = Map.groupBy(newestEntries, ({ window }) => window)
  for (const window of windows) {
    const isFullyTaken = (counts.get(window)?.length ?? 0) === window.candidates.length
    window.progress.upper = isFullyTaken ? window.low : (lowestOffsets.get(window) ?? window.progress.upper)
  }
  return newestEntries.map(({ candidate }) => candidate.item)
}

/** The scan's progress and cursor. An unavailable partition keeps its offset from the request's cursor. */
function scanProgress(
  states: readonly PartitionProgress[],
  cursorOffsets: ReadonlyMap<number, number>
): Pick<ScanResult<never>, 'done' | 'total' | 'cursor' | 'isAll'> {
  const offsets = new Map([...cursorOffsets, ...states.map(({ partition, upper }) => [partition, upper] as const)])
  return {
    done: states.reduce((sum, { to, upper }) => sum + to - upper, 0),
    total: states.reduce((sum, { to, from }) => sum + to - from, 0),
    cursor: `newest:${Array.from(offsets, ([partition, upper]) => `${partition}=${upper}`).join(',')}`,
    isAll: states.every(({ upper, from }) => upper <= from)
  }
}
