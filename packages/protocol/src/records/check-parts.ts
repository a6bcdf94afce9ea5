// Checks the records of a very large batch part by part, so that the event loop is not blocked.
import { unreachable } from '@streambus/base'
import type { RecordCheck } from './check-records.ts'
import { RecordCursor } from './record-cursor.ts'

/** Yields to the event loop between chunks. Returns null if the caller may continue immediately. */
export type Pause = () => Promise<void> | null

/** Validates records that arrive in chunks of any size. Throws the errors of `parts` and `RecordCheck`. */
export async function checkParts(check: RecordCheck, parts: AsyncIterable<Buffer>, pause: Pause): Promise<void> {
  const parser = new StreamingRecordParser(check)
  for await (const part of parts) {
    parser.push(part)
    await pause()
  }
  parser.end()
}

/** The steps of parsing a record. Each reads some varints, then skips a payload. */
const Step = { KEY: 0, VALUE: 1, HEADERS: 2, HEADER_KEY: 3, HEADER_VALUE: 4 } as const
type Step = (typeof Step)[keyof typeof Step]

/** The most bytes that a step reads before its payload: length, attributes, two deltas and key length. */
const STEP_BYTES_MAX = 26

/** A streaming parser that keeps only the current chunk in memory, even if a record spans several. */
class StreamingRecordParser {
  readonly #check: RecordCheck
  #step: Step = Step.KEY
  #index = 0
  #headersLeft = 0
  /** The unparsed end of the last chunk, which was too short for a step. */
  #rest: Buffer = Buffer.alloc(0)
  /** Where the next step and the end of the record are, counted from where `#rest` begins. Both may be far ahead. */
  #at = 0
  #recordEnd = 0

  constructor(check: RecordCheck) {
    this.#check = check
  }

  push(part: Buffer): void {
    const bytes = this.#rest.length === 0 ? part : Buffer.concat([this.#rest, part])
    this.#parse(bytes, bytes.length - STEP_BYTES_MAX)
    const used = Math.min(this.#at, bytes.length)
    this.#rest = Buffer.from(bytes.subarray(used))
    this.#at -= used
    this.#recordEnd -= used
  }

  end(): void {
    const bytes = this.#rest
    const cursor = this.#parse(bytes, Number.POSITIVE_INFINITY)
    if (this.#at > bytes.length) cursor.fail('the record is truncated')
    cursor.index = -1
    if (this.#at < bytes.length) cursor.fail(`bytes follow the last of ${this.#index} records`)
  }

  /** Runs the steps that start at or before `lastAt`. */
  #parse(bytes: Buffer, lastAt: number): RecordCursor {
    const { recordCount } = this.#check
    const cursor = new RecordCursor(bytes, this.#at, bytes.length)
    while (cursor.at <= lastAt && this.#index < recordCount) {
      cursor.index = this.#index
      this.#runStep(cursor)
    }
    this.#at = cursor.at
    return cursor
  }

  #runStep(cursor: RecordCursor): void {
    switch (this.#step) {
      case Step.KEY:
        this.#recordEnd = this.#check.begin(cursor, this.#index)
        this.#step = Step.VALUE
        return
      case Step.VALUE:
        cursor.skip(cursor.varint(), this.#recordEnd)
        this.#step = Step.HEADERS
        return
      case Step.HEADERS:
        this.#headersLeft = cursor.headerCount(this.#recordEnd)
        break
      case Step.HEADER_KEY:
        cursor.skipHeaderKey(this.#recordEnd)
        this.#step = Step.HEADER_VALUE
        return
      case Step.HEADER_VALUE:
        cursor.skip(cursor.varint(), this.#recordEnd)
        this.#headersLeft--
        break
      default:
        unreachable(this.#step)
    }
    if (this.#headersLeft > 0) {
      this.#step = Step.HEADER_KEY
      return
    }
    if (cursor.at !== this.#recordEnd) cursor.fail('its fields do not match its declared length')
    this.#index++
    this.#step = Step.KEY
  }
}
