// Combines the brokers' reports into the cluster's status of tiered storage and the continuous backup.
import type { BrokerView } from './broker-view.ts'
import {
  type BackupView,
  type RemoteReport,
  type RemoteSize,
  totalLag,
  totalSize,
  UNCONFIGURED,
  type UploadLag
} from './remote-view.ts'
import type { BrokerReport } from './view-services.ts'

export interface RemoteStatus extends RemoteSize {
  /** The active controller's URL, or else any broker's. Null: no responding broker has one, or the ACLs hide it. */
  readonly url: string | null
  /** The brokers that responded, sorted by id. */
  readonly brokers: readonly (RemoteReport & { readonly id: number })[]
  /** Null while a live broker does not report its lag, or a partition is offline. */
  readonly uploadLag: UploadLag | null
  readonly backup: BackupView
}

export type RemoteStatusView = Pick<BrokerView, 'cluster' | 'partitionHealth' | 'remote'>

const NO_CUT = { lastCutMs: null, ageMs: null, isOverdue: false } as const

/** Null: the feature is off. The metadata keeps a store's id after the URL has been removed from all brokers. */
export function remoteStatusOf(view: RemoteStatusView, reports: readonly BrokerReport[]): RemoteStatus | null {
  const remote = view.remote()
  const { controllerId, brokers: registered } = view.cluster()
  const brokers = reports.map(({ id, remote: report }) => ({ id, ...(report ?? { ...UNCONFIGURED, uploadLag: null }) }))
  const configured = brokers.filter(({ url }) => url !== null)
  const size = remote?.size() ?? totalSize([])
  const isLiveMissing = registered.some(({ id, isFenced }) => !isFenced && !reports.some(each => each.id === id))
  if (configured.length === 0 && size.segments === 0 && (remote === null || !isLiveMissing)) return null
  const { url = null, backupIntervalMs = null } =
    configured.find(({ id }) => id === controllerId) ?? configured[0] ?? {}
  const isLagKnown = !isLiveMissing && view.partitionHealth().offline === 0
  const startedWallMs = Math.min(...reports.map(report => report.startedWallMs))
  return {
    url,
    ...size,
    brokers,
    uploadLag: isLagKnown ? totalLag(brokers.map(({ uploadLag }) => uploadLag)) : null,
    backup: remote?.backup(backupIntervalMs, startedWallMs) ?? { ...NO_CUT, intervalMs: backupIntervalMs }
  }
}
