// Checks every record of a batch against the rules of its topic, and lists the invalid records.
import { NONE } from './batch-header.ts'
import type { RecordError } from './invalid-record-error.ts'
import type { RecordCursor } from './record-cursor.ts'

export interface RecordRules {
  readonly recordCount: number
  readonly baseTimestamp: number
  readonly isKeyRequired: boolean
  /** The inclusive range of allowed timestamps. NONE is always allowed. */
  readonly timestampMin: number
  readonly timestampMax: number
}

/** Invalid records beyond this number are counted but not listed. */
const RECORD_ERRORS_MAX = 100
/** The zigzag encoding of −1. */
const NULL_LENGTH = 1
/** The most bytes that `#runFastPath` reads before a key: attributes (1), offset delta (3), three varints (2 each). */
const RECORD_PREFIX_BYTES_MAX = 10
const MISSING_KEY_MESSAGE = 'a compacted topic needs a key'

/**
 * Validates the records of one batch. Malformed bytes throw MalformedRecords. Violations of the topic's rules are
 * collected, so that the response can list them all.
 */
export class RecordCheck {
  /** The largest timestamp seen. */
  maxTimestamp: number = NONE
  readonly errors: RecordError[] = []
  errorCount = 0
  hasTimestampError = false
  readonly #rules: RecordRules

  constructor(rules: RecordRules) {
    this.#rules = rules
  }

  get recordCount(): number {
    return this.#rules.recordCount
  }

  /** For streaming validation: checks a record up to the end of its key, and returns the record's end position. */
  begin(cursor: RecordCursor, index: number): number {
    const { baseTimestamp, isKeyRequired, timestampMin, timestampMax } = this.#rules
    const length = cursor.varint()
    const recordEnd = cursor.at + length
    if (length < 0) cursor.fail(`length ${length} is negative`)
    cursor.byte()
    const timestamp = baseTimestamp + cursor.varlong()
    if (cursor.varint() !== index) cursor.fail('its offset delta is not its position in the batch')
    const keyBytes = cursor.varint()
    cursor.skip(keyBytes, recordEnd)
    if (keyBytes < 0 && isKeyRequired) this.#addError(index, MISSING_KEY_MESSAGE)
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
    if ((timestamp > timestampMax || timestamp < timestampMin) && timestamp !== NONE)
      this.#addTimestampError(index, timestamp)
    return recordEnd
  }

  /** The cursor must span exactly the batch's records. */
  run(cursor: RecordCursor): void {
    const { recordCount } = this.#rules
    for (let index = this.#runFastPath(cursor, 0); index < recordCount; index = this.#runFastPath(cursor, index + 1)) {
      cursor.index = index
      this.#check(cursor, index)
    }
    cursor.index = NONE
    if (cursor.at !== cursor.end)
      cursor.fail(`${cursor.end - cursor.at} bytes follow the last of ${recordCount} records`)
  }

  /**
   * The fast path, at a third of the cost of `#check`: skips valid records whose varints are short, as in nearly all
   * small records. Returns the index of the first other record, and leaves the cursor there.
   */
  #runFastPath(cursor: RecordCursor, index: number): number {
    const { recordCount, baseTimestamp, isKeyRequired, timestampMin, timestampMax } = this.#rules
    const { bytes, end } = cursor
    let { maxTimestamp } = this
    let recordStart = cursor.at
    for (; index < recordCount; index++) {
      let at = recordStart
      if (at + RECORD_PREFIX_BYTES_MAX > end) break
      let zigzag = bytes[at++] as number
      if (zigzag >= 0x80) zigzag = (zigzag & 0x7f) | ((bytes[at++] as number) << 7)
      const recordEnd = at + (zigzag >>> 1)
      if ((zigzag & 1) !== 0 || zigzag >= 0x4000 || recordEnd > end) break
      at++
      zigzag = bytes[at++] as number
      if (zigzag >= 0x80) zigzag = (zigzag & 0x7f) | ((bytes[at++] as number) << 7)
      const timestamp = baseTimestamp + ((zigzag >>> 1) ^ -(zigzag & 1))
      if (zigzag >= 0x4000 || timestamp > timestampMax || timestamp < timestampMin) break
      zigzag = bytes[at++] as number
      if (zigzag >= 0x80) zigzag = (zigzag & 0x7f) | ((bytes[at++] as number) << 7)
      // The offset delta needs a third byte in batches of more than 8,192 records, which are common.
      if (zigzag >= 0x4000) zigzag = (zigzag & 0x3fff) | ((bytes[at++] as number) << 14)
      if (zigzag !== index << 1 || zigzag >= 0x200000) break
      zigzag = bytes[at++] as number
      if (zigzag >= 0x80) zigzag = (zigzag & 0x7f) | ((bytes[at++] as number) << 7)
      if (zigzag === NULL_LENGTH ? isKeyRequired : (zigzag & 1) !== 0 || zigzag >= 0x4000) break
      at += zigzag >>> 1
      if (at + 2 >= recordEnd) break
      zigzag = bytes[at++] as number
      if (zigzag >= 0x80) zigzag = (zigzag & 0x7f) | ((bytes[at++] as number) << 7)
      if ((zigzag & 1) !== 0 || zigzag >= 0x4000) break
      at += zigzag >>> 1
      if (at >= recordEnd) break
      if (bytes[at] === 0) at++
      else at = this.#skipHeaders(cursor, { index, at, recordEnd })
      if (at !== recordEnd) break
      if (timestamp > maxTimestamp) maxTimestamp = timestamp
      recordStart = recordEnd
    }
    this.maxTimestamp = maxTimestamp
    cursor.at = recordStart
    return index
  }

  #skipHeaders(cursor: RecordCursor, record: { index: number; at: number; recordEnd: number }): number {
    cursor.index = record.index
    cursor.at = record.at
    cursor.skipHeaders(cursor.varint(), record.recordEnd)
    return cursor.at
  }

  #check(cursor: RecordCursor, index: number): void {
    const { baseTimestamp, isKeyRequired, timestampMin, timestampMax } = this.#rules
    const length = cursor.varint()
    const recordEnd = cursor.at + length
    if (length < 0 || recordEnd > cursor.end) cursor.fail(`length ${length} is beyond the end of the batch`)
    // Record attributes are unused.
    cursor.byte()
    const timestamp = baseTimestamp + cursor.varlong()
    if (cursor.varint() !== index) cursor.fail('its offset delta is not its position in the batch')
    const keyBytes = cursor.varint()
    cursor.skip(keyBytes, recordEnd)
    cursor.skip(cursor.varint(), recordEnd)
    cursor.skipHeaders(cursor.varint(), recordEnd)
    if (cursor.at !== recordEnd) cursor.fail('its fields do not match its declared length')
    if (keyBytes < 0 && isKeyRequired) this.#addError(index, MISSING_KEY_MESSAGE)
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
    if ((timestamp > timestampMax || timestamp < timestampMin) && timestamp !== NONE)
      this.#addTimestampError(index, timestamp)
  }

  #addError(index: number, message: string): void {
    this.errorCount++
    if (this.errors.length < RECORD_ERRORS_MAX) this.errors.push({ index, message })
  }

  #addTimestampError(index: number, timestamp: number): void {
    const { timestampMin, timestampMax } = this.#rules
    this.hasTimestampError = true
    this.#addError(
      index,
      `timestamp ${timestamp} is outside ${timestampMin} … ${timestampMax} (milliseconds since 1970)`
    )
  }
}
