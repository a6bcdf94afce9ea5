// Updates the metrics of all topics and partitions before each scrape.
import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import type { BrokerMetrics, SeriesBudget } from '@streambus/metrics'
import type { BrokerView } from '../cluster-view/broker-view.ts'
import { PartitionSeries } from './partition-series.ts'
import { foldTopic } from './topic-series.ts'
import type { TopicSlots } from './topic-slots.ts'

const SLICE_MS = 5

export interface TopicBinding {
  readonly view: Pick<BrokerView, 'brokerId' | 'topicNames' | 'topic'>
  readonly slots: TopicSlots
  readonly budget: SeriesBudget
  readonly clock: Clock
}

export function bindTopics(metrics: BrokerMetrics, { view, slots, budget, clock }: TopicBinding): void {
  const series = new PartitionSeries(metrics.cells, slots, view.brokerId)
  metrics.beforeCollect(async () => {
    // Done synchronously, so that no request is counted in a series that has just been removed.
    for (const topic of slots.revise()) foldTopic(metrics.cells, topic)
    const update = series.update(view.topicNames(), name => view.topic(name), budget.roomFor('partitions'))
    await runSliced(clock, update, SLICE_MS)
    budget.serve('partitions', series.seriesCount)
  })
}
