// Reads the verdicts of Kafka's programs, some of which exit with 0 after a failure.
// Each verdict function throws Violation, or returns a summary.
import { holds } from '../../sim/kit/violation.ts'

function find(output: string, pattern: RegExp): RegExpExecArray {
  const match = pattern.exec(output)
  holds(match !== null, 'VERDICT', () => `the output lacks ${pattern}, and ends with:\n${output.slice(-1_000)}`)
  return match
}

/** The driver prints SUCCESS even if the topic `echo` has duplicates, so the counts are compared here. */
export function streamsVerdict(output: string): string {
  const [, generated, processed] = find(output, /^recordGenerated=([1-9]\d*)\s+recordProcessed=(\d+)$/m)
  holds(generated === processed, 'VERDICT', () => `${generated} records were generated, and ${processed} processed`)
  find(output, /^ALL-RECORDS-DELIVERED$/m)
  find(output, /^SUCCESS$/m)
  return `${processed} records processed exactly once`
}

/** The tester passes even if nothing was compacted. With five records per key, at least half must be gone. */
export function compactionVerdict(output: string): string {
  const [counts, produced, consumed] = find(output, /^(\d+) rows of data produced, (\d+) rows of data consumed/m)
  holds(2 * Number(consumed) <= Number(produced), 'VERDICT', () => `too little was compacted: ${counts}`)
  find(output, /^Validated [1-9]\d* values, 0 mismatches\.$/m)
  find(output, /^Data verification is completed$/m)
  return counts
}

export function compatibilityVerdict(output: string): string {
  find(output, /^SUCCESS\.$/m)
  return 'all features are supported'
}
