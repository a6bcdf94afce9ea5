// Splits a body into the values of its records: the lines of a text, or the items of a JSON array.
import { itemsOf } from './json-source.ts'
import { checkCount, invalidRecords, type NewRecord, parsedJson, textOf } from './new-record.ts'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d

/** `where` names the value in an error. */
export type RecordOf = (value: Buffer, where?: string) => NewRecord

/** The text is not decoded, because a log line may have any bytes. Empty lines are skipped. */
export function* textLines(body: Buffer, recordOf: RecordOf): Generator<void, NewRecord[]> {
  const records: NewRecord[] = []
  for (let start = 0; start < body.length; ) {
    const lineFeedAt = body.indexOf(LINE_FEED, start)
    const end = lineFeedAt < 0 ? body.length : lineFeedAt
    const valueEnd = body[end - 1] === CARRIAGE_RETURN ? end - 1 : end
    if (valueEnd > start) checkCount(records.push(recordOf(body.subarray(start, valueEnd))))
    start = end + 1
    yield
  }
  return records
}

export function* arrayItems(body: Buffer, batchBytesMax: number, recordOf: RecordOf): Generator<void, NewRecord[]> {
  const text = textOf(body).trim()
  if (!text.startsWith('[') || !text.endsWith(']')) throw invalidRecords('the body must be a JSON array')
  const records: NewRecord[] = []
  for (const item of itemsOf(text)) {
    const where = `item ${records.length} of the array`
    parsedJson(item, where, batchBytesMax)
    checkCount(records.push(recordOf(Buffer.from(item), where)))
    yield
  }
  return records
}
