// GET /api/v1/cluster: all brokers with their disks, the controller, and details of this broker.
import type { BrokerView, OpenPort } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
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
