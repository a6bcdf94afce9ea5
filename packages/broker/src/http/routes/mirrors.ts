// GET /api/v1/mirrors: the progress and problems of every mirror.

import { type MirrorProgress, type MirrorStatus, standbyReadiness } from '@streambus/admin/requests'
import { TEXT } from '@streambus/base/route-input'
import type { OrphanedTopic } from '../../metadata/mirror-table.ts'
import { failure, isFlagSet, json, type Route } from '../route.ts'

/** Resolves with null if this broker's metadata may be stale. */
export type MirrorReader = (
  includesBlockers: boolean
) => Promise<{ readonly mirrors: readonly MirrorStatus[]; readonly orphans: readonly OrphanedTopic[] } | null>

export function mirrorsRoute(read: MirrorReader = async () => ({ mirrors: [], orphans: [] })): Route {
  return {
    method: 'GET',
    path: '/api/v1/mirrors',
    summary: 'the progress and problems of mirrors; ?blockers=1 also checks what blocks a promotion',
    input: { query: { blockers: TEXT } },
    clusterOperation: 'DESCRIBE',
    async handle({ query }) {
      const result = await read(isFlagSet(query.get('blockers')))
      if (result === null) return failure(503, 'no_controller', 'this broker cannot reach the active controller')
      return json(200, { mirrors: result.mirrors.map(summarize), orphaned_topics: result.orphans })
    }
  }
}

function summarize(mirror: MirrorStatus): object {
  const readiness = standbyReadiness(mirror)
  return {
    name: mirror.name,
    state: mirror.state,
    standby: mirror.definition.isStandby,
    source: mirror.definition.bootstrap,
    source_cluster_id: mirror.sourceClusterId,
    ...summarizeProgress(mirror),
    seconds_left: seconds(mirror.timeLeftMs),
    cut_age_seconds: seconds(mirror.cutAgeMs),
    topics: mirror.topics.map(({ name, state, partitions, ...progress }) => {
      return { name, state, partitions, ...summarizeProgress(progress) }
    }),
    moved_groups: mirror.movedGroups,
    problems: mirror.problems,
    warnings: mirror.warnings,
    blockers: mirror.blockers,
    readiness: readiness && {
      failover: readiness.failover,
      switch: readiness.switch,
      switch_blockers: readiness.switchBlockers
    },
    missing_brokers: mirror.missingBrokers
  }
}

function summarizeProgress({ offsetsLeft, bytesLeft, bytesPerSecond, lagMs }: MirrorProgress): object {
  return {
    offsets_left: offsetsLeft,
    bytes_left: bytesLeft,
    bytes_per_second: bytesPerSecond,
    lag_seconds: seconds(lagMs)
  }
}

function seconds(ms: number | null): number | null {
  return ms === null ? null : Math.round(ms) / 1000
}
