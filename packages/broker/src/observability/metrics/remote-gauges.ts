// The gauges of the object store, the tiered topics and the continuous backup.
import { type BrokerMetrics, type Cells, OVERFLOW_LABEL } from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { type RemoteLogView, type RemoteView, totalLag, totalSize } from '../../cluster-view/remote-view.ts'
import type { TopicSlots } from './topic-slots.ts'

type RemoteLogs = readonly RemoteLogView[]

function lagOf(logs: RemoteLogs, unit: 'bytes' | 'ms', divisor = 1): number | null {
  const lag = totalLag(logs.map(({ uploadLag }) => uploadLag))
  return lag && lag[unit] / divisor
}

/** Each gauge covers the partitions of a topic that this broker leads. An unknown value (null) has no series. */
export const REMOTE_TOPIC_GAUGES = [
  { key: 'remoteSize', of: (logs: RemoteLogs) => totalSize(logs).sizeBytes },
  { key: 'remoteSegments', of: (logs: RemoteLogs) => totalSize(logs).segments },
  { key: 'remoteOriginSegments', of: (logs: RemoteLogs) => totalSize(logs).originSegments },
  { key: 'remoteUploadLagBytes', of: (logs: RemoteLogs) => lagOf(logs, 'bytes') },
  { key: 'remoteUploadLagSeconds', of: (logs: RemoteLogs) => lagOf(logs, 'ms', 1000) }
] as const

const GAUGES = [
  'remoteStoreUsable',
  'remoteCacheSize',
  'backupLastCut',
  'backupInterval',
  ...REMOTE_TOPIC_GAUGES.map(({ key }) => key)
] as const

export function bindRemoteState(
  metrics: BrokerMetrics,
  view: Pick<BrokerView, 'remote' | 'startedWallMs'>,
  slots: Pick<TopicSlots, 'has'>
): void {
  const { cells } = metrics
  metrics.beforeRender(() => {
    const remote = view.remote()
    for (const key of GAUGES) cells[key].clear()
    if (remote === null) return
    setStoreGauges(cells, remote, view.startedWallMs)
    const logsByLabel = Map.groupBy(remote.ledLogs() ?? [], ({ topic }) => (slots.has(topic) ? topic : OVERFLOW_LABEL))
    for (const [label, logs] of logsByLabel) setTopicGauges(cells, label, logs)
  })
}

/** The value of the label `backend`. Metrics may be served without authentication, so they omit the bucket's name. */
export function backendOf(url: string | null): string {
  return url?.split(':', 1)[0]?.toLowerCase() ?? 'none'
}

function setStoreGauges(cells: Cells, remote: RemoteView, startedWallMs: number): void {
  const { url, state, cacheBytes, backupIntervalMs } = remote.store()
  const backend = backendOf(url)
  cells.remoteStoreUsable.child(backend).set(state === 'usable' || state === 'unreadable' ? 1 : 0)
  if (url !== null) cells.remoteCacheSize.child(backend).set(cacheBytes)
  if (backupIntervalMs === null || backupIntervalMs === 0) return
  cells.backupInterval.child(backend).set(backupIntervalMs / 1000)
  cells.backupLastCut.child(backend).set((remote.backup(backupIntervalMs, startedWallMs).lastCutMs ?? 0) / 1000)
}

function setTopicGauges(cells: Cells, topic: string, logs: readonly RemoteLogView[]): void {
  for (const { key, of } of REMOTE_TOPIC_GAUGES) {
    const value = of(logs)
    if (value !== null) cells[key].child(topic).set(value)
  }
}
