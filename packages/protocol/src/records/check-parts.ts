// Checks the records of a very large batch part by part, so that the event loop is not blocked.
import { unreachable } from '@streambus/base'
import type { RecordCheck } from './check-records.ts'
import { RecordCursor } from './record-cursor.ts'

/** Resolves when the next part may be worked on; null: at once. */
export type Pause = () => Promise<void> | null

/** Goes through all records, which come in `parts` of any size. Throws what those and `RecordCheck` throw. */
export async function checkParts(check: RecordCheck, parts: AsyncIterable<Buffer>, pause: Pause): Promise<void> {
  const walk = new PartWalk(check)
  for await (const part of parts) {
    walk.push(part)
    await pause()
  }
  walk.end()
}

/** A record is a row of these, each some varints and then bytes to pass over. */
const Step = { KEY: 0, VALUE: 1, HEADERS: 2, HEADER_KEY: 3, HEADER_VALUE: 4 } as const
type Step = (typeof Step)[keyof typeof Step]

/** No step has more before what it passes over: length, attributes, two deltas, the key's length. */
const STEP_BYTES_MAX = 26

/** Holds no more than the part at hand, also of a record that is longer. */
class PartWalk {
  readonly #check: RecordCheck
  #step: Step = Step.KEY
  #index = 0
  #headersLeft = 0
  /** Read, but not yet enough for a step. */
  #rest: Buffer = Buffer.alloc(0)
  /** Where the next step and the end of the record are, counted from where `#rest` begins. Both may be far ahead. */
  #at = 0
  #recordEnd = 0

  constructor(check: RecordCheck) {
    this.#check = check
  }

  push(part: Buffer): void {
    const bytes = this.#rest.length === 0 ? part : Buffer.concat([this.#rest, part])
    this.#walk(bytes, bytes.length - STEP_BYTES_MAX)
    const used = Math.min(this.#at, bytes.length)
    this.#rest = Buffer.from(bytes.subarray(used))
    this.#at -= used
    this.#recordEnd -= used
  }

  end(): void {
    const bytes = this.#rest
    const cursor = this.#walk(bytes, Number.POSITIVE_INFINITY)
    if (this.#at > bytes.length) cursor.fail('the record is truncated')
    cursor.index = -1
    if (this.#at < bytes.length) cursor.fail(`bytes follow the last of ${this.#index} records`)
  }

  /** Steps begin at `lastAt` at the latest. */
  #walk(bytes: Buffer, lastAt: number): RecordCursor {
    const { recordCount } = this.#check
    const cursor = new RecordCursor(bytes, this.#at, bytes.length)
    while (cursor.at <= lastAt && this.#index < recordCount) {
      cursor.index = this.#index
      this.#take(cursor)
    }
    this.#at = cursor.at
    return cursor
  }

  #take(cursor: RecordCursor): void {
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
