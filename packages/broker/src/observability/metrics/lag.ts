// The lag gauges of consumer groups. Groups beyond the series limits are aggregated under `__other__`.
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
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { type LagStatus, worstOf } from '../../cluster-view/lag/burrow.ts'
import { type GroupLagView, type LagSum, type PartitionLagView, sumOf } from '../../cluster-view/lag/lag-view.ts'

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
export interface GroupTopicLag extends Pick<LagSum, 'lag' | 'lagSeconds' | 'headroomSeconds' | 'newlyLostRecords'> {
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

export const LAG_FAMILIES = [...GROUP_GAUGES, ...GROUP_TOPIC_GAUGES, ...GROUP_PARTITION_GAUGES].map(({ key }) => key)
const FAMILIES = ['consumerGroups', ...LAG_FAMILIES] as const
/** The number of series for each group, each of its topics and each of its partitions. */
const PER_GROUP = GROUP_GAUGES.length - 1 + STATUSES.length
const PER_TOPIC = GROUP_TOPIC_GAUGES.length
const PER_PARTITION = GROUP_PARTITION_GAUGES.length

export interface LagSeriesLimits {
  /** The maximum number of groups with their own series. Groups with more lag have priority. */
  readonly groupsMax: number
  /** The limit for group, topic and partition series together. Group series are created even beyond it. */
  readonly seriesMax: number
}

/** Aggregates the entries beyond a series limit: lags are summed, and other values are the worst entry's. */
class Overflow {
  count = 0
  /** Null if the lag of any entry is unknown. */
  lag: number | null = 0
  #lagSeconds = 0
  #isAgeKnown = true
  #headroomSeconds = Number.POSITIVE_INFINITY
  #newlyLostRecords = 0

  /** These three getters report a problem in one entry even while another entry is unknown. */
  get lagSeconds(): number | null {
    return this.#isAgeKnown || this.#lagSeconds > 0 ? this.#lagSeconds : null
  }

  get headroomSeconds(): number | null {
    return this.lag !== null || Number.isFinite(this.#headroomSeconds) ? this.#headroomSeconds : null
  }

  get newlyLostRecords(): number | null {
    return this.lag !== null || this.#newlyLostRecords > 0 ? this.#newlyLostRecords : null
  }

  add(lag: number | null, lagSeconds: number | null): void {
    this.count++
    this.lag = lag === null || this.lag === null ? null : this.lag + lag
    this.#isAgeKnown &&= lagSeconds !== null
    this.#lagSeconds = Math.max(this.#lagSeconds, lagSeconds ?? 0)
  }

  addTopic({ lag, lagSeconds, headroomSeconds, newlyLostRecords }: GroupTopicLag): void {
    this.add(lag, lagSeconds)
    this.#headroomSeconds = Math.min(this.#headroomSeconds, headroomSeconds ?? Number.POSITIVE_INFINITY)
    this.#newlyLostRecords += newlyLostRecords ?? 0
  }
}

/**
 * The gauges of consumer groups. They are filled in time slices as a second copy, which then replaces the served one.
 * Entries beyond a limit get the label `__other__`, so that the sum of a metric covers all groups.
 */
export class LagSeries {
  readonly #cells: Cells
  readonly #limits: LagSeriesLimits
  /** The copies of the served families that are being filled. */
  readonly #staged: Pick<Cells, GaugeFamily>
  #groupCount = 0
  #memberCount = 0
  #seriesLeft = 0

  constructor(cells: Cells, limits: LagSeriesLimits) {
    this.#cells = cells
    this.#limits = limits
    const blanks = FAMILIES.map(key => [key, cells[key].blank(Number.POSITIVE_INFINITY)])
    this.#staged = Object.fromEntries(blanks) as Pick<Cells, GaugeFamily>
  }

  get seriesCount(): number {
    return FAMILIES.reduce((count, key) => count + this.#staged[key].size, 0)
  }

  *fill(groups: readonly GroupLagView[]): Generator<void, void> {
    const { groupsMax, seriesMax } = this.#limits
    const ordered = groups.toSorted(byLag)
    const own = ordered.slice(0, groupsMax)
    const overflow = ordered.slice(groupsMax)
    this.#seriesLeft = seriesMax - own.length * PER_GROUP
    for (const each of own) {
      this.#count(each)
      this.#add(GROUP_GAUGES, each)
      yield
    }
    this.#addOtherGroups(overflow)
    yield* this.#addTopics(own, overflow)
    yield* this.#addPartitions(own, overflow)
  }

  /** Atomically replaces the served series. */
  publish(): void {
    for (const key of FAMILIES) (this.#cells[key] as Family<Gauge>).become(this.#staged[key])
    this.#cells.consumerGroupsTotal.set(this.#groupCount)
    this.#cells.consumerGroupMembersTotal.set(this.#memberCount)
  }

  #add<View>(gauges: readonly LagGauge<View>[], view: View): void {
    for (const { key, of } of gauges) {
      const family: Family<Gauge> = this.#staged[key]
      for (const [labels, value] of of(view)) family.child(...labels).set(value)
    }
  }

  #count({ group, memberCount }: GroupLagView): void {
    this.#groupCount++
    this.#memberCount += memberCount
    this.#staged.consumerGroups.child(group.stateName, group.type).add(1)
  }

  #addOtherGroups(groups: readonly GroupLagView[]): void {
    if (groups.length === 0) return
    const overflow = new Overflow()
    for (const each of groups) {
      this.#count(each)
      this.#staged.consumerGroupMembers.child(OVERFLOW_LABEL).add(each.memberCount)
      this.#staged.consumerGroupLagUnknownPartitions.child(OVERFLOW_LABEL).add(each.unknownPartitions)
      overflow.add(each.lag, each.lagSeconds)
    }
    if (overflow.lag !== null) this.#staged.consumerGroupLag.child(OVERFLOW_LABEL).set(overflow.lag)
    if (overflow.lagSeconds !== null)
      this.#staged.consumerGroupLagSeconds.child(OVERFLOW_LABEL).set(overflow.lagSeconds)
    const status = worstOf(groups.map(each => each.status ?? 'OK'))
    if (status !== 'OK' || overflow.lag !== null) {
      for (const each of STATUSES)
        this.#staged.consumerGroupStatus.child(OVERFLOW_LABEL, each).set(each === status ? 1 : 0)
    }
    for (const { key } of GROUP_GAUGES) this.#staged[key].noteDropped(groups.length)
  }

  *#addTopics(own: readonly GroupLagView[], others: readonly GroupLagView[]): Generator<void, void> {
    const overflow = new Overflow()
    for (const group of own) {
      for (const each of topicLagsOf(group)) {
        if (this.#reserve(PER_TOPIC)) this.#add(GROUP_TOPIC_GAUGES, each)
        else overflow.addTopic(each)
        yield
      }
    }
    for (const group of others) {
      for (const each of topicLagsOf(group)) overflow.addTopic(each)
      yield
    }
    if (overflow.count === 0) return
    const { lag, lagSeconds, headroomSeconds, newlyLostRecords } = overflow
    const labels = { group: OVERFLOW_LABEL, topic: OVERFLOW_LABEL }
    this.#add(GROUP_TOPIC_GAUGES, { ...labels, lag, lagSeconds, headroomSeconds, newlyLostRecords })
    for (const { key } of GROUP_TOPIC_GAUGES) this.#staged[key].noteDropped(overflow.count)
  }

  *#addPartitions(own: readonly GroupLagView[], others: readonly GroupLagView[]): Generator<void, void> {
    const overflow = new Overflow()
    for (const { partitions } of own) {
      for (const each of partitions) {
        if (this.#reserve(PER_PARTITION)) this.#add(GROUP_PARTITION_GAUGES, each)
        else overflow.add(each.lag, null)
        yield
      }
    }
    for (const { partitions } of others) {
      for (const { lag } of partitions) overflow.add(lag, null)
      yield
    }
    if (overflow.count === 0) return
    // A sum of committed offsets would be meaningless.
    if (overflow.lag !== null)
      this.#staged.consumerGroupPartitionLag.child(OVERFLOW_LABEL, OVERFLOW_LABEL, OVERFLOW_LABEL).set(overflow.lag)
    for (const { key } of GROUP_PARTITION_GAUGES) this.#staged[key].noteDropped(overflow.count)
  }

  #reserve(series: number): boolean {
    if (this.#seriesLeft < series) return false
    this.#seriesLeft -= series
    return true
  }
}

/** Sorts by descending lag, then by group id so that the same groups keep their series. */
function byLag(a: GroupLagView, b: GroupLagView): number {
  return (
    b.knownLag - a.knownLag || b.unknownPartitions - a.unknownPartitions || (a.group.groupId < b.group.groupId ? -1 : 1)
  )
}

const SLICE_MS = 5

export interface LagBinding {
  readonly view: Pick<BrokerView, 'groups' | 'committedOffsets'>
  readonly clock: Clock
  readonly groupsMax: () => number
  readonly budget: SeriesBudget
}

export function bindLag(metrics: BrokerMetrics, { view, clock, groupsMax, budget }: LagBinding): void {
  let served: readonly GroupLagView[] | null = null
  let ready: LagSeries | null = null
  metrics.beforeCollect(async () => {
    const groups = await view.groups()
    if (groups === served) return
    const series = new LagSeries(metrics.cells, { groupsMax: groupsMax(), seriesMax: budget.roomFor('groups') })
    await runSliced(clock, series.fill(groups), SLICE_MS)
    ready = series
    served = groups
    budget.serve('groups', series.seriesCount)
  })
  metrics.beforeRender(() => {
    ready?.publish()
    ready = null
    metrics.cells.offsetsStored.set(view.committedOffsets())
  })
}
