// GET /api/v1/groups and /api/v1/queues: consumer groups with their lag, and share groups with their jobs.

import { TEXT } from '@streambus/base/route-input'
import { type HistoryEvent, offsetResetsOf } from '@streambus/diagnosis/history'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import {
  type GroupLagView,
  type GroupOffset,
  isActive,
  type PartitionLagView
} from '../../cluster-view/lag/lag-view.ts'
import {
  type QueueDetails,
  type QueuePartitionView,
  type QueueView,
  queueSum
} from '../../cluster-view/queues/queue-view.ts'
import type { MemberDescription } from '../../coordinator/group/describe.ts'
import type { TimelineEvent } from '../../coordinator/group/timeline.ts'
import {
  type AdminResponse,
  failure,
  json,
  PAGE_LIMIT_MAX,
  PAGING,
  pageAfter,
  pageLimit,
  type Route
} from '../route.ts'
import { describeFateDetails, describeFates } from './fates.ts'
import { describeHistoryEvent } from './history.ts'

export function groupsRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/groups',
    summary: `consumer groups with their lag; ?after=ID&limit=1…${PAGE_LIMIT_MAX} for pages`,
    input: { query: PAGING },
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const { value: groups, missingBrokers } = await cluster.groups()
      const { page, paging } = pageAfter(groups, query, limit, ({ group }) => group.groupId)
      return json(200, { groups: page.map(summarizeGroup), ...paging, missing_brokers: missingBrokers })
    }
  }
}

export function summarizeGroup(view: GroupLagView): object {
  const { group, trend, reason } = view
  const clients = reason?.clients.map(({ clientId, user, host }) => ({ client_id: clientId, user, host }))
  return {
    group: group.groupId,
    type: group.type,
    state: group.stateName,
    protocol_type: group.protocolTypeName,
    members: view.memberCount,
    lag: view.lag,
    known_lag: view.knownLag,
    unknown_partitions: view.unknownPartitions,
    hidden_offsets: view.hiddenOffsets,
    lag_seconds: view.lagSeconds,
    // JSON has no infinity.
    retention_headroom_seconds: view.headroomSeconds === Number.POSITIVE_INFINITY ? null : view.headroomSeconds,
    status: view.status,
    trend: trend && { direction: trend.direction, records_per_second: trend.recordsPerSecond },
    active: isActive(view),
    reason: reason === undefined ? null : { ...reason, clients },
    unsubscribed_topics: [...new Set(view.unsubscribed?.map(({ topic }) => topic))],
    fates: describeFates(view.fates)
  }
}

const UNKNOWN_GROUP =
  'no consumer group has this id; GET /api/v1/groups lists them, and /api/v1/queues the share groups'

export function groupRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/groups/:id',
    summary: 'one consumer group: members, their partitions, lag by partition, recent events; ?after=EVENT',
    input: { query: { after: TEXT } },
    async handle({ params, query }) {
      const afterText = query.get('after') ?? '0'
      const afterId = /^\d{1,15}$/.test(afterText) ? Number(afterText) : -1
      if (afterId < 0)
        return failure(400, 'invalid_after', `after must be the id of an event, a whole number; got '${afterText}'`)
      const { value: details, missingBrokers } = await cluster.group(params.get('id') ?? '')
      if (details === null && missingBrokers.length > 0) return coordinatorUnavailable(missingBrokers)
      if (details === null) return failure(404, 'unknown_group', UNKNOWN_GROUP)
      const { lag, description, events } = details
      const resets = offsetResetsOf(params.get('id') ?? '', (await cluster.history({ isFresh: false })).events)
      const timeline = [...events.map(describeEvent), ...resets.map(describeReset)]
      return json(200, {
        ...summarizeGroup(lag),
        generation: description.generation,
        protocol: description.protocol,
        members: description.members.map(describeMember),
        offsets: lag.partitions.map(describeOffset),
        uncommitted: (lag.uncommitted ?? []).map(describeUncommitted),
        unsubscribed_offsets: (lag.unsubscribed ?? []).map(describeCommit),
        ...describeFateDetails(lag.fates, details.exceptions),
        timeline: timeline.filter(({ id }) => id > afterId).sort((a, b) => a.id - b.id),
        missing_brokers: missingBrokers
      })
    }
  }
}

function coordinatorUnavailable(missingBrokers: readonly number[]): AdminResponse {
  const message = `the group's coordinator is unavailable: no response from broker ${missingBrokers.join(', ')}`
  const response = failure(503, 'coordinator_unavailable', message, { missing_brokers: missingBrokers })
  return { ...response, headers: { 'Retry-After': '1' } }
}

function describeMember({ memberId, instanceId, clientId, clientHost, assignment, owned }: MemberDescription): object {
  return {
    member_id: memberId,
    instance_id: instanceId,
    client_id: clientId,
    client_host: clientHost,
    assignment: owned && Object.fromEntries(owned),
    assignment_bytes: assignment.length
  }
}

function describeCommit(view: GroupOffset): object {
  return {
    topic: view.topic,
    partition: view.partition,
    committed_offset: view.committedOffset,
    metadata: view.metadata,
    committed_at: new Date(view.commitMs).toISOString()
  }
}

function describeUncommitted({
  topic,
  partition,
  committedOffset,
  endOffset,
  lag,
  lagSeconds
}: PartitionLagView): object {
  const firstOffset = committedOffset < 0 ? null : committedOffset
  return { topic, partition, first_offset: firstOffset, end_offset: endOffset, lag, lag_seconds: lagSeconds }
}

function describeOffset(view: PartitionLagView): object {
  return {
    ...describeCommit(view),
    start_offset: view.logStartOffset,
    end_offset: view.endOffset,
    lag: view.lag,
    hidden_offsets: view.hiddenOffsets,
    lost_records: view.lostRecords,
    above_end: view.isAboveEnd,
    held_back: view.isHeldBack,
    lag_seconds: view.lagSeconds,
    // JSON has no infinity.
    retention_headroom_seconds: view.headroomSeconds === Number.POSITIVE_INFINITY ? null : view.headroomSeconds,
    status: view.status
  }
}

type TimelineEntry = { readonly id: number } & Readonly<Record<string, unknown>>

/** Like that of a membership event, the id is about the time in milliseconds. It increases if the reset repeats. */
function describeReset(event: HistoryEvent): TimelineEntry {
  const [client] = event.clients
  return { ...describeHistoryEvent(event), id: Math.floor(event.updatedMs), client_id: client?.clientId ?? null }
}

function describeEvent({ id, timeMs, ...event }: TimelineEvent): TimelineEntry {
  const eventFields =
    'reason' in event
      ? {
          generation: event.generation,
          reason: event.reason,
          ...('durationMs' in event ? { duration_ms: event.durationMs } : {})
        }
      : { member_id: event.memberId, client_id: event.clientId, instance_id: event.instanceId }
  return { id, time: new Date(timeMs).toISOString(), kind: event.kind, ...eventFields }
}

export function queuesRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/queues',
    summary: `job queues (share groups) with their backlog; ?after=ID&limit=1…${PAGE_LIMIT_MAX} for pages`,
    input: { query: PAGING },
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const { value: queues, missingBrokers } = await cluster.queues()
      const { page, paging } = pageAfter(queues, query, limit, ({ groupId }) => groupId)
      return json(200, { queues: page.map(summarizeQueue), ...paging, missing_brokers: missingBrokers })
    }
  }
}

export function queueRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/queues/:id',
    summary: 'one job queue: workers, jobs by partition and settings',
    async handle({ params }) {
      const { value: queue, missingBrokers } = await cluster.queue(params.get('id') ?? '')
      if (queue === null && missingBrokers.length > 0) return coordinatorUnavailable(missingBrokers)
      if (queue === null)
        return failure(404, 'unknown_queue', 'no share group has this id; GET /api/v1/queues lists them')
      return json(200, { ...summarizeQueue(queue), ...describeQueue(queue), missing_brokers: missingBrokers })
    }
  }
}

function summarizeQueue(queue: QueueView): object {
  const { groupId, state, workerCount, isPaused = false, partitions, hiddenPartitions, fates } = queue
  const { knownBacklog, unknownPartitions } = queueSum(partitions, hiddenPartitions)
  return {
    group: groupId,
    state,
    topics: [...new Set(partitions.map(({ topic }) => topic))],
    workers: workerCount,
    paused: isPaused,
    ...describeJobs(partitions, hiddenPartitions, isPaused),
    known_backlog: knownBacklog,
    unknown_partitions: unknownPartitions,
    fates: describeFates(fates)
  }
}

function describeQueue({ workers, isPaused, partitions, settings, fates, exceptions }: QueueDetails): object {
  return {
    ...describeFateDetails(fates, exceptions),
    members: workers.map(({ memberId, clientId, clientHost, topics }) => {
      return { member_id: memberId, client_id: clientId, client_host: clientHost, topics }
    }),
    partitions: partitions.map(each => ({
      topic: each.topic,
      partition: each.partition,
      start_offset: each.measure?.startOffset ?? null,
      end_offset: each.measure?.endOffset ?? null,
      ...describeJobs([each], 0, isPaused)
    })),
    settings: settings?.map(({ name, value, isOwn }) => ({ name, value, is_default: !isOwn })) ?? null
  }
}

function describeJobs(partitions: readonly QueuePartitionView[], hiddenPartitions = 0, isPaused = false): object {
  const sum = queueSum(partitions, hiddenPartitions, isPaused)
  const { backlog, runnable, jobs, totals, oldestAgeSeconds, headroomSeconds } = sum
  return {
    backlog,
    runnable,
    jobs: jobs && {
      ready: jobs.ready,
      in_flight: jobs.inFlight,
      delayed: jobs.delayed,
      backing_off: jobs.backingOff,
      blocked: jobs.blocked,
      dead_letter_pending: jobs.deadLettersPending
    },
    oldest_age_seconds: oldestAgeSeconds,
    // JSON has no infinity.
    retention_headroom_seconds: headroomSeconds === Number.POSITIVE_INFINITY ? null : headroomSeconds,
    totals: totals && {
      delivered: totals.delivered,
      completed: totals.completed,
      retried: totals.retried,
      dead_lettered: totals.deadLettered,
      discarded: totals.discarded,
      deleted: totals.deleted
    }
  }
}
