// Parses traceparent headers (W3C Trace Context), and finds the producer's header in a record batch.
import { CODEC_BITS, RECORDS_START, readAttributes } from '@streambus/protocol/records'

/** The content of a traceparent header (W3C Trace Context). Ids are lower-case hexadecimal. */
export interface TraceContext {
  /** The trace id: 32 hexadecimal digits, not all zero. */
  readonly traceId: string
  /** The span id: 16 hexadecimal digits, not all zero. */
  readonly spanId: string
  readonly isSampled: boolean
}

/** The length of a version 00 header. */
const TRACEPARENT_BYTES = 55

const TRACEPARENT_PATTERN = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})/
const INVALID_VERSION = 'ff'

/** Parses a header, or returns null if it is invalid. The additional fields of later versions are ignored. */
export function parseTraceparent(text: string): TraceContext | null {
  const match = TRACEPARENT_PATTERN.exec(text)
  if (match === null) return null
  const [, version, traceId = '', spanId = '', flags = ''] = match
  if (version === INVALID_VERSION || (version === '00' && text.length !== TRACEPARENT_BYTES)) return null
  if (/^0+$/.test(traceId) || /^0+$/.test(spanId)) return null
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 }
}

/** The encoded start of a traceparent record header: key length, key and value length. Lengths are zigzag varints. */
const HEADER_PREFIX = Buffer.concat([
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
  const searchWindow = batch.subarray(RECORDS_START, RECORDS_START + SEARCHED_BYTES)
  const headerPosition = searchWindow.indexOf(HEADER_PREFIX)
  if (headerPosition === -1) return null
  const start = headerPosition + HEADER_PREFIX.length
  return parseTraceparent(searchWindow.toString('latin1', start, start + TRACEPARENT_BYTES))
}
