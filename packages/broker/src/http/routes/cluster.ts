// GET /api/v1/cluster and /api/v1/remote-storage: the brokers, their disks and the object store.
import type { BrokerView, OpenPort } from '../../cluster-view/broker-view.ts'
import type { ClusterView, RemoteStatus } from '../../cluster-view/cluster-view.ts'
import type { RemoteLogView, RemoteSize, UploadLag } from '../../cluster-view/remote-view.ts'
import type { BrokerReport } from '../../cluster-view/view-services.ts'
import { json, type Route } from '../route.ts'

export function clusterRoute(
  view: BrokerView,
  cluster: ClusterView,
  ports: () => readonly OpenPort[] = () => []
): Route {
  return {
    method: 'GET',
    path: '/api/v1/cluster',
    summary: "brokers, the active controller, and this broker's role",
    clusterOperation: 'DESCRIBE',
    async handle() {
      const { value: reports, missingBrokers } = await cluster.brokers({ withChecks: false })
      const { clusterId, controllerId, brokers, term, commitIndex } = view.cluster()
      const { topics, partitions, replicas } = view.counts()
      return json(200, {
        cluster_id: clusterId,
        controller_id: controllerId,
        term,
        commit_index: commitIndex,
        brokers: brokers.map(({ id, host, port, rack, isFenced }) => {
          const report = reports.find(each => each.id === id)
          return {
            id,
            host,
            port,
            rack,
            fenced: isFenced,
            report: report === undefined ? null : describeReport(report)
          }
        }),
        missing_brokers: missingBrokers,
        topics,
        partitions,
        offline_partitions: view.partitionHealth().offline,
        replicas,
        this_broker: {
          id: view.brokerId,
          version: view.version,
          status: view.status(),
          listeners: view.listeners().map(({ name, host, port }) => ({ name, host, port })),
          ports: ports(),
          log_dirs: view.logDirectories().map(({ path, isNew = false, usedBytes, space, error }) => ({
            path,
            new: isNew,
            used_bytes: usedBytes,
            available_bytes: space?.availableBytes ?? null,
            total_bytes: space?.totalBytes ?? null,
            error
          }))
        }
      })
    }
  }
}

function describeReport(report: BrokerReport): object {
  return {
    version: report.version,
    started_at: new Date(report.startedWallMs).toISOString(),
    connections: report.connections,
    traffic: report.traffic && {
      messages_in: report.traffic.recordsIn,
      messages_out: report.traffic.recordsOut,
      bytes_in: report.traffic.bytesIn,
      bytes_out: report.traffic.bytesOut
    },
    leader_partitions: report.led,
    under_replicated_partitions: report.underReplicated,
    under_min_isr_partitions: report.underMinIsr,
    log_dirs: report.directories.map(({ path, usedBytes, availableBytes, totalBytes, problem }) => {
      return { path, used_bytes: usedBytes, available_bytes: availableBytes, total_bytes: totalBytes, problem }
    })
  }
}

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
    brokers: status.brokers.map(({ id, state, url, problem, versioning, uploadLag, cacheBytes, requests }) => ({
      id,
      state,
      url,
      problem,
      ...(versioning && { versioning }),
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
