// The gauges of topics and partitions. Those beyond the series limits are aggregated under `__other__`.
import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import {
  type BrokerMetrics,
  type Cells,
  type Family,
  type Gauge,
  type MetricKey,
  OVERFLOW_LABEL,
  type SeriesBudget
} from '@streambus/metrics'
import type { BrokerView, PartitionView, TopicView } from '../../cluster-view/broker-view.ts'
import type { TopicSlots } from './topic-slots.ts'
import { mergeIntoOther } from './traffic.ts'

/** The keys of the gauges that have this number of labels. */
type GaugeWith<Arity extends readonly string[]> = {
  [Key in MetricKey]: Cells[Key] extends { child(...labels: { [I in keyof Arity]: string }): Gauge } ? Key : never
}[MetricKey]

/** The definition of one per-topic or per-partition gauge. */
interface GaugeDefinition<Key, View> {
  readonly key: Key
  /** Computes the value. NaN (not served) while the local log is offline; null if this broker has no replica. */
  readonly of: (view: View, brokerId: number) => number | null
  /** How values are aggregated under `__other__`. Null if an aggregate would be meaningless. */
  readonly aggregation: 'sum' | 'max' | null
}

/** Sums over the partitions of a topic on this broker. */
export interface TopicSums {
  readonly topic: TopicView
  readonly sizeBytes: number
  readonly lastAppendMs: number
}

export const TOPIC_GAUGES: readonly GaugeDefinition<GaugeWith<[string]>, TopicSums>[] = [
  { key: 'topicPartitions', of: ({ topic }) => topic.partitions.length, aggregation: 'sum' },
  { key: 'topicSize', of: ({ sizeBytes }) => sizeBytes, aggregation: 'sum' },
  { key: 'topicReplicationFactor', of: ({ topic }) => topic.partitions[0]?.replicas.length ?? 0, aggregation: null },
  { key: 'topicLastAppend', of: ({ lastAppendMs }) => lastAppendMs / 1000, aggregation: 'max' }
]

type PartitionGauge = GaugeDefinition<GaugeWith<[string, string]>, PartitionView>

/** Defines a gauge of the local replica. An offline replica keeps its place in the series budget. */
function replicaGauge(
  value: (local: NonNullable<PartitionView['local']>, isLeader: boolean) => number
): PartitionGauge['of'] {
  return ({ local, leader, replicas }, brokerId) => {
    if (local !== null) return value(local, leader === brokerId)
    return replicas.includes(brokerId) ? Number.NaN : null
  }
}

export const PARTITION_GAUGES: readonly PartitionGauge[] = [
  { key: 'partitionStartOffset', of: replicaGauge(local => local.logStartOffset), aggregation: null },
  { key: 'partitionHighWatermark', of: replicaGauge(local => local.highWatermark), aggregation: null },
  { key: 'partitionLastStableOffset', of: replicaGauge(local => local.lastStableOffset), aggregation: null },
  { key: 'partitionEndOffset', of: replicaGauge(local => local.endOffset), aggregation: null },
  { key: 'partitionSize', of: replicaGauge(local => local.sizeBytes), aggregation: 'sum' },
  { key: 'partitionSegments', of: replicaGauge(local => local.segments), aggregation: 'sum' },
  { key: 'partitionLeaderEpoch', of: ({ leaderEpoch }) => leaderEpoch, aggregation: null },
  { key: 'partitionIsLeader', of: ({ leader }, brokerId) => (leader === brokerId ? 1 : 0), aggregation: 'sum' },
  { key: 'partitionInSync', of: ({ isr }) => isr.length, aggregation: null },
  // Only the leader reports the next two gauges, so that a sum over brokers counts each partition once.
  {
    key: 'partitionUnderReplicated',
    of: ({ leader, isr, replicas }, brokerId) => (leader === brokerId && isr.length < replicas.length ? 1 : 0),
    aggregation: 'sum'
  },
  {
    key: 'partitionLsoLag',
    of: replicaGauge((local, isLeader) => (isLeader ? local.highWatermark - local.lastStableOffset : 0)),
    aggregation: 'sum'
  }
]

export function sumsOf(topic: TopicView): TopicSums {
  let sizeBytes = 0
  let lastAppendMs = 0
  for (const { local } of topic.partitions) {
    sizeBytes += local?.sizeBytes ?? 0
    lastAppendMs = Math.max(lastAppendMs, local?.lastAppendMs ?? 0)
  }
  return { topic, sizeBytes, lastAppendMs }
}

/** Aggregates the topics or partitions without their own series. `values` is in the order of `definitions`. */
export class Overflow<View> {
  readonly #definitions: readonly GaugeDefinition<unknown, View>[]
  readonly values: number[]
  count = 0

  constructor(definitions: readonly GaugeDefinition<unknown, View>[]) {
    this.#definitions = definitions
    this.values = definitions.map(() => 0)
  }

  add(view: View, brokerId: number): void {
    this.count++
    for (const [index, { of, aggregation }] of this.#definitions.entries()) {
      const value = of(view, brokerId)
      if (value === null || Number.isNaN(value)) continue
      const aggregate = this.values[index] as number
      this.values[index] = aggregation === 'max' ? Math.max(aggregate, value) : aggregate + value
    }
  }
}

/** The gauges of one topic, in the order of TOPIC_GAUGES and, for each partition, of PARTITION_GAUGES. */
interface TopicGauges {
  readonly topic: readonly Gauge[]
  readonly partitions: (Gauge | undefined)[][]
}

/**
 * The gauges of topics and partitions. They are reused across scrapes, and removed at the first scrape after their
 * topic is deleted. The topics that TopicSlots selects get series, and so do their partitions, in name order until the
 * series budget is used up. The remainder is aggregated under `__other__`.
 */
class PartitionSeries {
  readonly #cells: Cells
  readonly #slots: TopicSlots
  readonly #brokerId: number
  readonly #gaugesByTopic = new Map<string, TopicGauges>()
  #seriesCount = 0

  constructor(cells: Cells, slots: TopicSlots, brokerId: number) {
    this.#cells = cells
    this.#slots = slots
    this.#brokerId = brokerId
  }

  /** The number of series after the last update. */
  get seriesCount(): number {
    return this.#seriesCount
  }

  /** Updates all gauges, one topic per step. `budget` is the maximum number of series. */
  *update(
    names: readonly string[],
    findTopic: (name: string) => TopicView | null,
    budget: number
  ): Generator<void, void> {
    this.#removeStaleTopics(names)
    const overflow = { topics: new Overflow(TOPIC_GAUGES), partitions: new Overflow(PARTITION_GAUGES) }
    let remainingSeries = budget
    let droppedTopics = 0
    let droppedPartitions = 0
    for (const name of names) {
      const topic = findTopic(name)
      yield
      if (topic === null) continue
      const hasSlot = this.#slots.claim(name)
      if (hasSlot) remainingSeries -= TOPIC_GAUGES.length
      const shownCount = hasSlot ? this.#partitionsWithinBudget(topic, remainingSeries) : 0
      remainingSeries -= shownCount * PARTITION_GAUGES.length
      if (hasSlot) this.#updateTopic(topic, shownCount)
      else overflow.topics.add(sumsOf(topic), this.#brokerId)
      for (const partition of topic.partitions.slice(shownCount)) overflow.partitions.add(partition, this.#brokerId)
      if (this.#slots.isExcluded(name)) continue
      droppedTopics += hasSlot ? 0 : 1
      droppedPartitions += topic.partitions.length - shownCount
    }
    this.#updateOverflow(overflow)
    for (const { key } of TOPIC_GAUGES) this.#cells[key].noteDropped(droppedTopics)
    for (const { key } of PARTITION_GAUGES) this.#cells[key].noteDropped(droppedPartitions)
    this.#seriesCount = this.#families().reduce((sum, { size }) => sum + size, 0)
  }

  /** The number of the topic's partitions whose series fit in the budget. */
  #partitionsWithinBudget({ partitions }: TopicView, budget: number): number {
    return Math.min(partitions.length, Math.max(0, Math.floor(budget / PARTITION_GAUGES.length)))
  }

  #updateTopic(topic: TopicView, partitionCount: number): void {
    const { name } = topic
    const gauges = this.#gaugesByTopic.get(name) ?? { topic: this.#topicGauges(name), partitions: [] }
    this.#gaugesByTopic.set(name, gauges)
    const sums = sumsOf(topic)
    for (const [index, { of }] of TOPIC_GAUGES.entries()) gauges.topic[index]?.set(of(sums, this.#brokerId) ?? 0)
    if (gauges.partitions.length > partitionCount) this.#removePartitions(name, gauges, partitionCount)
    for (const [index, partition] of topic.partitions.slice(0, partitionCount).entries()) {
      this.#updatePartition(name, partition, (gauges.partitions[index] ??= []))
    }
  }

  #updatePartition(topic: string, partition: PartitionView, gauges: (Gauge | undefined)[]): void {
    for (const [index, { key, of }] of PARTITION_GAUGES.entries()) {
      const value = of(partition, this.#brokerId)
      if (value !== null) (gauges[index] ??= this.#cells[key].child(topic, String(partition.index))).set(value)
      else if (gauges[index] !== undefined) {
        this.#cells[key].remove(topic, String(partition.index))
        gauges[index] = undefined
      }
    }
  }

  #topicGauges(name: string): readonly Gauge[] {
    return TOPIC_GAUGES.map(({ key }) => this.#cells[key].child(name))
  }

  #updateOverflow({
    topics,
    partitions
  }: {
    readonly topics: Overflow<TopicSums>
    readonly partitions: Overflow<PartitionView>
  }): void {
    for (const [index, { key, aggregation }] of TOPIC_GAUGES.entries()) {
      if (topics.count > 0 && aggregation !== null)
        this.#cells[key].child(OVERFLOW_LABEL).set(topics.values[index] ?? 0)
      else this.#cells[key].remove(OVERFLOW_LABEL)
    }
    for (const [index, { key, aggregation }] of PARTITION_GAUGES.entries()) {
      if (partitions.count === 0 || aggregation === null) this.#cells[key].remove(OVERFLOW_LABEL, OVERFLOW_LABEL)
      else this.#cells[key].child(OVERFLOW_LABEL, OVERFLOW_LABEL).set(partitions.values[index] ?? 0)
    }
  }

  /** Removes the series of topics that were deleted or that TopicSlots no longer selects. */
  #removeStaleTopics(names: readonly string[]): void {
    const existingTopics = new Set(names)
    const staleTopics = new Set(
      [...this.#gaugesByTopic.keys()].filter(name => !existingTopics.has(name) || !this.#slots.has(name))
    )
    if (staleTopics.size === 0) return
    for (const name of staleTopics) {
      this.#gaugesByTopic.delete(name)
      this.#slots.release(name)
    }
    for (const family of this.#families()) family.removeWhere(({ topic }) => staleTopics.has(topic as string))
  }

  #removePartitions(name: string, gauges: TopicGauges, firstIndex: number): void {
    gauges.partitions.splice(firstIndex)
    for (const { key } of PARTITION_GAUGES) {
      this.#cells[key].removeWhere(({ topic, partition }) => topic === name && Number(partition) >= firstIndex)
    }
  }

  #families(): readonly Family<Gauge>[] {
    return [...TOPIC_GAUGES, ...PARTITION_GAUGES].map(({ key }) => this.#cells[key] as Family<Gauge>)
  }
}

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
    for (const topic of slots.reloadFilter()) mergeIntoOther(metrics.cells, topic)
    const update = series.update(view.topicNames(), name => view.topic(name), budget.roomFor('partitions'))
    await runSliced(clock, update, SLICE_MS)
    budget.serve('partitions', series.seriesCount)
  })
}
