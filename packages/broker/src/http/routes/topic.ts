// GET /api/v1/topics/:name: one topic with its settings and partitions.
import type { LogView } from '../../cluster-view/broker-view.ts'
import type { ClusterPartition, ClusterView } from '../../cluster-view/cluster-view.ts'
import { failure, json, type Route } from '../route.ts'
import { describeRemoteLog } from './remote-storage.ts'

export function topicRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/topics/:name',
    summary: 'one topic: its configuration overrides and partitions',
    async handle({ params }) {
      const { value, missingBrokers } = await cluster.topics([params.get('name') ?? ''])
      const [topic] = value
      if (topic === undefined)
        return failure(404, 'unknown_topic', 'no topic has this name; GET /api/v1/topics lists them')
      const { name, id, isInternal, configs, partitions } = topic
      return json(200, {
        name,
        id,
        internal: isInternal,
        configs: Object.fromEntries(configs),
        partitions: partitions.map(describePartition),
        missing_brokers: missingBrokers
      })
    }
  }
}

function describePartition({ index, leader, leaderEpoch, replicas, isr, log, local }: ClusterPartition): object {
  return {
    partition: index,
    leader,
    leader_epoch: leaderEpoch,
    replicas,
    isr,
    log: log && describeLog(log),
    local: local && describeLog(local)
  }
}

function describeLog({ logStartOffset, highWatermark, endOffset, sizeBytes, segments, remote }: LogView): object {
  return {
    start_offset: logStartOffset,
    high_watermark: highWatermark,
    end_offset: endOffset,
    size_bytes: sizeBytes,
    segments,
    remote: remote === undefined ? null : describeRemoteLog(remote)
  }
}
