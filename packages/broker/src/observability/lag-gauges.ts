// Defines the lag metrics of consumer groups, and how each value is calculated.
import type { Cells, Family, Gauge, MetricKey } from '@streambus/metrics'
import type { LagStatus } from '../cluster-view/lag/burrow.ts'
import { type GroupLagView, type LagSum, type PartitionLagView, sumOf } from '../cluster-view/lag/lag-view.ts'

type GaugeFamily = {
  [Key in MetricKey]: Cells[Key] extends Family<Gauge, infer _> ? Key : never
}[MetricKey]

type Sample = readonly [labels: readonly string[], value: number]

/** One gauge's series for a group, topic or partition. An unknown value has no series. */
export interface LagGauge<View> {
  readonly key: GaugeFamily
  readonly of: (view: View) => readonly Sample[]
}

/** The lag of a group in one topic. */
export interface GroupTopicLag extends LagSum {
  readonly group: string
  readonly topic: string
}

export const STATUSES: readonly LagStatus[] = ['OK', 'WARN', 'STOP', 'STALL', 'REWIND']

export const GROUP_GAUGES: readonly LagGauge<GroupLagView>[] = [
  { key: 'consumerGroupMembers', of: ({ group, memberCount }) => [[[group.groupId], memberCount]] },
  { key: 'consumerGroupLag', of: ({ group, lag }) => ifKnown([group.groupId], lag) },
  {
    key: 'consumerGroupLagUnknownPartitions',
    of: ({ group, unknownPartitions }) => [[[group.groupId], unknownPartitions]]
  },
  {
    key: 'consumerGroupInfo',
    of: ({ group }) => [[[group.groupId, group.stateName, group.protocolName, group.type], 1]]
  },
  { key: 'consumerGroupLagSeconds', of: ({ group, lagSeconds }) => ifKnown([group.groupId], lagSeconds) },
  {
    key: 'consumerGroupStatus',
    of: ({ group, status }) =>
      status === null ? [] : STATUSES.map(each => [[group.groupId, each], each === status ? 1 : 0])
  }
]

export const GROUP_TOPIC_GAUGES: readonly LagGauge<GroupTopicLag>[] = [
  { key: 'consumerGroupTopicLag', of: ({ group, topic, lag }) => ifKnown([group, topic], lag) },
  {
    key: 'consumerGroupTopicLagSeconds',
    of: ({ group, topic, lagSeconds }) => ifKnown([group, topic], lagSeconds)
  },
  {
    key: 'consumerGroupRetentionHeadroom',
    of: ({ group, topic, headroomSeconds }) => ifKnown([group, topic], headroomSeconds)
  },
  {
    key: 'consumerGroupLostRecords',
    of: ({ group, topic, newlyLostRecords }) => ifKnown([group, topic], newlyLostRecords)
  }
]

export const GROUP_PARTITION_GAUGES: readonly LagGauge<PartitionLagView>[] = [
  {
    key: 'consumerGroupPartitionLag',
    of: ({ group, topic, partition, lag }) => ifKnown([group, topic, String(partition)], lag)
  },
  {
    key: 'consumerGroupCommittedOffset',
    of: ({ group, topic, partition, committedOffset }) => [[[group, topic, String(partition)], committedOffset]]
  }
]

export function topicLagsOf({ group, partitions }: GroupLagView): readonly GroupTopicLag[] {
  const byTopic = Map.groupBy(partitions, ({ topic }) => topic)
  return [...byTopic].map(([topic, all]) => ({ group: group.groupId, topic, ...sumOf(all) }))
}

export function ifKnown(labels: readonly string[], value: number | null): readonly Sample[] {
  return value === null ? [] : [[labels, value]]
}
