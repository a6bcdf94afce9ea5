import { expect, test } from 'vitest'
import { compactionVerdict, compatibilityVerdict, streamsVerdict } from './verdicts.ts'

const STREAMS = 'recordGenerated=750\nrecordProcessed=750\nALL-RECORDS-DELIVERED\nSUCCESS\n'
const COMPACTION = `500 rows of data produced, 110 rows of data consumed (78.0% reduction).
Validated 90 values, 0 mismatches.
Data verification is completed
`

test.each([
  ['duplicates', streamsVerdict, STREAMS, 'Processed=750', 'Processed=751'],
  ['no input', streamsVerdict, STREAMS, '750', '0'],
  ['missing records', streamsVerdict, STREAMS, 'ALL-RECORDS-DELIVERED', 'missedRecords=1'],
  ['a wrong aggregate', streamsVerdict, STREAMS, 'SUCCESS', 'FAILURE'],
  ['no compaction', compactionVerdict, COMPACTION, '110', '500'],
  ['no values', compactionVerdict, COMPACTION, '90', '0'],
  ['mismatches', compactionVerdict, COMPACTION, '0 mismatches', '10 mismatches'],
  ['additional values', compactionVerdict, COMPACTION, 'verification is completed', 'validation failed'],
  ['an exception', compatibilityVerdict, 'SUCCESS.\n', 'SUCCESS.', 'FAILED: Caught exception']
])('an output with %s fails', (_, verdict, output, ...[passing, failing]) => {
  expect(() => verdict(output)).not.toThrow()
  expect(() => verdict(output.replaceAll(passing, failing))).toThrow('VERDICT')
})
