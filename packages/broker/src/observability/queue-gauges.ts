// Defines the gauges of job queues (share groups), and how each value is calculated.
import { type JobCounts, type QueueSum, type QueueView, queueSum } from '../cluster-view/queues/queue-view.ts'
import { ifKnown, type LagGauge } from './lag-gauges.ts'

const STATES = Object.entries({
  ready: 'ready',
  inFlight: 'in_flight',
  delayed: 'delayed',
  backingOff: 'backing_off',
  blocked: 'blocked',
  deadLettersPending: 'dead_letter_pending'
} satisfies Record<keyof JobCounts, string>) as [keyof JobCounts, string][]

export type QueueFigures = Omit<QueueView, 'state'> & QueueSum

export interface QueueTopic extends Pick<QueueView, 'groupId' | 'partitions'> {
  readonly topic: string
}

export const QUEUE_GAUGES: readonly LagGauge<QueueFigures>[] = [
  { key: 'queueWorkers', of: ({ groupId, workerCount }) => [[[groupId], workerCount]] },
  { key: 'queueUnknownPartitions', of: ({ groupId, unknownPartitions }) => [[[groupId], unknownPartitions]] },
  { key: 'queueBacklog', of: ({ groupId, backlog }) => ifKnown([groupId], backlog) },
  { key: 'queueRunnable', of: ({ groupId, runnable }) => ifKnown([groupId], runnable) },
  { key: 'queueOldestAge', of: ({ groupId, oldestAgeSeconds }) => ifKnown([groupId], oldestAgeSeconds) },
  {
    key: 'queueJobs',
    of: ({ groupId, jobs }) => (jobs === null ? [] : STATES.map(([key, state]) => [[groupId, state], jobs[key]]))
  }
]

export const QUEUE_TOPIC_GAUGES: readonly LagGauge<QueueTopic>[] = [
  {
    key: 'queueRetentionHeadroom',
    of: ({ groupId, topic, partitions }) => ifKnown([groupId, topic], queueSum(partitions).headroomSeconds)
  }
]

export function figuresOf(queue: Omit<QueueView, 'state'>): QueueFigures {
  return { ...queue, ...queueSum(queue.partitions, queue.hiddenPartitions) }
}

export function queueTopicsOf({ groupId, partitions: all }: Omit<QueueView, 'state'>): QueueTopic[] {
  const byTopic = Map.groupBy(all, ({ topic }) => topic)
  return Array.from(byTopic, ([topic, partitions]) => ({ groupId, topic, partitions }))
}
