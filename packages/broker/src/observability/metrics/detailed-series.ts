// Computes the series of /metrics/detailed for every requested topic, partition and group.
import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import { catalogue, Listing, type MetricKey } from '@streambus/metrics'
import type { BrokerView, TopicView } from '../../cluster-view/broker-view.ts'
import type { GroupLagView } from '../../cluster-view/lag/lag-view.ts'
import type { QueueView } from '../../cluster-view/queues/queue-view.ts'
import {
  GROUP_GAUGES,
  GROUP_PARTITION_GAUGES,
  GROUP_TOPIC_GAUGES,
  LAG_FAMILIES,
  type LagGauge,
  topicLagsOf
} from './lag.ts'
import { PARTITION_GAUGES, sumsOf, TOPIC_GAUGES } from './partitions.ts'
import { QUEUE_FAMILIES, QUEUE_GAUGES, QUEUE_TOPIC_GAUGES, queueTopicsOf, withTotals } from './queues.ts'
import { REMOTE_TOPIC_GAUGES } from './remote-gauges.ts'

const SLICE_MS = 5

const TOPIC_FAMILIES = [...TOPIC_GAUGES, ...PARTITION_GAUGES, ...REMOTE_TOPIC_GAUGES].map(({ key }) => key)

/** The families that are computed on demand, and are therefore available for every topic, partition and group. */
export const DETAILED_FAMILIES: readonly MetricKey[] = [...TOPIC_FAMILIES, ...LAG_FAMILIES, ...QUEUE_FAMILIES]

export interface DetailedQuery {
  /** A subset of DETAILED_FAMILIES. */
  readonly families: ReadonlySet<MetricKey>
  /** Each filter applies only to the families that have its label. */
  readonly isTopicWanted: (topic: string) => boolean
  readonly isGroupWanted: (group: string) => boolean
}

export interface DetailedOptions {
  readonly view: Pick<BrokerView, 'brokerId' | 'topicNames' | 'topic' | 'groups' | 'queues'>
  readonly clock: Clock
  readonly seriesMax: number
}

/**
 * Computes the requested series over several event loop turns, without the limits of /metrics. Resolves with null if
 * there are more than `seriesMax`.
 */
export async function detailedSeries(
  { view, clock, seriesMax }: DetailedOptions,
  query: DetailedQuery
): Promise<readonly Listing[] | null> {
  const series = new DetailedSeries(query, seriesMax)
  const groups = series.needsGroups ? await view.groups() : []
  await runSliced(clock, series.list(view, groups), SLICE_MS)
  if (series.needsQueues) await runSliced(clock, series.listQueues(await view.queues()), SLICE_MS)
  return series.exceedsLimit ? null : series.listings
}

class DetailedSeries {
  readonly #query: DetailedQuery
  readonly #seriesMax: number
  readonly #listings: ReadonlyMap<MetricKey, Listing>
  #seriesCount = 0

  constructor(query: DetailedQuery, seriesMax: number) {
    this.#query = query
    this.#seriesMax = seriesMax
    this.#listings = new Map([...query.families].map(key => [key, new Listing(catalogue[key])]))
  }

  get listings(): readonly Listing[] {
    return [...this.#listings.values()]
  }

  /** The series limit was exceeded, and the listings are incomplete. */
  get exceedsLimit(): boolean {
    return this.#seriesCount > this.#seriesMax
  }

  *list(view: DetailedOptions['view'], groups: readonly GroupLagView[]): Generator<void> {
    if (this.#includesAny(TOPIC_FAMILIES)) yield* this.#listTopics(view)
    if (this.#includesAny(LAG_FAMILIES)) yield* this.#listGroups(groups)
  }

  /** Whether the query needs consumer lag, which is slow to compute. */
  get needsGroups(): boolean {
    return this.#includesAny(LAG_FAMILIES)
  }

  get needsQueues(): boolean {
    return this.#includesAny(QUEUE_FAMILIES)
  }

  *listQueues(queues: readonly QueueView[]): Generator<void> {
    const { isGroupWanted, isTopicWanted } = this.#query
    for (const queue of queues.filter(({ groupId }) => isGroupWanted(groupId))) {
      this.#addAll(QUEUE_GAUGES, withTotals(queue))
      for (const queueTopic of queueTopicsOf(queue))
        if (isTopicWanted(queueTopic.topic)) this.#addAll(QUEUE_TOPIC_GAUGES, queueTopic)
      if (this.exceedsLimit) return
      yield
    }
  }

  *#listTopics(view: DetailedOptions['view']): Generator<void> {
    for (const name of view.topicNames()) {
      const topic = this.#query.isTopicWanted(name) ? view.topic(name) : null
      if (topic !== null) yield* this.#listTopic(topic, view.brokerId)
      if (this.exceedsLimit) return
      yield
    }
  }

  *#listTopic(topic: TopicView, brokerId: number): Generator<void> {
    const sums = sumsOf(topic)
    for (const { key, of } of TOPIC_GAUGES) this.#add(key, [topic.name], of(sums, brokerId))
    const remoteLogs = topic.partitions.flatMap(({ leader, local }) =>
      leader === brokerId ? (local?.remote ?? []) : []
    )
    if (remoteLogs.length > 0)
      for (const { key, of } of REMOTE_TOPIC_GAUGES) this.#add(key, [topic.name], of(remoteLogs))
    for (const partition of topic.partitions) {
      for (const { key, of } of PARTITION_GAUGES) {
        this.#add(key, [topic.name, String(partition.index)], of(partition, brokerId))
      }
      if (this.exceedsLimit) return
      yield
    }
  }

  *#listGroups(groups: readonly GroupLagView[]): Generator<void> {
    const { isGroupWanted, isTopicWanted } = this.#query
    for (const view of groups) {
      yield
      if (!isGroupWanted(view.group.groupId)) continue
      this.#addAll(GROUP_GAUGES, view)
      const partitions = view.partitions.filter(({ topic }) => isTopicWanted(topic))
      for (const lag of topicLagsOf({ ...view, partitions })) this.#addAll(GROUP_TOPIC_GAUGES, lag)
      for (const lag of partitions) {
        this.#addAll(GROUP_PARTITION_GAUGES, lag)
        if (this.exceedsLimit) return
        yield
      }
    }
  }

  #includesAny(keys: readonly MetricKey[]): boolean {
    return keys.some(key => this.#listings.has(key))
  }

  #addAll<View>(gauges: readonly LagGauge<View>[], view: View): void {
    for (const { key, of } of gauges) {
      if (this.#listings.has(key)) for (const [labels, value] of of(view)) this.#add(key, labels, value)
    }
  }

  #add(key: MetricKey, labels: readonly string[], value: number | null): void {
    const listing = this.#listings.get(key)
    if (listing === undefined || value === null) return
    listing.add(labels, value)
    this.#seriesCount++
  }
}
