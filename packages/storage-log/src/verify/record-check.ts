// Checks the structure of stored records, independently of the code that validates produced ones.
import { RECORD_BYTES_MIN, VarintCursor } from '../segment/stored-batch.ts'

const VARINT_BYTES_MAX = 5
const VARLONG_BYTES_MAX = 10

export interface RecordBounds {
  readonly count: number
  readonly lastOffsetDelta: number
  readonly baseTimestamp: number
  /** The upper bound for the timestamps of the batch's records. */
  readonly maxTimestamp: number
}

/**
 * Checks that decompressed records match their batch header. One instance serves all batches, and allocates nothing per
 * record. Offset deltas need only increase, because compaction removes records.
 */
export class RecordCheck {
  /** The problem found by the last `run`, or null. */
  problem: string | null = null
  /** The index of the record being checked. */
  index = 0
  #cursor = new VarintCursor(Buffer.alloc(0))
  #bytes: Buffer = Buffer.alloc(0)
  #count = 0

  /** Checks the records of one batch, and sets `problem`. */
  run(records: Buffer, bounds: RecordBounds): void {
    this.problem = null
    this.index = 0
    this.#count = bounds.count
    this.#bytes = records
    this.#cursor = new VarintCursor(records)
    if (bounds.count * RECORD_BYTES_MIN > records.length) {
      this.problem = `${records.length} bytes cannot hold ${bounds.count} records`
      return
    }
    let lastDelta = -1
    for (; this.index < bounds.count && this.problem === null; this.index++)
      lastDelta = this.#checkRecord(bounds, lastDelta)
    const remainingBytes = records.length - this.#cursor.position
    if (this.problem === null && remainingBytes !== 0)
      this.#fail(`${remainingBytes} bytes follow the last of ${bounds.count} records`)
  }

  #checkRecord(bounds: RecordBounds, lastDelta: number): number {
    const cursor = this.#cursor
    const length = this.#readVarint(this.#bytes.length)
    const end = cursor.position + length
    if (this.problem !== null) return lastDelta
    if (length < 0 || end > this.#bytes.length) return this.#fail(`its length ${length} exceeds the batch`)
    if (this.#bytes[cursor.position] !== 0)
      return this.#fail(`its attributes are ${this.#bytes[cursor.position]}, not 0`)
    cursor.position++
    const timestamp = bounds.baseTimestamp + this.#readVarint(end, VARLONG_BYTES_MAX)
    const delta = this.#readVarint(end)
    this.#skipField(end, 'key')
    this.#skipField(end, 'value')
    this.#checkHeaders(end)
    if (this.problem !== null) return lastDelta
    if (cursor.position !== end) return this.#fail('its fields do not match its declared length')
    if (delta <= lastDelta || delta > bounds.lastOffsetDelta) {
      return this.#fail(`its offset delta ${delta} is outside ${lastDelta + 1} … ${bounds.lastOffsetDelta}`)
    }
    if (timestamp > bounds.maxTimestamp) {
      return this.#fail(`its timestamp ${timestamp} is above ${bounds.maxTimestamp}, the batch's maximum`)
    }
    return delta
  }

  #checkHeaders(end: number): void {
    const count = this.#readVarint(end)
    if (this.problem === null && (count < 0 || count * 2 > end - this.#cursor.position)) {
      this.#fail(`it cannot hold ${count} headers`)
    }
    for (let header = 0; header < count && this.problem === null; header++) {
      this.#skipField(end, 'key of a header', 0)
      this.#skipField(end, 'value of a header')
    }
  }

  /** Skips a length-prefixed field. A length of −1 means null. */
  #skipField(end: number, fieldName: string, minLength = -1): void {
    if (this.problem !== null) return
    const length = this.#readVarint(end)
    if (this.problem !== null) return
    if (length < minLength || this.#cursor.position + length > end)
      this.#fail(`the length ${length} of its ${fieldName} is wrong`)
    else if (length > 0) this.#cursor.position += length
  }

  #readVarint(end: number, bytesMax = VARINT_BYTES_MAX): number {
    if (this.problem !== null) return 0
    const from = this.#cursor.position
    const value = this.#cursor.varint()
    const isTerminated = ((this.#bytes[this.#cursor.position - 1] ?? 0x80) & 0x80) === 0
    if (this.#cursor.position > end) this.#fail('a number reaches beyond its end')
    else if (!isTerminated || this.#cursor.position - from > bytesMax) this.#fail('a number has too many bytes')
    return value
  }

  #fail(problem: string): number {
    this.problem = this.index < this.#count ? `record ${this.index}: ${problem}` : problem
    return -1
  }
}
