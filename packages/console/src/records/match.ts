// Matches text in records of any encoding: a string has the same bytes in JSON, MessagePack and Avro.
import type { RecordView } from '@streambus/protocol/records'
import type { Place } from './query.ts'

export type Match = (record: RecordView) => boolean

export function matcher(find: string, place: Place): Match {
  if (find === '') return () => true
  const wanted = Buffer.from(find)
  const inKey: Match = ({ key }) => key?.includes(wanted) === true
  const inValue: Match = ({ value }) => value?.includes(wanted) === true
  const inHeaders: Match = ({ headers }) =>
    headers.some(({ key, value }) => key.includes(find) || value?.includes(wanted) === true)
  if (place === 'key') return inKey
  if (place === 'value') return inValue
  if (place === 'headers') return inHeaders
  return record => inValue(record) || inKey(record) || inHeaders(record)
}

/** False when no record of a batch can match. Searching its bytes is faster than decoding each record. */
export function canMatch(batch: Buffer, isCompressed: boolean, find: string): boolean {
  return find === '' || isCompressed || batch.includes(find)
}
