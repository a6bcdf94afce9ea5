// The checkpoint of a redrive, and its text form (the cursor). Brokers store only the redrive's producer state.
import { isNonNegativeInteger } from '../http.ts'
import type { RecordPosition } from './record-json.ts'

export const CURSOR_PREFIX = 'redrive:'

export type Range = readonly [partition: number, next: number, end: number]

export interface Checkpoint {
  /** Identifies the source topic, target topic and filter for which the cursor is valid. */
  readonly selection: string
  /** The source and target topic ids: offsets and sequences are invalid in a recreated topic. */
  readonly topicIds: readonly (string | null)[]
  readonly producerId: number
  /** The target's partition count at the start, so that a record always maps to the same partition. */
  readonly targetCount: number
  /** The source offsets that remain, by ascending partition. */
  readonly ranges: readonly Range[]
  /** The next producer sequence number of each target partition that has records of this redrive. */
  readonly sequences: readonly (readonly [partition: number, next: number])[]
  /** The checkpoint's time in epoch milliseconds. Any write that `sequences` does not cover happened later. */
  readonly atMs: number
  /** The number of source offsets in all ranges when the redrive started. */
  readonly total: number
  /** The records that had been reported as written. */
  readonly sent: number
  readonly expired: number
  readonly skipped: readonly (readonly [partition: number, offset: number])[]
}

export function cursorText(checkpoint: Checkpoint): string {
  return CURSOR_PREFIX + Buffer.from(JSON.stringify(checkpoint)).toString('base64url')
}

/** Returns null if `text` is not a valid cursor. */
export function readCursor(text: string): Checkpoint | null {
  let fields: Partial<Record<keyof Checkpoint, unknown>> | null
  try {
    fields = JSON.parse(Buffer.from(text.slice(CURSOR_PREFIX.length), 'base64url').toString()) as typeof fields
  } catch {
    return null
  }
  const { selection, producerId, targetCount, ranges, sequences, atMs, total, sent, expired, skipped } = fields ?? {}
  const isValid =
    text.startsWith(CURSOR_PREFIX) &&
    typeof selection === 'string' &&
    Array.isArray(fields?.topicIds) &&
    [producerId, targetCount, atMs, total, sent, expired].every(isNonNegativeInteger) &&
    targetCount !== 0 &&
    isTable(ranges, 3) &&
    ranges.every(([partition = 0], index) => partition > (ranges[index - 1]?.[0] ?? -1)) &&
    isTable(sequences, 2) &&
    sequences.every(([, next = 0]) => next < 2 ** 31) &&
    isTable(skipped, 2)
  return isValid ? (fields as Checkpoint) : null
}

/** Whether a redrive sends `a` after `b`: records are ordered by partition, then by offset. */
export function isAfter(a: RecordPosition, b: RecordPosition): boolean {
  return a.partition === b.partition ? a.offset > b.offset : a.partition > b.partition
}

export function isTable(value: unknown, columns: number): value is readonly (readonly number[])[] {
  return (
    Array.isArray(value) &&
    value.every(row => Array.isArray(row) && row.length === columns && row.every(isNonNegativeInteger))
  )
}
