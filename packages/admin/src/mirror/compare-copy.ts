// Compares a partition with a copy that has the same offsets. Each log is compacted and expires independently.
import type { LogRecord } from './read-records.ts'

/** The number of keys that are held in memory until `checkKeys` reads both logs again. */
const KEYS_MAX = 250_000

export interface ComparedLog {
  /** The log start offset. It rises if retention deletes records during a read. */
  readonly start: number
  /** The committed records below `end`, or else up to the last stable offset. Returns the offset at which it ended. */
  read(start: number, end?: number): AsyncGenerator<LogRecord, number>
}

export interface CopyRange {
  readonly source: ComparedLog
  readonly target: ComparedLog
  readonly end: number
}

/** `missing`: only the source has the record. `extra`: only the target. `uncertain`: see `checkKeys`. */
export type Mismatch = 'changed' | 'missing' | 'extra' | 'uncertain'

export interface CopyComparison {
  equalRecords: number
  /** The records that only one log has, because compaction has removed them from the other. */
  compactedRecords: number
  readonly mismatches: Map<Mismatch, { readonly count: number; readonly firstOffset: number }>
}

/** By key: the latest record so far, if only one log has it. */
type UnmatchedKeys = Map<
  string,
  { readonly offset: number; readonly isTombstone: boolean; readonly kind: 'missing' | 'extra' }
>

export async function compareCopy(range: CopyRange, keysMax: number = KEYS_MAX): Promise<CopyComparison> {
  const result: CopyComparison = { equalRecords: 0, compactedRecords: 0, mismatches: new Map() }
  const unmatched: UnmatchedKeys = new Map()
  for await (const [original, copy] of pairsOf(range)) {
    const { offset, key, isTombstone } = (original ?? copy) as LogRecord
    if (original !== null && copy !== null) {
      if (original.digest === copy.digest) result.equalRecords++
      else addMismatch(result, 'changed', offset)
      if (key !== null) unmatched.delete(key)
    } else if (offset >= commonStart(range)) {
      const kind = copy === null ? 'missing' : 'extra'
      if (key === null) addMismatch(result, kind, offset)
      else {
        result.compactedRecords++
        if (unmatched.set(key, { offset, isTombstone, kind }).size >= keysMax) await checkKeys(range, unmatched, result)
      }
    }
  }
  if (unmatched.size > 0) await checkKeys(range, unmatched, result)
  return result
}

export function commonStart({ source, target }: CopyRange): number {
  return Math.max(source.start, target.start)
}

/** Yields the source's and the target's record at each offset at which either has one. */
async function* pairsOf(range: CopyRange): AsyncGenerator<readonly [LogRecord | null, LogRecord | null]> {
  const originals = range.source.read(commonStart(range), range.end)
  const copies = range.target.read(commonStart(range), range.end)
  let [original, copy] = await Promise.all([originals.next(), copies.next()])
  while (!original.done || !copy.done) {
    const offset = Math.min(original.done ? Infinity : original.value.offset, copy.done ? Infinity : copy.value.offset)
    const pair = [recordAt(original, offset), recordAt(copy, offset)] as const
    yield pair
    if (pair[0] !== null) original = await originals.next()
    if (pair[1] !== null) copy = await copies.next()
  }
}

function recordAt(next: IteratorResult<LogRecord>, offset: number): LogRecord | null {
  return !next.done && next.value.offset === offset ? next.value : null
}

/**
 * Checks that compaction explains each unmatched record: its key has a later record, or is deleted in both logs.
 * The result is uncertain if the log that lacks the key has gaps beyond the range, where a tombstone may have expired.
 */
async function checkKeys(range: CopyRange, unmatched: UnmatchedKeys, result: CopyComparison): Promise<void> {
  const source = await readLatest(range.source, range, unmatched)
  const target = await readLatest(range.target, range, unmatched)
  for (const [key, { offset, isTombstone, kind }] of unmatched) {
    const [holder, other] = kind === 'missing' ? [source, target] : [target, source]
    const held = holder.latest.get(key)
    const counterpart = other.latest.get(key)
    const isReplaced =
      (counterpart?.offset ?? -1) > offset || (held !== undefined && held.offset > offset && held.offset < range.end)
    const isDeleted = (counterpart?.isTombstone ?? true) && (isTombstone || (held?.isTombstone ?? true))
    if (isReplaced || isDeleted || offset < commonStart(range)) continue
    result.compactedRecords--
    addMismatch(result, counterpart === undefined && other.hasLaterGaps ? 'uncertain' : kind, offset)
  }
  unmatched.clear()
}

async function readLatest(
  log: ComparedLog,
  range: CopyRange,
  keys: UnmatchedKeys
): Promise<{ readonly latest: ReadonlyMap<string, LogRecord>; readonly hasLaterGaps: boolean }> {
  const latest = new Map<string, LogRecord>()
  const records = log.read(commonStart(range))
  for (let laterCount = 0; ;) {
    const { done: isDone, value } = await records.next()
    if (isDone) return { latest, hasLaterGaps: laterCount < value - range.end }
    if (value.key !== null && keys.has(value.key)) latest.set(value.key, value)
    if (value.offset >= range.end) laterCount++
  }
}

function addMismatch({ mismatches }: CopyComparison, kind: Mismatch, offset: number): void {
  const { count = 0, firstOffset = offset } = mismatches.get(kind) ?? {}
  mismatches.set(kind, { count: count + 1, firstOffset: Math.min(firstOffset, offset) })
}
