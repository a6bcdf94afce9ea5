// A replication reporter that ignores every report.
import type { ReplicationReporter } from '../../../src/replica/replication-reporter.ts'

const nothing = (): void => {}

export const SILENT_REPLICATION_REPORTER: ReplicationReporter = {
  replicated: nothing,
  isrShrunk: nothing,
  isrExpanded: nothing,
  isrUpdateFailed: nothing,
  fetchFailed: nothing,
  bytesIn: nothing,
  bytesOut: nothing,
  truncated: nothing,
  scrub: { verified: nothing, progressed: nothing },
  quorum: {
    peerResponded: nothing,
    peerSilent: nothing,
    message: nothing
  }
}
