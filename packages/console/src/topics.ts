// The data of the topic pages: size, produce rate, partitions, configs and consumer groups.

import { sortGroups } from '@streambus/admin/list-order'
import type { GroupFacts } from '@streambus/diagnosis/lag'
import type { BrokerFacts, RemoteLogFacts, SettingFacts } from './broker-facts.ts'
import { bootstrapOf } from './cluster.ts'
import {
  type ClusterPartitionFacts,
  type ClusterSource,
  type ClusterTopicFacts,
  type Completeness,
  missingIn
} from './cluster-source.ts'
import { ROWS_MAX } from './groups.ts'
import { type TimeSliceHost, timeSlicer } from './time-slice.ts'

export interface TopicGroupLag {
  readonly id: string
  /** The group's lag in this topic, in records. Null if unknown. */
  readonly lag: number | null
  readonly lagSeconds: number | null
}

export interface TopicRow {
  readonly name: string
  readonly isInternal: boolean
  readonly partitions: number
  /** The number of partitions without a responding leader. `size` and `records` exclude them. */
  readonly offline: number
  /** The number of replicas of all partitions. */
  readonly replicas: number
  /** The number of in-sync replicas. Like the next two counts, it excludes the offline partitions. */
  readonly inSync: number
  /** The number of partitions whose ISR lacks a replica. */
  readonly underReplicated: number
  /** The number of partitions whose ISR is smaller than min.insync.replicas. */
  readonly underMinIsr: number
  /** The total size of the leaders' logs in bytes. */
  readonly size: number
  /** The number of offsets in the logs, which exceeds the record count after compaction. */
  readonly records: number
  /**
   * `rate` is in records per second and `growth` in bytes per second, both since the previous console request. Null on
   * the first request, and while a partition is offline.
   */
  readonly rate: number | null
  readonly growth: number | null
  readonly lastAppendMs: number
  readonly groups: readonly TopicGroupLag[]
}

export interface TopicPage extends TopicRow, Completeness {
  /** The broker's advertised `host:port`. */
  readonly bootstrap: string
  readonly logs: readonly {
    readonly partition: number
    readonly leader: number
    readonly replicas: readonly number[]
    readonly isr: readonly number[]
    /** True if this broker has no replica of the partition. */
    readonly isElsewhere: boolean
    /** The leader's log. Null if the partition is offline. */
    readonly log: {
      readonly start: number
      readonly end: number
      readonly size: number
      readonly lastAppendMs: number
      /** Present only if the partition uses tiered storage. */
      readonly remote?: RemoteLogFacts
    } | null
  }[]
  readonly settings: readonly {
    readonly name: string
    readonly value: string | null
    /** Whether the topic overrides the config. */
    readonly isOwn: boolean
    /** The value without a topic override, and the broker config that supplies it, which may use another unit. */
    readonly inherited: { readonly name: string; readonly value: string | null } | null
    readonly text: string
  }[]
}

export interface TopicList extends Completeness {
  readonly topics: readonly TopicRow[]
  readonly found: number
  readonly total: number
  /** The total size of all topics in bytes. */
  readonly size: number
}

export const TOPIC_ORDERS = ['name', 'size', 'rate', 'records', 'replication'] as const
export type TopicOrder = (typeof TOPIC_ORDERS)[number]

/** The minimum interval for computing a rate. Shorter intervals are too noisy. */
const RATE_SPAN_MS_MIN = 2_000

/** The sums over a topic's partitions. */
interface TopicTotals {
  readonly end: number
  readonly size: number
}

type Rates = Pick<TopicRow, 'rate' | 'growth'>
const NO_RATES: Rates = { rate: null, growth: null }

/** Computes each topic's produce rate and growth between two console requests, so it needs no background sampling. */
class TopicRates {
  #totals: ReadonlyMap<string, TopicTotals> = new Map()
  #atMs = Number.NEGATIVE_INFINITY
  #rates: ReadonlyMap<string, Rates> = new Map()

  update(nowMs: number, totals: ReadonlyMap<string, TopicTotals>): ReadonlyMap<string, Rates> {
    const spanMs = nowMs - this.#atMs
    if (spanMs < RATE_SPAN_MS_MIN) return this.#rates
    const previousTotals = this.#totals
    const perSecond = (newer: number, older: number): number => (Math.max(0, newer - older) / spanMs) * 1000
    this.#rates = new Map(
      [...totals].flatMap(([name, { end, size }]) => {
        const last = previousTotals.get(name)
        return last === undefined
          ? []
          : [[name, { rate: perSecond(end, last.end), growth: perSecond(size, last.size) }] as const]
      })
    )
    this.#totals = totals
    this.#atMs = nowMs
    return this.#rates
  }
}

export interface TopicSources extends TimeSliceHost {
  readonly facts: BrokerFacts
  readonly cluster: ClusterSource
  /** The effective configs of a topic with the given overrides. */
  readonly topicSettings: (overrides: ReadonlyMap<string, string>, topic: string) => readonly SettingFacts[]
  /** The effective min.insync.replicas of a partition. Default: 1. */
  readonly minInSync?: (topic: string, partition: number) => number
}

export class Topics {
  readonly #sources: TopicSources
  readonly #rates = new TopicRates()

  constructor(sources: TopicSources) {
    this.#sources = sources
  }

  async list({ find, order }: { readonly find: string; readonly order: TopicOrder }): Promise<TopicList> {
    const { cluster, facts } = this.#sources
    const [groups, topics] = await Promise.all([cluster.groups(), cluster.topics(facts.topicNames())])
    const groupsByTopic = groupLagsOf(groups.value)
    const allTopics = topics.value
    const yieldIfDue = timeSlicer(this.#sources)
    const onlineTopics = allTopics.filter(({ partitions }) => partitions.every(({ log }) => log !== null))
    const rates = this.#rates.update(
      this.#sources.monotonicMs(),
      new Map(onlineTopics.map(topic => [topic.name, totalsOf(topic)]))
    )
    const searchText = find.toLowerCase()
    const rows: TopicRow[] = []
    let size = 0
    for (const topic of allTopics) {
      const { name } = topic
      size += totalsOf(topic).size
      if (name.toLowerCase().includes(searchText))
        rows.push(rowOf(this.#sources, topic, rates.get(name) ?? NO_RATES, groupsByTopic.get(name) ?? []))
      await yieldIfDue()
    }
    return {
      topics: rows.toSorted(comparatorFor(order)).slice(0, ROWS_MAX),
      found: rows.length,
      total: allTopics.length,
      size,
      missingBrokers: missingIn(groups, topics)
    }
  }

  async page(name: string): Promise<TopicPage | null> {
    const { cluster, facts } = this.#sources
    const [groups, topics] = await Promise.all([cluster.groups(), cluster.topics([name])])
    const [topic] = topics.value
    if (topic === undefined) return null
    const lags = groupLagsOf(groups.value).get(name) ?? []
    const configs = this.#sources.topicSettings(topic.configs, name)
    const settings = configs.map(({ name: setting, value, documentation, synonyms }) => {
      const isOwn = topic.configs.has(setting)
      return {
        name: setting,
        value,
        isOwn,
        inherited: synonyms[isOwn ? 1 : 0] ?? null,
        text: documentation ?? ''
      }
    })
    const bootstrap = bootstrapOf(facts)
    const logs = topic.partitions.map(partition => logOf(partition, facts.brokerId))
    return {
      ...rowOf(this.#sources, topic, NO_RATES, lags),
      bootstrap,
      logs,
      settings,
      missingBrokers: missingIn(groups, topics)
    }
  }
}

function rowOf(
  { minInSync }: TopicSources,
  { name, isInternal, partitions }: ClusterTopicFacts,
  rates: Rates,
  groups: TopicGroupLag[]
): TopicRow {
  const row = { offline: 0, size: 0, records: 0, lastAppendMs: 0 }
  const replication = { replicas: 0, inSync: 0, underReplicated: 0, underMinIsr: 0 }
  for (const { index, replicas, isr, log } of partitions) {
    replication.replicas += replicas.length
    if (log === null) {
      row.offline++
      continue
    }
    replication.inSync += isr.length
    if (isr.length < replicas.length) {
      replication.underReplicated++
      if (isr.length < (minInSync?.(name, index) ?? 1)) replication.underMinIsr++
    }
    row.size += log.sizeBytes
    row.records += log.highWatermark - log.logStartOffset
    row.lastAppendMs = Math.max(row.lastAppendMs, log.lastAppendMs)
  }
  return { name, isInternal, partitions: partitions.length, ...row, ...replication, ...rates, groups }
}

function comparatorFor(order: TopicOrder): (a: TopicRow, b: TopicRow) => number {
  // Application topics come first. By convention, the topics of tools start with an underscore.
  const isUserTopic = ({ isInternal, name }: TopicRow): boolean => !isInternal && !name.startsWith('_')
  const byName = (a: TopicRow, b: TopicRow): number =>
    Number(isUserTopic(b)) - Number(isUserTopic(a)) || (a.name < b.name ? -1 : 1)
  if (order === 'replication') {
    return (a, b) =>
      b.offline - a.offline || b.underMinIsr - a.underMinIsr || b.underReplicated - a.underReplicated || byName(a, b)
  }
  return order === 'name' ? byName : (a, b) => (b[order] ?? 0) - (a[order] ?? 0) || byName(a, b)
}

function logOf(
  { index, leader, replicas, isr, log }: ClusterPartitionFacts,
  brokerId: number
): TopicPage['logs'][number] {
  const logSummary = log && {
    start: log.logStartOffset,
    end: log.highWatermark,
    size: log.sizeBytes,
    lastAppendMs: log.lastAppendMs,
    ...(log.remote && { remote: log.remote })
  }
  return { partition: index, leader, replicas, isr, isElsewhere: !replicas.includes(brokerId), log: logSummary }
}

function totalsOf({ partitions }: ClusterTopicFacts): TopicTotals {
  const total = { end: 0, size: 0 }
  for (const { log } of partitions) {
    total.end += log?.highWatermark ?? 0
    total.size += log?.sizeBytes ?? 0
  }
  return total
}

/** The groups that consume each topic, those with a problem first. */
export function groupLagsOf(groups: readonly GroupFacts[]): Map<string, TopicGroupLag[]> {
  const groupsByTopic = new Map<string, TopicGroupLag[]>()
  const reasons = new Map(groups.map(({ group, reason }) => [group.groupId, reason]))
  for (const { group, partitions, uncommitted = [] } of groups) {
    // As in the group's total, a partition with an unknown start counts only if the topic has no commit at all.
    const committedTopics = new Set(partitions.map(({ topic }) => topic))
    const counted = uncommitted.filter(
      each => each.lag !== null || each.endOffset === null || !committedTopics.has(each.topic)
    )
    for (const [topic, lags] of Map.groupBy([...partitions, ...counted], partition => partition.topic)) {
      const seconds = lags.map(({ lagSeconds }) => lagSeconds)
      const reader = {
        id: group.groupId,
        lag: lags.reduce<number | null>((sum, { lag }) => (sum === null || lag === null ? null : sum + lag), 0),
        lagSeconds: seconds.includes(null) ? null : Math.max(...seconds.map(Number))
      }
      const existingReaders = groupsByTopic.get(topic)
      if (existingReaders === undefined) groupsByTopic.set(topic, [reader])
      else existingReaders.push(reader)
    }
  }
  for (const [topic, readers] of groupsByTopic) {
    const sorted = sortGroups(readers, reader => ({ ...reader, reason: reasons.get(reader.id) ?? null }))
    groupsByTopic.set(topic, sorted)
  }
  return groupsByTopic
}
