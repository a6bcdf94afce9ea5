// Probes that ignore every event, for tests that assemble coordinators and share partitions.
import type { GroupProbe } from '../../src/coordinator/group/group-probe.ts'
import type { TransactionProbe } from '../../src/coordinator/transaction/transaction-probe.ts'
import type { ShareProbe } from '../../src/share/share-probe.ts'

export const SILENT_GROUP_PROBE: GroupProbe = {
  rebalanceStarted() {},
  rebalanceEnded() {},
  member() {},
  offsetsCommitted() {},
  offsetsExpired() {},
  groupDeleted() {}
}

export const SILENT_TRANSACTION_PROBE: TransactionProbe = {
  started() {},
  committed() {},
  aborted() {},
  markerFailed() {},
  phaseEnded() {},
  verificationFailed() {}
}

const nothing = (): void => {}

export const SILENT_SHARE_PROBE: ShareProbe = {
  opened: () => ({
    delivered: nothing,
    finished: nothing,
    retried: nothing,
    invalidDelay: nothing,
    deadLetterFailed: nothing,
    failed: nothing,
    closed: nothing
  })
}
