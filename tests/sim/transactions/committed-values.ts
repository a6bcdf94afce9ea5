// Reads the records of committed transactions out of an answer to Fetch, as clients with read_committed do.
import { committedBatches } from '@streambus/client'
import { isControl, readRecords } from '@streambus/protocol/records'

export function committedValues(
  records: Buffer,
  aborted: readonly { readonly producerId: number; readonly firstOffset: number }[]
): string[] {
  return committedBatches({ records, abortedTransactions: [...aborted] })
    .flatMap(batch => (isControl(batch, 0) ? [] : readRecords(batch)))
    .map(({ value }) => String(value))
}
