// Splits a body into the values of its records: the lines of a text, or the items of a JSON array.
import { isUtf8 } from 'node:buffer'
import { itemsOf } from './json-source.ts'
import { invalidRecords, type NewRecord, parsedJson, type Records, recordTooLarge, textOf } from './new-record.ts'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
/** The first byte of a UTF-8 byte-order mark. */
const BOM_START = 0xef

/** `where` names the value in an error. */
export type RecordOf = (value: Buffer, where?: string) => NewRecord

/** The text is not decoded, because a log line may have any bytes. Empty lines are skipped. */
export function* textLines(body: Buffer, recordOf: RecordOf): Records {
  for (const [start, end] of lineRanges(body, false)) yield recordOf(body.subarray(start, end))
}

/** Each line is checked, because `curl -d @FILE` removes the line breaks and would store one record. */
export function* jsonLines(body: Buffer, batchBytesMax: number, recordOf: RecordOf): Records {
  const isPlain = body[0] !== BOM_START && !body.includes(0) && isUtf8(body)
  const bytes = isPlain ? body : Buffer.from(textOf(body))
  let hint = '; with curl, send a file with --data-binary'
  for (const [start, end, number] of lineRanges(bytes, true)) {
    if (end - start > batchBytesMax) throw recordTooLarge(`line ${number}`)
    const line = bytes.toString('utf8', start, end)
    if (line.trim() === '') {
      yield
      continue
    }
    try {
      JSON.parse(line)
    } catch (error) {
      throw invalidRecords(`line ${number} is not one JSON value: ${(error as Error).message}${hint}`)
    }
    hint = ''
    yield recordOf(bytes.subarray(start, end))
  }
}

/** The lines that are not empty, without their LF or CRLF. */
function* lineRanges(bytes: Buffer, endsAtCr: boolean): Generator<[start: number, end: number, number: number]> {
  const next = (byte: number, from: number): number => {
    const index = bytes[from] === byte ? from : bytes.indexOf(byte, from)
    return index < 0 ? bytes.length : index
  }
  let lineFeedAt = -1
  let carriageReturnAt = endsAtCr ? -1 : bytes.length
  for (let start = 0, number = 1; start < bytes.length; number++) {
    if (lineFeedAt < start) lineFeedAt = next(LINE_FEED, start)
    if (carriageReturnAt < start) carriageReturnAt = next(CARRIAGE_RETURN, start)
    const lastAt = carriageReturnAt < lineFeedAt - 1 ? carriageReturnAt : lineFeedAt
    const end = lastAt === lineFeedAt && bytes[lastAt - 1] === CARRIAGE_RETURN ? lastAt - 1 : lastAt
    if (end > start) yield [start, end, number]
    start = lastAt + 1
  }
}

export function* arrayItems(body: Buffer, batchBytesMax: number, recordOf: RecordOf): Records {
  const text = textOf(body).trim()
  if (!text.startsWith('[') || !text.endsWith(']')) throw invalidRecords('the body must be a JSON array')
  let index = 0
  for (const item of itemsOf(text)) {
    const where = `item ${index++} of the array`
    parsedJson(item, where, batchBytesMax)
    yield recordOf(Buffer.from(item), where)
  }
}
