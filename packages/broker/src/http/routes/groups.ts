// GET /api/v1/groups: the cluster's consumer groups with their lag, page by page.
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { GroupLagView } from '../../cluster-view/lag/lag-view.ts'
import { PAGE_LIMIT_MAX, pageLimit } from '../page-limit.ts'
import { json, type Route } from '../route.ts'

export function groupsRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/groups',
    summary: `consumer groups with their lag; ?after=ID&limit=1…${PAGE_LIMIT_MAX} for pages`,
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const after = query.get('after') ?? ''
      const { value: all, missingBrokers } = await cluster.groups()
      const left = after === '' ? all : all.filter(({ group }) => group.groupId > after)
      const page = left.slice(0, limit)
      return json(200, {
        groups: page.map(summariseGroup),
        total: all.length,
        next_after: left.length > limit ? (page.at(-1)?.group.groupId ?? null) : null,
        missing_brokers: missingBrokers
      })
    }
  }
}

export function summariseGroup(of: GroupLagView): object {
  const { group, trend } = of
  return {
    group: group.groupId,
    type: group.type,
    state: group.stateName,
    protocol_type: group.protocolTypeName,
    members: of.memberCount,
    lag: of.lag,
    known_lag: of.knownLag,
    unknown_partitions: of.unknownPartitions,
    hidden_offsets: of.hiddenOffsets,
    lag_seconds: of.lagSeconds,
    // JSON has no infinity.
    retention_headroom_seconds: of.headroomSeconds === Number.POSITIVE_INFINITY ? null : of.headroomSeconds,
    status: of.status,
    trend: trend && { direction: trend.direction, records_per_second: trend.recordsPerSecond }
  }
}
