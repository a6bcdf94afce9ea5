// Defines the metrics of topics and partitions, and how each value is calculated.
import type { Cells, Gauge, MetricKey } from '@streambus/metrics'
import type { PartitionView, TopicView } from '../cluster-view/broker-view.ts'

/** The keys of the gauges that have this number of labels. */
type GaugeWith<Arity extends readonly string[]> = {
  [Key in MetricKey]: Cells[Key] extends { child(...labels: { [I in keyof Arity]: string }): Gauge } ? Key : never
}[MetricKey]

/** The definition of one per-topic or per-partition gauge. */
interface Row<Key, View> {
  readonly key: Key
  /** NaN: the local log is offline. Null: no series, because this broker has no replica. */
  readonly of: (view: View, brokerId: number) => number | null
  /** How values are aggregated under `__other__`. Null if an aggregate would be meaningless. */
  readonly together: 'sum' | 'max' | null
}

/** Sums over the partitions of a topic on this broker. */
export interface TopicSums {
  readonly topic: TopicView
  readonly sizeBytes: number
  readonly lastAppendMs: number
}

export const TOPIC_GAUGES: readonly Row<GaugeWith<[string]>, TopicSums>[] = [
  { key: 'topicPartitions', of: ({ topic }) => topic.partitions.length, together: 'sum' },
  { key: 'topicSize', of: ({ sizeBytes }) => sizeBytes, together: 'sum' },
  { key: 'topicReplicationFactor', of: ({ topic }) => topic.partitions[0]?.replicas.length ?? 0, together: null },
  { key: 'topicLastAppend', of: ({ lastAppendMs }) => lastAppendMs / 1000, together: 'max' }
]

type PartitionRow = Row<GaugeWith<[string, string]>, PartitionView>

/** A NaN from each broker without a replica would turn every `sum` over the cluster into NaN. */
function ofReplica(
  value: (local: NonNullable<PartitionView['local']>, isLeader: boolean) => number
): PartitionRow['of'] {
  return ({ local, leader, replicas }, brokerId) => {
    if (local !== null) return value(local, leader === brokerId)
    return replicas.includes(brokerId) ? Number.NaN : null
  }
}

export const PARTITION_GAUGES: readonly PartitionRow[] = [
  { key: 'partitionStartOffset', of: ofReplica(local => local.logStartOffset), together: null },
  { key: 'partitionHighWatermark', of: ofReplica(local => local.highWatermark), together: null },
  { key: 'partitionLastStableOffset', of: ofReplica(local => local.lastStableOffset), together: null },
  { key: 'partitionEndOffset', of: ofReplica(local => local.endOffset), together: null },
  { key: 'partitionSize', of: ofReplica(local => local.sizeBytes), together: 'sum' },
  { key: 'partitionSegments', of: ofReplica(local => local.segments), together: 'sum' },
  { key: 'partitionLeaderEpoch', of: ({ leaderEpoch }) => leaderEpoch, together: null },
  { key: 'partitionIsLeader', of: ({ leader }, brokerId) => (leader === brokerId ? 1 : 0), together: 'sum' },
  { key: 'partitionInSync', of: ({ isr }) => isr.length, together: null },
  // Only the leader reports these two, so that a sum over brokers counts each partition once.
  {
    key: 'partitionUnderReplicated',
    of: ({ leader, isr, replicas }, brokerId) => (leader === brokerId && isr.length < replicas.length ? 1 : 0),
    together: 'sum'
  },
  {
    key: 'partitionLsoLag',
    of: ofReplica((local, isLeader) => (isLeader ? local.highWatermark - local.lastStableOffset : 0)),
    together: 'sum'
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

/** Aggregates the topics or partitions that have no series of their own. `values` is in the order of `rows`. */
export class Rest<View> {
  readonly #rows: readonly Row<unknown, View>[]
  readonly values: number[]
  count = 0

  constructor(rows: readonly Row<unknown, View>[]) {
    this.#rows = rows
    this.values = rows.map(() => 0)
  }

  add(view: View, brokerId: number): void {
    this.count++
    for (const [at, { of, together }] of this.#rows.entries()) {
      const value = of(view, brokerId)
      if (value === null || Number.isNaN(value)) continue
      const before = this.values[at] as number
      this.values[at] = together === 'max' ? Math.max(before, value) : before + value
    }
  }
}
