// Compares a source partition with its mirror on a target cluster, and translates source to target offsets.
import type { LogRecord } from './read-records.ts'

/** The record limit for the mirror of a compacted partition, which is indexed in memory. */
const COMPACTED_RECORDS_MAX = 2_000_000

export interface Logs {
  readonly source: AsyncIterable<LogRecord>
  /** Reads the records that the source has received since the comparison began. The target may lack them. */
  readonly readNewer?: () => AsyncIterable<LogRecord>
  /** The iterator's return value is the offset at which reading ended. */
  readonly target: AsyncIterator<LogRecord, number>
  /** Whether `target` starts partway through the log, so that its earlier records are not read. */
  readonly isTargetPartial?: boolean
  /** Source offsets to translate. */
  readonly offsets: readonly number[]
}

export interface Comparison {
  /** Source records that were read. */
  readonly records: number
  /** The source offset of the first record that the target lacks. */
  readonly firstMissing: number | null
  /**
   * The number of target records that the source lacks, counted from the first record that both have. For a compacted
   * topic, the number of keys that have a value on the target and do not occur on the source.
   */
  readonly extra: number
  /** Maps each source offset to a target offset at which a consumer can resume without skipping a record. */
  readonly translated: ReadonlyMap<number, number>
}

/**
 * The source must be a subsequence of the target, which may also have duplicates and records that the source has
 * deleted. Each record is matched with its earliest copy, so a translated offset never skips a record.
 */
export async function compareInOrder({ source, target, offsets }: Logs): Promise<Comparison> {
  const pendingOffsets = offsets.toSorted((a, b) => b - a)
  const translated = new Map<number, number>()
  let records = 0
  let extra = 0
  let next = await target.next()
  for await (const record of source) {
    for (; !next.done && next.value.digest !== record.digest; next = await target.next()) if (records > 0) extra++
    records++
    if (next.done) return { records, firstMissing: record.offset, extra: 0, translated: new Map() }
    while ((pendingOffsets.at(-1) ?? Number.POSITIVE_INFINITY) <= record.offset) {
      translated.set(pendingOffsets.pop() as number, next.value.offset)
    }
    next = await target.next()
  }
  // If the source is empty, the target's records count as already deleted from the source.
  while (records === 0 && !next.done) next = await target.next()
  for (const offset of pendingOffsets) translated.set(offset, next.done ? next.value : next.value.offset)
  for (; !next.done; next = await target.next()) extra++
  return { records, firstMissing: null, extra, translated }
}

/**
 * The two logs are compacted independently, so only the latest record of each key must be on the target. With
 * `isFinal` the source no longer changes, and that record must also be the target's latest.
 */
export async function compareByKey(logs: Logs, isFinal: boolean): Promise<Comparison> {
  const { source, target, isTargetPartial, offsets } = logs
  const { firstOffsets, liveValues, end } = await buildIndex(target)
  const translated = new Map(offsets.map(offset => [offset, end]))
  const missingOffsets = new Map<string, number>()
  const sourceKeys = new Set<string>()
  let records = 0
  for await (const { offset, digest, key, isTombstone } of source) {
    records++
    const targetOffset = firstOffsets.get(digest)
    if (targetOffset !== undefined) {
      for (const [from, to] of translated) if (from <= offset && targetOffset < to) translated.set(from, targetOffset)
    }
    const id = key ?? digest
    // If part of the target was not read, it may still have the key, so the tombstone itself must be on the target.
    const isDeleted = !liveValues.has(id) && (targetOffset !== undefined || !isTargetPartial)
    const isLatest = isTombstone && key !== null ? isDeleted : liveValues.get(id) === digest
    if (isLatest || (!isFinal && targetOffset !== undefined)) missingOffsets.delete(id)
    else missingOffsets.set(id, offset)
    if (liveValues.has(id)) sourceKeys.add(id)
  }
  // Meanwhile the target may have received a newer record of a key, and compacted the compared one.
  const newer = isFinal || missingOffsets.size === 0 ? undefined : logs.readNewer?.()
  for await (const { digest, key } of newer ?? []) if (firstOffsets.has(digest)) missingOffsets.delete(key ?? digest)
  if (missingOffsets.size === 0)
    return { records, firstMissing: null, extra: liveValues.size - sourceKeys.size, translated }
  const firstMissing = [...missingOffsets.values()].reduce((a, b) => Math.min(a, b))
  return { records, firstMissing, extra: 0, translated: new Map() }
}

async function buildIndex(log: Logs['target']) {
  const firstOffsets = new Map<string, number>()
  const liveValues = new Map<string, string>()
  for (;;) {
    const next = await log.next()
    if (next.done) return { firstOffsets, liveValues, end: next.value }
    const { offset, digest, key, isTombstone } = next.value
    if (!firstOffsets.has(digest)) firstOffsets.set(digest, offset)
    if (isTombstone && key !== null) liveValues.delete(key)
    else liveValues.set(key ?? digest, digest)
    if (firstOffsets.size > COMPACTED_RECORDS_MAX) {
      throw new RangeError(`more than ${COMPACTED_RECORDS_MAX} records in a compacted partition; use --since`)
    }
  }
}
