// Extracts the records of committed transactions from a Fetch response, as a read_committed consumer does.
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
