// Defines the gauges of tiered topics, and how each value is calculated.
import { type RemoteLogView, totalLag, totalSize } from '../cluster-view/remote-view.ts'

type Logs = readonly RemoteLogView[]

function lagOf(logs: Logs, unit: 'bytes' | 'ms', divisor = 1): number | null {
  const lag = totalLag(logs.map(({ uploadLag }) => uploadLag))
  return lag && lag[unit] / divisor
}

/** Each gauge covers the partitions of a topic that this broker leads. An unknown value (null) has no series. */
export const REMOTE_TOPIC_GAUGES = [
  { key: 'remoteSize', of: (logs: Logs) => totalSize(logs).sizeBytes },
  { key: 'remoteSegments', of: (logs: Logs) => totalSize(logs).segments },
  { key: 'remoteOriginSegments', of: (logs: Logs) => totalSize(logs).originSegments },
  { key: 'remoteUploadLagBytes', of: (logs: Logs) => lagOf(logs, 'bytes') },
  { key: 'remoteUploadLagSeconds', of: (logs: Logs) => lagOf(logs, 'ms', 1000) }
] as const
