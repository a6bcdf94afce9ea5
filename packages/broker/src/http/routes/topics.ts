// GET /api/v1/topics: all topics, page by page.
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { ClusterTopic, ClusterView } from '../../cluster-view/cluster-view.ts'
import { PAGE_LIMIT_MAX, pageLimit } from '../page-limit.ts'
import { json, type Route } from '../route.ts'

export function topicsRoute({ view, cluster }: { readonly view: BrokerView; readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/topics',
    summary: `topics; ?after=NAME&limit=1…${PAGE_LIMIT_MAX} for pages`,
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const names = view.topicNames()
      const after = query.get('after') ?? ''
      const start = after === '' ? 0 : names.findIndex(name => name > after)
      const page = start === -1 ? [] : names.slice(start, start + limit)
      const { value: topics, missingBrokers } = await cluster.topics(page)
      const isLast = start === -1 || start + limit >= names.length
      return json(200, {
        topics: topics.map(summarise),
        total: names.length,
        next_after: isLast ? null : page.at(-1),
        missing_brokers: missingBrokers
      })
    }
  }
}

function summarise({ name, id, isInternal, partitions }: ClusterTopic): object {
  const sizeOf = (which: 'log' | 'local'): number =>
    partitions.reduce((sum, each) => sum + (each[which]?.sizeBytes ?? 0), 0)
  const isKnown = partitions.every(({ log }) => log !== null)
  return {
    name,
    id,
    internal: isInternal,
    partitions: partitions.length,
    replication_factor: partitions[0]?.replicas.length ?? 0,
    size_bytes: isKnown ? sizeOf('log') : null,
    remote_size_bytes: isKnown ? partitions.reduce((sum, { log }) => sum + (log?.remote?.sizeBytes ?? 0), 0) : null,
    local_size_bytes: sizeOf('local')
  }
}
