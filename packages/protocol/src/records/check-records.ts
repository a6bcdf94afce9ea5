// Checks every record of a batch against the rules of its topic, and lists those at fault.
import { NONE } from './batch-header.ts'
import type { RecordError } from './batch-refused.ts'
import type { RecordCursor } from './record-cursor.ts'

export interface RecordRules {
  readonly recordCount: number
  readonly baseTimestamp: number
  readonly isKeyRequired: boolean
  /** Allowed timestamps besides NONE, both included. */
  readonly timestampMin: number
  readonly timestampMax: number
}

/** More than this many single records at fault are counted but not listed. */
const RECORD_ERRORS_MAX = 100
/** −1 as it is written. */
const NULL_LENGTH = 1
/**
 * Maximum bytes before the key in a record that `#runPlain` checks: one is for the attributes, three for the offset.
 */
const LENGTHS_BYTES_MAX = 10
const KEY_MISSING = 'a compacted topic needs a key'

/**
 * Goes through all records of one batch and says what is wrong with them. Bytes that are not records end it with
 * MalformedRecords; a record that the topic does not take is noted and the walk goes on, so that the producer hears of
 * all.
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

  /** For who has a record in parts: reads from its length up to its key, passes over that, returns where it ends. */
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
    if (keyBytes < 0 && isKeyRequired) this.#note(index, KEY_MISSING)
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
    if ((timestamp > timestampMax || timestamp < timestampMin) && timestamp !== NONE)
      this.#noteTimestamp(index, timestamp)
    return recordEnd
  }

  /** The cursor must stand at the first record and end with the last one. */
  run(cursor: RecordCursor): void {
    const { recordCount } = this.#rules
    for (let index = this.#runPlain(cursor, 0); index < recordCount; index = this.#runPlain(cursor, index + 1)) {
      cursor.index = index
      this.#check(cursor, index)
    }
    cursor.index = NONE
    if (cursor.at !== cursor.end)
      cursor.fail(`${cursor.end - cursor.at} bytes follow the last of ${recordCount} records`)
  }

  /**
   * Passes over records from `index` on, as long as `#check` would find nothing wrong with them and their numbers take
   * at most two bytes. Nearly all small records are like that, and this costs them a third. Returns the index of the
   * first that is not, where the cursor then stands.
   */
  #runPlain(cursor: RecordCursor, index: number): number {
    const { recordCount, baseTimestamp, isKeyRequired, timestampMin, timestampMax } = this.#rules
    const { bytes, end } = cursor
    let { maxTimestamp } = this
    let recordStart = cursor.at
    for (; index < recordCount; index++) {
      let at = recordStart
      if (at + LENGTHS_BYTES_MAX > end) break
      let number = bytes[at++] as number
      if (number >= 0x80) number = (number & 0x7f) | ((bytes[at++] as number) << 7)
      const recordEnd = at + (number >>> 1)
      if ((number & 1) !== 0 || number >= 0x4000 || recordEnd > end) break
      at++
      number = bytes[at++] as number
      if (number >= 0x80) number = (number & 0x7f) | ((bytes[at++] as number) << 7)
      const timestamp = baseTimestamp + ((number >>> 1) ^ -(number & 1))
      if (number >= 0x4000 || timestamp > timestampMax || timestamp < timestampMin) break
      number = bytes[at++] as number
      if (number >= 0x80) number = (number & 0x7f) | ((bytes[at++] as number) << 7)
      // Batches of more than 8,192 records are not rare.
      if (number >= 0x4000) number = (number & 0x3fff) | ((bytes[at++] as number) << 14)
      if (number !== index << 1 || number >= 0x200000) break
      number = bytes[at++] as number
      if (number >= 0x80) number = (number & 0x7f) | ((bytes[at++] as number) << 7)
      if (number === NULL_LENGTH ? isKeyRequired : (number & 1) !== 0 || number >= 0x4000) break
      at += number >>> 1
      if (at + 2 >= recordEnd) break
      number = bytes[at++] as number
      if (number >= 0x80) number = (number & 0x7f) | ((bytes[at++] as number) << 7)
      if ((number & 1) !== 0 || number >= 0x4000) break
      at += number >>> 1
      if (at >= recordEnd) break
      if (bytes[at] === 0) at++
      else at = this.#passHeaders(cursor, { index, at, recordEnd })
      if (at !== recordEnd) break
      if (timestamp > maxTimestamp) maxTimestamp = timestamp
      recordStart = recordEnd
    }
    this.maxTimestamp = maxTimestamp
    cursor.at = recordStart
    return index
  }

  #passHeaders(cursor: RecordCursor, record: { index: number; at: number; recordEnd: number }): number {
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
    // Attributes: none are defined, and nobody looks at them.
    cursor.byte()
    const timestamp = baseTimestamp + cursor.varlong()
    if (cursor.varint() !== index) cursor.fail('its offset delta is not its position in the batch')
    const keyBytes = cursor.varint()
    cursor.skip(keyBytes, recordEnd)
    cursor.skip(cursor.varint(), recordEnd)
    cursor.skipHeaders(cursor.varint(), recordEnd)
    if (cursor.at !== recordEnd) cursor.fail('its fields do not match its declared length')
    if (keyBytes < 0 && isKeyRequired) this.#note(index, KEY_MISSING)
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
    if ((timestamp > timestampMax || timestamp < timestampMin) && timestamp !== NONE)
      this.#noteTimestamp(index, timestamp)
  }

  #note(index: number, message: string): void {
    this.errorCount++
    if (this.errors.length < RECORD_ERRORS_MAX) this.errors.push({ index, message })
  }

  #noteTimestamp(index: number, timestamp: number): void {
    const { timestampMin, timestampMax } = this.#rules
    this.hasTimestampError = true
    this.#note(index, `timestamp ${timestamp} is outside ${timestampMin} … ${timestampMax} (milliseconds since 1970)`)
  }
}
