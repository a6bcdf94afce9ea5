// Reads record batch headers for the load test, independently of the broker's own code. A tally that shared the
// broker's code would share its mistakes.
const LENGTH_AT = 8
const ATTRIBUTES_AT = 21
const PRODUCER_ID_AT = 43
const PRODUCER_EPOCH_AT = 51
const BASE_SEQUENCE_AT = 53
const COUNT_AT = 57
const HEADER_BYTES = 61
/** The base offset and the length field, which the batch length excludes. */
const LOG_OVERHEAD = 12
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

/** The header fields of a record batch. */
export interface Batch {
  readonly bytes: number
  readonly records: number
  readonly baseOffset: number
  readonly codec: string
  /** Null unless the producer is idempotent. */
  readonly sequence: { readonly producerId: bigint; readonly epoch: number; readonly base: number } | null
}

/** Ignores an incomplete batch at the end of the buffer. */
export function readBatches(buffer: Buffer): readonly Batch[] {
  const batches: Batch[] = []
  for (let at = 0; at + HEADER_BYTES <= buffer.length;) {
    const bytes = buffer.readInt32BE(at + LENGTH_AT) + LOG_OVERHEAD
    if (bytes < HEADER_BYTES || at + bytes > buffer.length) break
    const producerId = buffer.readBigInt64BE(at + PRODUCER_ID_AT)
    const [epoch, base] = [buffer.readInt16BE(at + PRODUCER_EPOCH_AT), buffer.readInt32BE(at + BASE_SEQUENCE_AT)]
    batches.push({
      bytes,
      records: buffer.readInt32BE(at + COUNT_AT),
      baseOffset: Number(buffer.readBigInt64BE(at)),
      codec: CODECS[buffer.readInt16BE(at + ATTRIBUTES_AT) & 7] ?? 'other',
      sequence: producerId < 0n ? null : { producerId, epoch, base }
    })
    at += bytes
  }
  return batches
}

export function sumOf(batches: readonly Batch[]): { readonly bytes: number; readonly records: number } {
  let [bytes, records] = [0, 0]
  for (const batch of batches) {
    bytes += batch.bytes
    records += batch.records
  }
  return { bytes, records }
}
