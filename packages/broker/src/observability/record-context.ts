// Finds the producer's trace context in a batch without parsing its records.
import { CODEC_BITS, RECORDS_START, readAttributes } from '@streambus/protocol/records'
import { parseTraceparent, TRACEPARENT_BYTES, type TraceContext } from './trace-context.ts'

/** The encoded start of a traceparent record header: key length, key and value length. Lengths are zigzag varints. */
const HEADER = Buffer.concat([
  Buffer.from([11 << 1]),
  Buffer.from('traceparent'),
  Buffer.from([TRACEPARENT_BYTES << 1])
])
/** Only the start of a batch is searched, so headers after a larger key or value are not found. */
const SEARCHED_BYTES = 4096

/**
 * Finds the first traceparent header in a record batch without parsing the records, in a few hundred nanoseconds. Null
 * if the batch is compressed or has no such header.
 */
export function producerContext(batch: Buffer): TraceContext | null {
  if (batch.length <= RECORDS_START || (readAttributes(batch, 0) & CODEC_BITS) !== 0) return null
  const searched = batch.subarray(RECORDS_START, RECORDS_START + SEARCHED_BYTES)
  const at = searched.indexOf(HEADER)
  if (at === -1) return null
  const start = at + HEADER.length
  return parseTraceparent(searched.toString('latin1', start, start + TRACEPARENT_BYTES))
}
