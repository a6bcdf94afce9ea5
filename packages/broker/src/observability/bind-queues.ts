// Updates the gauges of the share groups that this broker coordinates before each scrape.
import {
  type BrokerMetrics,
  type Cells,
  type Family,
  type Gauge,
  OVERFLOW_LABEL,
  type SeriesBudget
} from '@streambus/metrics'
import type { BrokerView } from '../cluster-view/broker-view.ts'
import type { QueueView } from '../cluster-view/queues/queue-view.ts'
import type { LagGauge } from './lag-gauges.ts'
import { figuresOf, QUEUE_GAUGES, QUEUE_TOPIC_GAUGES, queueTopicsOf } from './queue-gauges.ts'

const KEYS = [...QUEUE_GAUGES, ...QUEUE_TOPIC_GAUGES].map(({ key }) => key)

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
    for (const key of KEYS) cells[key].clear()
    fill(cells, queues, { groupsMax: groupsMax(), seriesMax })
    budget.serve('queues', seriesCount(cells))
    queues = null
  })
}

/** The groups with the largest backlog get their own series; the others are aggregated as `__other__`. */
function fill(cells: Cells, queues: readonly QueueView[], limits: { groupsMax: number; seriesMax: number }): void {
  const ordered = queues
    .map(figuresOf)
    .sort((a, b) => b.knownBacklog - a.knownBacklog || (a.groupId < b.groupId ? -1 : 1))
  const [own, others] = [ordered.slice(0, limits.groupsMax), ordered.slice(limits.groupsMax)]
  for (const queue of own) set(cells, QUEUE_GAUGES, queue)
  if (others.length > 0) {
    const workerCount = others.reduce((sum, each) => sum + each.workerCount, 0)
    const partitions = others.flatMap(each => each.partitions)
    set(cells, QUEUE_GAUGES, figuresOf({ groupId: OVERFLOW_LABEL, workerCount, partitions }))
    cells.queueBacklog.noteDropped(others.length)
  }
  const topics = own.flatMap(queueTopicsOf)
  const otherTopics = topics.splice(Math.max(0, limits.seriesMax - seriesCount(cells)))
  for (const topic of topics) set(cells, QUEUE_TOPIC_GAUGES, topic)
  cells.queueRetentionHeadroom.noteDropped(otherTopics.length)
  const partitions = [...others, ...otherTopics].flatMap(each => each.partitions)
  if (partitions.length > 0)
    set(cells, QUEUE_TOPIC_GAUGES, { groupId: OVERFLOW_LABEL, topic: OVERFLOW_LABEL, partitions })
}

function set<View>(cells: Cells, gauges: readonly LagGauge<View>[], view: View): void {
  for (const { key, of } of gauges) {
    const family = cells[key] as unknown as Family<Gauge>
    for (const [labels, value] of of(view)) family.child(...labels).set(value)
  }
}

function seriesCount(cells: Cells): number {
  return KEYS.reduce((sum, key) => sum + cells[key].size, 0)
}
