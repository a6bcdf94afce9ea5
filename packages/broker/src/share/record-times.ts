// Derives from a record's timestamp and headers when it was added, and how long it is delayed.
import { skippedMs, type TimeSkips } from '@streambus/base'
import { ADDED_HEADER, DELAY_HEADER, DELAY_MS_MAX, DUE_AHEAD_MS_MAX } from '@streambus/protocol'
import type { RecordView } from '@streambus/protocol/records'

const SHOWN_BYTES_MAX = 40

/** The times are on the scale of `DeliveryTime.wallMs`. */
export interface RecordTimes {
  readonly addedMs: number
  /** The record's timestamp, from which retention counts. */
  readonly timestampMs: number
  /** When the delay ends; 0 without a valid delay. */
  readonly dueMs: number
  /** Why the delay is invalid. */
  readonly problem: string | null
}

/** ADDED_HEADER takes precedence over DELAY_HEADER. The last of several headers counts, as in Kafka. */
export function recordTimes(
  { timestamp, headers }: Pick<RecordView, 'timestamp' | 'headers'>,
  nowMs: number,
  skips: TimeSkips
): RecordTimes {
  const added = headers.findLast(({ key }) => key === ADDED_HEADER)?.value ?? null
  const delay = headers.findLast(({ key }) => key === DELAY_HEADER)?.value ?? null
  const [delayMs, delayMsMax] =
    added === null
      ? [delay === null ? 0 : parseMs(delay), DELAY_MS_MAX]
      : [Math.max(0, timestamp - parseMs(added)), DUE_AHEAD_MS_MAX]
  const isValid = delayMs <= delayMsMax
  const aheadMs = added !== null && isValid ? delayMs : 0
  // Tests can advance the clock, and `nowMs` includes all such advances. Shift the timestamp by the advances made
  // before the record was added, so that only later ones age the record.
  const shiftMs = Math.floor(skippedMs(skips, 0) - skippedMs(skips, timestamp - aheadMs))
  const timestampMs = timestamp <= 0 ? nowMs : timestamp + shiftMs
  const addedMs = timestampMs - aheadMs
  const dueMs = isValid && delayMs > 0 ? Math.min(addedMs + delayMs, nowMs + delayMsMax) : 0
  return { addedMs, timestampMs, dueMs, problem: isValid ? null : problemOf(added, delay) }
}

/** NaN unless the value is decimal text. */
function parseMs(value: Buffer): number {
  const text = value.length <= SHOWN_BYTES_MAX ? value.toString() : ''
  return /^\s*\d+(\.\d+)?\s*$/.test(text) ? Math.ceil(Number(text)) : Number.NaN
}

function problemOf(added: Buffer | null, delay: Buffer | null): string {
  const text = JSON.stringify((added ?? delay)?.toString('utf8', 0, SHOWN_BYTES_MAX))
  return added === null
    ? `${DELAY_HEADER} is ${text}: must be decimal text from 0 to ${DELAY_MS_MAX}`
    : `${ADDED_HEADER} is ${text}: must be a decimal time, at most ${DUE_AHEAD_MS_MAX} ms before the record's timestamp`
}
