// Splits the records of a whole image into Raft entries or snapshot chunks of bounded size.
import type { MetadataRecord } from './records.ts'

/** A remote segment counts as a record, since it is about as large. */
const RECORDS_PER_PIECE = 1_000

export function* piecesOf(records: readonly MetadataRecord[]): Generator<readonly MetadataRecord[]> {
  let start = 0
  let count = 0
  for (const [at, record] of records.entries()) {
    count += record.type === 'remote-log' ? 1 + record.added.length : 1
    if (count < RECORDS_PER_PIECE && at < records.length - 1) continue
    yield records.slice(start, at + 1)
    start = at + 1
    count = 0
  }
}
