// GET /api/v1/remote-storage: the object store, the upload lag and the continuous backup of the whole cluster.
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { RemoteStatus } from '../../cluster-view/remote-status.ts'
import type { RemoteLogView, RemoteSize, UploadLag } from '../../cluster-view/remote-view.ts'
import { json, type Route } from '../route.ts'

export function remoteStorageRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/remote-storage',
    summary: 'the object store: upload lag, the last restorable cut and request counts',
    clusterOperation: 'DESCRIBE',
    async handle() {
      const { value: status, missingBrokers } = await cluster.remoteStorage()
      return json(200, { remote_storage: status && describeStatus(status), missing_brokers: missingBrokers })
    }
  }
}

export function describeRemoteLog(log: RemoteLogView): object {
  return { ...describeSize(log), local_start_offset: log.localStartOffset, ...describeLag(log.uploadLag) }
}

function describeStatus(status: RemoteStatus): object {
  const { intervalMs, lastCutMs, ageMs, isOverdue } = status.backup
  return {
    url: status.url,
    ...describeSize(status),
    ...describeLag(status.uploadLag),
    backup: {
      interval_ms: intervalMs,
      last_cut_at: lastCutMs === null ? null : new Date(lastCutMs).toISOString(),
      last_cut_age_ms: ageMs,
      overdue: isOverdue
    },
    brokers: status.brokers.map(({ id, state, url, problem, uploadLag, cacheBytes, requests }) => ({
      id,
      state,
      url,
      problem,
      ...describeLag(uploadLag),
      cache_bytes: cacheBytes,
      requests: Object.fromEntries(requests.map(({ operation, ...counts }) => [operation, counts]))
    }))
  }
}

function describeSize({ sizeBytes, segments, originSegments }: RemoteSize): object {
  return { size_bytes: sizeBytes, segments, origin_segments: originSegments }
}

function describeLag(lag: UploadLag | null): object {
  return { upload_lag_bytes: lag?.bytes ?? null, upload_lag_ms: lag?.ms ?? null }
}
