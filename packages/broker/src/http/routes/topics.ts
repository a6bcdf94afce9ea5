// GET /api/v1/topics: the topics with their configs and partitions.
import type { BrokerView, LogView } from '../../cluster-view/broker-view.ts'
import type { ClusterPartition, ClusterTopic, ClusterView } from '../../cluster-view/cluster-view.ts'
import { failure, json, PAGE_LIMIT_MAX, PAGING, pageAfter, pageLimit, type Route } from '../route.ts'
import { describeRemoteLog } from './cluster.ts'

export function topicsRoute({ view, cluster }: { readonly view: BrokerView; readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/topics',
    summary: `topics; ?after=NAME&limit=1…${PAGE_LIMIT_MAX} for pages`,
    input: { query: PAGING },
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const { page, paging } = pageAfter(view.topicNames(), query, limit, name => name)
      const { value: topics, missingBrokers } = await cluster.topics(page)
      return json(200, { topics: topics.map(summarizeTopic), ...paging, missing_brokers: missingBrokers })
    }
  }
}

function summarizeTopic({ name, id, isInternal, partitions }: ClusterTopic): object {
  const sizeOf = (field: 'log' | 'local'): number =>
    partitions.reduce((sum, each) => sum + (each[field]?.sizeBytes ?? 0), 0)
  const isSizeKnown = partitions.every(({ log }) => log !== null)
  return {
    name,
    id,
    internal: isInternal,
    partitions: partitions.length,
    replication_factor: partitions[0]?.replicas.length ?? 0,
    size_bytes: isSizeKnown ? sizeOf('log') : null,
    remote_size_bytes: isSizeKnown ? partitions.reduce((sum, { log }) => sum + (log?.remote?.sizeBytes ?? 0), 0) : null,
    local_size_bytes: sizeOf('local')
  }
}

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
