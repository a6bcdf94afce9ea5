// Checks the records of a very large batch in chunks, so that the event loop is not blocked.
import { unreachable } from '@streambus/base'
import type { RecordCheck } from './check-records.ts'
import { RecordCursor } from './record-cursor.ts'

/** Yields to the event loop between chunks. Returns null if the caller may continue immediately. */
export type Pause = () => Promise<void> | null

/** Validates records that arrive in chunks of any size. Throws the errors of `chunks` and `RecordCheck`. */
export async function checkParts(check: RecordCheck, chunks: AsyncIterable<Buffer>, pause: Pause): Promise<void> {
  const parser = new StreamingRecordParser(check)
  for await (const chunk of chunks) {
    parser.push(chunk)
    await pause()
  }
  parser.end()
}

/** The steps of parsing a record. Each reads some varints, then skips a payload. */
const ParseStep = { KEY: 0, VALUE: 1, HEADERS: 2, HEADER_KEY: 3, HEADER_VALUE: 4 } as const
type ParseStep = (typeof ParseStep)[keyof typeof ParseStep]

/** The most bytes that a step reads before its payload: length, attributes, two deltas and key length. */
const STEP_BYTES_MAX = 26

/** A streaming parser that keeps only the current chunk in memory, even if a record spans several. */
class StreamingRecordParser {
  readonly #check: RecordCheck
  #step: ParseStep = ParseStep.KEY
  #index = 0
  #headersLeft = 0
  /** The end of the previous chunk, which may have been too short for the next `ParseStep`. */
  #unparsedBytes: Buffer = Buffer.alloc(0)
  /**
   * The positions of the next step and the record's end, relative to `#unparsedBytes`. Both may be in a later chunk.
   */
  #position = 0
  #recordEnd = 0

  constructor(check: RecordCheck) {
    this.#check = check
  }

  push(chunk: Buffer): void {
    const bytes = this.#unparsedBytes.length === 0 ? chunk : Buffer.concat([this.#unparsedBytes, chunk])
    this.#parse(bytes, bytes.length - STEP_BYTES_MAX)
    const consumedBytes = Math.min(this.#position, bytes.length)
    this.#unparsedBytes = Buffer.from(bytes.subarray(consumedBytes))
    this.#position -= consumedBytes
    this.#recordEnd -= consumedBytes
  }

  end(): void {
    const bytes = this.#unparsedBytes
    const cursor = this.#parse(bytes, Number.POSITIVE_INFINITY)
    if (this.#position > bytes.length) cursor.fail('the record is truncated')
    cursor.index = -1
    if (this.#position < bytes.length) cursor.fail(`bytes follow the last of ${this.#index} records`)
  }

  /** Runs each `ParseStep` that starts at or before the byte position `lastStepStart`. */
  #parse(bytes: Buffer, lastStepStart: number): RecordCursor {
    const { recordCount } = this.#check
    const cursor = new RecordCursor(bytes, this.#position, bytes.length)
    while (cursor.at <= lastStepStart && this.#index < recordCount) {
      cursor.index = this.#index
      this.#runStep(cursor)
    }
    this.#position = cursor.at
    return cursor
  }

  #runStep(cursor: RecordCursor): void {
    switch (this.#step) {
      case ParseStep.KEY:
        this.#recordEnd = this.#check.begin(cursor, this.#index)
        this.#step = ParseStep.VALUE
        return
      case ParseStep.VALUE:
        cursor.skip(cursor.varint(), this.#recordEnd)
        this.#step = ParseStep.HEADERS
        return
      case ParseStep.HEADERS:
        this.#headersLeft = cursor.headerCount(this.#recordEnd)
        break
      case ParseStep.HEADER_KEY:
        cursor.skipHeaderKey(this.#recordEnd)
        this.#step = ParseStep.HEADER_VALUE
        return
      case ParseStep.HEADER_VALUE:
        cursor.skip(cursor.varint(), this.#recordEnd)
        this.#headersLeft--
        break
      default:
        unreachable(this.#step)
    }
    if (this.#headersLeft > 0) {
      this.#step = ParseStep.HEADER_KEY
      return
    }
    if (cursor.at !== this.#recordEnd) cursor.fail('its fields do not match its declared length')
    this.#index++
    this.#step = ParseStep.KEY
  }
}
