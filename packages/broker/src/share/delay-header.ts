// Reads the header that delays a record.
import { DELAY_HEADER, DELAY_MS_MAX } from '@streambus/protocol'
import type { RecordHeader } from '@streambus/protocol/records'

const SHOWN_BYTES_MAX = 40

/** The delay in milliseconds, or what is wrong with the header. The last of several headers counts, as in Kafka. */
export function delayOf(headers: readonly RecordHeader[]): number | { readonly problem: string } {
  const value = headers.findLast(({ key }) => key === DELAY_HEADER)?.value
  if (value === undefined || value === null) return 0
  const text = value.toString('utf8', 0, SHOWN_BYTES_MAX)
  const delayMs = value.length <= SHOWN_BYTES_MAX && /^\s*\d+(\.\d+)?\s*$/.test(text) ? Math.ceil(Number(text)) : null
  if (delayMs !== null && delayMs <= DELAY_MS_MAX) return delayMs
  return { problem: `${DELAY_HEADER} is ${JSON.stringify(text)}: must be decimal text from 0 to ${DELAY_MS_MAX}` }
}
