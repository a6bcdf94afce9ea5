// GET /api/v1/queues and /api/v1/queues/:id: the cluster's share groups with their jobs.
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import {
  type QueueDetails,
  type QueuePartitionView,
  type QueueView,
  queueSum
} from '../../cluster-view/queues/queue-view.ts'
import { PAGE_LIMIT_MAX, pageLimit } from '../page-limit.ts'
import { failure, json, type Route } from '../route.ts'
import { coordinatorUnavailable } from './group.ts'

export function queuesRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/queues',
    summary: `job queues (share groups) with their backlog; ?after=ID&limit=1…${PAGE_LIMIT_MAX} for pages`,
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const after = query.get('after') ?? ''
      const { value: all, missingBrokers } = await cluster.queues()
      const left = after === '' ? all : all.filter(({ groupId }) => groupId > after)
      const page = left.slice(0, limit)
      return json(200, {
        queues: page.map(summarize),
        total: all.length,
        next_after: left.length > limit ? (page.at(-1)?.groupId ?? null) : null,
        missing_brokers: missingBrokers
      })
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
      return json(200, { ...summarize(queue), ...details(queue), missing_brokers: missingBrokers })
    }
  }
}

function summarize({ groupId, state, workerCount, partitions, hiddenPartitions }: QueueView): object {
  const { knownBacklog, unknownPartitions } = queueSum(partitions, hiddenPartitions)
  return {
    group: groupId,
    state,
    topics: [...new Set(partitions.map(({ topic }) => topic))],
    workers: workerCount,
    ...figures(partitions, hiddenPartitions),
    known_backlog: knownBacklog,
    unknown_partitions: unknownPartitions
  }
}

function details({ workers, partitions, settings }: QueueDetails): object {
  return {
    members: workers.map(({ memberId, clientId, clientHost, topics }) => {
      return { member_id: memberId, client_id: clientId, client_host: clientHost, topics }
    }),
    partitions: partitions.map(each => ({
      topic: each.topic,
      partition: each.partition,
      start_offset: each.measure?.startOffset ?? null,
      end_offset: each.measure?.endOffset ?? null,
      ...figures([each])
    })),
    settings: settings?.map(({ name, value, isOwn }) => ({ name, value, is_default: !isOwn })) ?? null
  }
}

function figures(partitions: readonly QueuePartitionView[], hiddenPartitions = 0): object {
  const { backlog, runnable, jobs, totals, oldestAgeSeconds, headroomSeconds } = queueSum(partitions, hiddenPartitions)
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
