// Updates the gauges of the share groups that this broker coordinates before each scrape.
import { type BrokerMetrics, type Cells, OVERFLOW_LABEL, type SeriesBudget } from '@streambus/metrics'
import type { BrokerView } from '../view/broker-view.ts'
import { type JobCounts, type QueuePartitionView, type QueueView, queueSum } from '../view/queues/queue-view.ts'

const STATES = Object.entries({
  ready: 'ready',
  inFlight: 'in_flight',
  delayed: 'delayed',
  backingOff: 'backing_off',
  blocked: 'blocked',
  deadLettersPending: 'dead_letter_pending'
} satisfies Record<keyof JobCounts, string>) as [keyof JobCounts, string][]

export interface QueueBinding {
  readonly view: Pick<BrokerView, 'queues'>
  readonly groupsMax: () => number
  readonly budget: SeriesBudget
}

type Gauges = ReturnType<typeof gaugesOf>

export function bindQueues(metrics: BrokerMetrics, { view, groupsMax, budget }: QueueBinding): void {
  const served = gaugesOf(metrics.cells)
  let queues: readonly QueueView[] | null = null
  metrics.beforeCollect(async () => {
    queues = await view.queues()
  })
  metrics.beforeRender(() => {
    if (queues === null) return
    const seriesMax = budget.roomFor('queues')
    const families = Object.values(served)
    for (const family of families) family.clear()
    fill(served, queues, { groupsMax: groupsMax(), seriesMax })
    budget.serve(
      'queues',
      families.reduce((sum, { size }) => sum + size, 0)
    )
    queues = null
  })
}

function gaugesOf(cells: Cells) {
  const { queueWorkers, queueUnknownPartitions, queueBacklog, queueRunnable, queueJobs, queueOldestAge } = cells
  const { queueRetentionHeadroom } = cells
  return {
    queueWorkers,
    queueUnknownPartitions,
    queueBacklog,
    queueRunnable,
    queueJobs,
    queueOldestAge,
    queueRetentionHeadroom
  }
}

/** The groups with the largest backlog get their own series; the others are aggregated as `__other__`. */
function fill(gauges: Gauges, queues: readonly QueueView[], limits: { groupsMax: number; seriesMax: number }): void {
  const ordered = queues
    .map(queue => ({ queue, backlog: queueSum(queue.partitions).knownBacklog }))
    .sort((a, b) => b.backlog - a.backlog || (a.queue.groupId < b.queue.groupId ? -1 : 1))
    .map(({ queue }) => queue)
  const [own, others] = [ordered.slice(0, limits.groupsMax), ordered.slice(limits.groupsMax)]
  for (const queue of own) setGroup(gauges, queue)
  const overflow = others.flatMap(({ partitions }) => partitions)
  if (others.length > 0) {
    const workerCount = others.reduce((sum, each) => sum + each.workerCount, 0)
    setGroup(gauges, { groupId: OVERFLOW_LABEL, workerCount, partitions: overflow })
    gauges.queueBacklog.noteDropped(others.length)
  }
  let room = limits.seriesMax - Object.values(gauges).reduce((sum, { size }) => sum + size, 0)
  const rest: QueuePartitionView[][] = []
  for (const { groupId, partitions } of own) {
    for (const [topic, its] of Map.groupBy(partitions, each => each.topic)) {
      if (room-- > 0) setHeadroom(gauges, [groupId, topic], its)
      else rest.push(its)
    }
  }
  gauges.queueRetentionHeadroom.noteDropped(rest.length)
  const aggregated = overflow.concat(rest.flat())
  if (aggregated.length > 0) setHeadroom(gauges, [OVERFLOW_LABEL, OVERFLOW_LABEL], aggregated)
}

/** An unknown value has no series. */
function setGroup(gauges: Gauges, { groupId, workerCount, partitions }: Omit<QueueView, 'state'>): void {
  const { jobs, backlog, runnable, oldestAgeSeconds, unknownPartitions } = queueSum(partitions)
  gauges.queueWorkers.child(groupId).set(workerCount)
  gauges.queueUnknownPartitions.child(groupId).set(unknownPartitions)
  if (backlog !== null) gauges.queueBacklog.child(groupId).set(backlog)
  if (runnable !== null) gauges.queueRunnable.child(groupId).set(runnable)
  if (oldestAgeSeconds !== null) gauges.queueOldestAge.child(groupId).set(oldestAgeSeconds)
  if (jobs !== null) for (const [key, state] of STATES) gauges.queueJobs.child(groupId, state).set(jobs[key])
}

function setHeadroom(gauges: Gauges, labels: [string, string], partitions: readonly QueuePartitionView[]): void {
  const { headroomSeconds } = queueSum(partitions)
  if (headroomSeconds !== null) gauges.queueRetentionHeadroom.child(...labels).set(headroomSeconds)
}
