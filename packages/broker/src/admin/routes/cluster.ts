// GET /api/v1/cluster: all brokers, the controller, and details of this broker.
import type { BrokerView, OpenPort } from '../../observability/broker-view.ts'
import { json, type Route } from '../route.ts'

export function clusterRoute(view: BrokerView, ports: () => readonly OpenPort[] = () => []): Route {
  return {
    method: 'GET',
    path: '/api/v1/cluster',
    summary: "brokers, controller, and this broker's part",
    clusterOperation: 'DESCRIBE',
    handle() {
      const { clusterId, controllerId, brokers, term, commitIndex } = view.cluster()
      const { topics, partitions, replicas } = view.counts()
      return json(200, {
        cluster_id: clusterId,
        controller_id: controllerId,
        term,
        commit_index: commitIndex,
        brokers: brokers.map(({ id, host, port, rack, isFenced }) => ({ id, host, port, rack, fenced: isFenced })),
        topics,
        partitions,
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
