// Metrics of job queues (share groups): gauges from their coordinator, and events from their partitions' leaders.

import { sumFates } from '@streambus/diagnosis/fates'
import {
  type BrokerMetrics,
  type Cells,
  type Family,
  type Gauge,
  OVERFLOW_LABEL,
  type SeriesBudget
} from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import {
  type JobCounts,
  type JobTotals,
  NO_TOTALS,
  type QueueMeasurement,
  type QueueSum,
  type QueueView,
  queueSum
} from '../../cluster-view/queues/queue-view.ts'
import { RecentCounts } from '../../share/retention/recent-counts.ts'
import type {
  RecordOutcome,
  RetryCause,
  SharePartitionName,
  SharePartitionReporter,
  ShareReporter
} from '../../share/share-reporter.ts'
import { clientText, type LogFields, type LogLevel } from '../logs/log.ts'
import type { Telemetry } from '../telemetry.ts'
import { fateSamples, type LagGauge, sampleIfKnown } from './lag.ts'
import { splitGroups } from './split-groups.ts'

const JOB_STATES = Object.entries({
  ready: 'ready',
  inFlight: 'in_flight',
  delayed: 'delayed',
  backingOff: 'backing_off',
  blocked: 'blocked',
  deadLettersPending: 'dead_letter_pending'
} satisfies Record<keyof JobCounts, string>) as [keyof JobCounts, string][]

export type QueueWithTotals = Omit<QueueView, 'state'> & QueueSum

export interface QueueTopic extends Pick<QueueView, 'groupId' | 'partitions'> {
  readonly topic: string
}

export const QUEUE_GAUGES: readonly LagGauge<QueueWithTotals>[] = [
  { key: 'queueWorkers', of: ({ groupId, workerCount }) => [[[groupId], workerCount]] },
  { key: 'queuePaused', of: ({ groupId, isPaused }) => [[[groupId], isPaused === true ? 1 : 0]] },
  { key: 'queueUnknownPartitions', of: ({ groupId, unknownPartitions }) => [[[groupId], unknownPartitions]] },
  { key: 'queueBacklog', of: ({ groupId, backlog }) => sampleIfKnown([groupId], backlog) },
  { key: 'queueRunnable', of: ({ groupId, runnable }) => sampleIfKnown([groupId], runnable) },
  { key: 'queueOldestAge', of: ({ groupId, oldestAgeSeconds }) => sampleIfKnown([groupId], oldestAgeSeconds) },
  { key: 'queueRecords', of: ({ groupId, fates }) => fateSamples(groupId, fates) },
  {
    key: 'queueDeadJobs',
    of: ({ groupId, fates }) => sampleIfKnown([groupId], fates ? sumFates(fates).deadJobs : null)
  },
  {
    key: 'queueJobs',
    of: ({ groupId, jobs }) => (jobs === null ? [] : JOB_STATES.map(([key, state]) => [[groupId, state], jobs[key]]))
  }
]

export const QUEUE_TOPIC_GAUGES: readonly LagGauge<QueueTopic>[] = [
  {
    key: 'queueRetentionHeadroom',
    of: ({ groupId, topic, partitions }) => sampleIfKnown([groupId, topic], queueSum(partitions).headroomSeconds)
  }
]

export function withTotals(queue: Omit<QueueView, 'state'>): QueueWithTotals {
  return { ...queue, ...queueSum(queue.partitions, queue.hiddenPartitions, queue.isPaused) }
}

export function queueTopicsOf({ groupId, partitions: allPartitions }: Omit<QueueView, 'state'>): QueueTopic[] {
  const byTopic = Map.groupBy(allPartitions, ({ topic }) => topic)
  return Array.from(byTopic, ([topic, partitions]) => ({ groupId, topic, partitions }))
}

export const QUEUE_FAMILIES = [...QUEUE_GAUGES, ...QUEUE_TOPIC_GAUGES].map(({ key }) => key)

export interface QueueBinding {
  readonly view: Pick<BrokerView, 'queues'>
  readonly groupsMax: () => number
  readonly budget: SeriesBudget
}

export function bindQueues(metrics: BrokerMetrics, { view, groupsMax, budget }: QueueBinding): void {
  const { cells } = metrics
  let queues: readonly QueueView[] | null = null
  metrics.beforeCollect(async () => {
    queues = await view.queues()
  })
  metrics.beforeRender(() => {
    if (queues === null) return
    const seriesMax = budget.roomFor('queues')
    for (const key of QUEUE_FAMILIES) cells[key].clear()
    fillGauges(cells, queues, { groupsMax: groupsMax(), seriesMax })
    budget.serve('queues', seriesCount(cells))
    queues = null
  })
}

/** The groups with the largest backlog get their own series; the others are aggregated as `__other__`. */
function fillGauges(
  cells: Cells,
  queues: readonly QueueView[],
  limits: { groupsMax: number; seriesMax: number }
): void {
  const sortedQueues = queues
    .map(withTotals)
    .sort((a, b) => b.knownBacklog - a.knownBacklog || (a.groupId < b.groupId ? -1 : 1))
  const [topQueues, otherQueues] = splitGroups(sortedQueues, limits.groupsMax, ({ groupId }) => groupId)
  for (const queue of topQueues) setGauges(cells, QUEUE_GAUGES, queue)
  if (otherQueues.length > 0) {
    const workerCount = otherQueues.reduce((sum, each) => sum + each.workerCount, 0)
    const partitions = otherQueues.flatMap(each => each.partitions)
    const fates = otherQueues.some(each => each.fates) ? otherQueues.flatMap(each => each.fates ?? []) : undefined
    // Leave out paused queues, whose waiting jobs would raise alerts for `__other__`.
    const active = queueSum(otherQueues.flatMap(each => (each.isPaused === true ? [] : each.partitions)))
    const all = withTotals({ groupId: OVERFLOW_LABEL, workerCount, partitions, fates })
    setGauges(cells, QUEUE_GAUGES, { ...all, runnable: active.runnable, oldestAgeSeconds: active.oldestAgeSeconds })
    cells.queueBacklog.noteDropped(otherQueues.length)
  }
  const topics = topQueues.flatMap(queueTopicsOf)
  const otherTopics = topics.splice(Math.max(0, limits.seriesMax - seriesCount(cells)))
  for (const topic of topics) setGauges(cells, QUEUE_TOPIC_GAUGES, topic)
  cells.queueRetentionHeadroom.noteDropped(otherTopics.length)
  const partitions = [...otherQueues, ...otherTopics].flatMap(each => each.partitions)
  if (partitions.length > 0)
    setGauges(cells, QUEUE_TOPIC_GAUGES, { groupId: OVERFLOW_LABEL, topic: OVERFLOW_LABEL, partitions })
}

function setGauges<View>(cells: Cells, gauges: readonly LagGauge<View>[], view: View): void {
  for (const { key, of } of gauges) {
    const family = cells[key] as unknown as Family<Gauge>
    for (const [labels, value] of of(view)) family.child(...labels).set(value)
  }
}

function seriesCount(cells: Cells): number {
  return QUEUE_FAMILIES.reduce((sum, key) => sum + cells[key].size, 0)
}

/** How long series are kept after their last share partition closes, so that the final values are scraped. */
const SERIES_LINGER_MS = 300_000

const TOTAL_KEY_BY_OUTCOME = {
  completed: 'completed',
  dead_lettered: 'deadLettered',
  discarded: 'discarded',
  deleted: 'deleted'
} as const satisfies Record<Exclude<RecordOutcome, 'cancelled'>, keyof JobTotals>
const OUTCOMES = [...Object.keys(TOTAL_KEY_BY_OUTCOME), 'cancelled'] as RecordOutcome[]
const RETRY_CAUSES: readonly RetryCause[] = ['released', 'lock_expired', 'session_closed']

export function bindJobIds(metrics: BrokerMetrics, usageRatio: () => number): void {
  metrics.beforeRender(() => metrics.cells.jobIdUsage.set(usageRatio()))
}

export interface QueueEventsOptions extends Telemetry {
  /** The maximum number of (group, topic) pairs with their own series. */
  readonly pairsMax: () => number
}

/** The series of one group and topic, which its share partitions have in common. */
interface GroupTopicSeries {
  readonly labels: readonly [group: string, topic: string]
  readonly counters: ReturnType<typeof countersOf>
  openCount: number
  closedMs: number
}

export class QueueEvents implements ShareReporter {
  readonly #options: QueueEventsOptions
  readonly #series = new Map<string, GroupTopicSeries>()
  readonly #totals = new Map<string, JobTotals>()
  readonly #lastErrors = new WeakMap<JobTotals, { readonly message: string; readonly atMs: number }>()
  readonly #deleted: RecentCounts

  constructor(options: QueueEventsOptions) {
    this.#options = options
    this.#deleted = new RecentCounts(options.clock)
    options.metrics.beforeRender(() => this.#removeUnused())
  }

  /** The job totals of a share partition, which are counted even while metrics are disabled. */
  totalsOf(name: SharePartitionName): JobTotals {
    return { ...(this.#totals.get(keyOf(name)) ?? NO_TOTALS) }
  }

  lastErrorOf(name: SharePartitionName): QueueMeasurement['lastError'] {
    const error = this.#lastErrors.get(this.#totals.get(keyOf(name)) ?? NO_TOTALS)
    return error && { message: error.message, ageMs: this.#options.clock.monotonicMs() - error.atMs }
  }

  /** The deleted jobs of a share partition. Unlike its totals, this count expires, and survives unloading. */
  recentlyDeleted(name: SharePartitionName): number {
    return this.#deleted.get(keyOf(name))
  }

  opened(name: SharePartitionName): SharePartitionReporter {
    const series = this.#seriesOf(name)
    const { counters } = series
    const totals = { ...NO_TOTALS }
    series.openCount++
    this.#totals.set(keyOf(name), totals)
    return {
      delivered(count) {
        totals.delivered += count
        counters.deliveries.add(count)
      },
      finished: (outcome, count) => {
        if (outcome !== 'cancelled') totals[TOTAL_KEY_BY_OUTCOME[outcome]] += count
        counters.finished[outcome].add(count)
        if (outcome === 'deleted') this.#deleted.add(keyOf(name), count)
        if (outcome === 'discarded' || outcome === 'deleted')
          this.#logRateLimited(name, 'warn', { ...JOBS_LOST_EVENTS[outcome], count })
      },
      retried(cause, isPostponed) {
        totals.retried++
        if (isPostponed === true) totals.postponed = (totals.postponed ?? 0) + 1
        counters.retries[cause].add(1)
      },
      jobFailed: message =>
        void this.#lastErrors.set(totals, { message: clientText(message), atMs: this.#options.clock.monotonicMs() }),
      invalidDelay: (offset, problem) => {
        counters.invalidDelays.add(1)
        this.#logRateLimited(name, 'warn', { ...INVALID_DELAY, offset, problem: clientText(problem) })
      },
      deadLetterFailed: err => {
        counters.deadLetterFailures.add(1)
        this.#logRateLimited(name, 'error', { ...DEAD_LETTER_FAILED, err })
      },
      failed: err => {
        counters.errors.add(1)
        this.#logRateLimited(name, 'warn', { ...PARTITION_FAILED, err })
      },
      closed: () => {
        series.openCount--
        series.closedMs = this.#options.clock.monotonicMs()
        if (this.#totals.get(keyOf(name)) === totals) this.#totals.delete(keyOf(name))
      }
    }
  }

  #seriesOf({ groupId, topic }: SharePartitionName): GroupTopicSeries {
    const { metrics, pairsMax } = this.#options
    const hasOwnSeries = this.#series.has(`${topic} ${groupId}`) || this.#series.size < pairsMax()
    if (!hasOwnSeries) metrics.cells.queueDeliveries.noteDropped(1)
    const labels = hasOwnSeries ? ([groupId, topic] as const) : ([OVERFLOW_LABEL, OVERFLOW_LABEL] as const)
    const key = `${labels[1]} ${labels[0]}`
    const series = this.#series.get(key) ?? {
      labels,
      counters: countersOf(metrics.cells, labels),
      openCount: 0,
      closedMs: 0
    }
    this.#series.set(key, series)
    return series
  }

  #removeUnused(): void {
    const { clock, metrics } = this.#options
    for (const [key, { labels, openCount, closedMs }] of this.#series) {
      if (openCount > 0 || clock.monotonicMs() - closedMs < SERIES_LINGER_MS) continue
      this.#series.delete(key)
      removeCounters(metrics.cells, labels)
    }
  }

  /** Logs at most one line per minute for each combination of event, group and topic. */
  #logRateLimited(
    { groupId, topic, partition }: SharePartitionName,
    level: LogLevel,
    { message, ...event }: LogEvent & LogFields
  ): void {
    const { log, repeated } = this.#options
    const fields = { ...event, group: clientText(groupId), topic, partition }
    repeated.remind(`${event.event} ${topic} ${fields.group}`, { log, level, message, fields })
  }
}

interface LogEvent {
  readonly event: string
  readonly message: string
}

const JOBS_LOST_EVENTS = {
  discarded: {
    event: 'queue_jobs_discarded',
    message: 'discarded failed jobs: set errors.deadletterqueue.topic.name on the group to keep them'
  },
  deleted: {
    event: 'queue_jobs_deleted',
    message: 'unfinished jobs were deleted by retention, DeleteRecords or compaction: check the settings of the topic'
  }
}
const INVALID_DELAY = {
  event: 'queue_invalid_delay',
  message: 'invalid delay header: the job is dead-lettered, or delivered at once if the group has no dead-letter topic'
}
const DEAD_LETTER_FAILED = {
  event: 'queue_dead_letter_failed',
  message: 'failed to write dead letters: the jobs stay in the queue, and the write is retried'
}
const PARTITION_FAILED = {
  event: 'queue_partition_failed',
  message: 'failed to load, write or read a share partition: its workers retry'
}

/** Topic names have no spaces, so the key is unambiguous. */
function keyOf({ groupId, topic, partition }: SharePartitionName): string {
  return `${topic} ${partition} ${groupId}`
}

/** All series start at zero, so that Prometheus sees their first event as an increase. */
function countersOf(cells: Cells, labels: GroupTopicSeries['labels']) {
  const byLabel = <Key extends string, Cell>(keys: readonly Key[], cellOf: (key: Key) => Cell) =>
    Object.fromEntries(keys.map(key => [key, cellOf(key)])) as Record<Key, Cell>
  return {
    deliveries: cells.queueDeliveries.child(...labels),
    finished: byLabel(OUTCOMES, outcome => cells.queueFinishedJobs.child(...labels, outcome)),
    retries: byLabel(RETRY_CAUSES, cause => cells.queueRetries.child(...labels, cause)),
    invalidDelays: cells.queueInvalidDelays.child(...labels),
    deadLetterFailures: cells.queueDeadLetterFailures.child(...labels),
    errors: cells.queueErrors.child(...labels)
  }
}

function removeCounters(cells: Cells, labels: GroupTopicSeries['labels']): void {
  for (const outcome of OUTCOMES) cells.queueFinishedJobs.remove(...labels, outcome)
  for (const cause of RETRY_CAUSES) cells.queueRetries.remove(...labels, cause)
  const { queueDeliveries, queueInvalidDelays, queueDeadLetterFailures, queueErrors } = cells
  for (const family of [queueDeliveries, queueInvalidDelays, queueDeadLetterFailures, queueErrors])
    family.remove(...labels)
}

export function bindScheduleLag(metrics: BrokerMetrics, lagMs: () => number): void {
  metrics.beforeRender(() => metrics.cells.queueScheduleLag.set(lagMs() / 1000))
}
