// A replication probe that ignores every report.
import type { ReplicationProbe } from '../../../src/replica/replication-probe.ts'

const nothing = (): void => {}

export const SILENT_REPLICATION_PROBE: ReplicationProbe = {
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
