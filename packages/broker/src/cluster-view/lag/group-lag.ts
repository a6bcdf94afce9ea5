// Computes the lag of the groups that this broker coordinates, from their offsets and the leaders' backlogs.
import type { Clock } from '@streambus/base'
import { runSliced, SharedResult, slicedResult } from '@streambus/base/scheduling'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import type { CommittedOffset, GroupListener, GroupPartition } from '../../coordinator/group/offsets/offset-store.ts'
import type { Backlog, MeasureOptions } from '../../partition-access/backlog/backlog.ts'
import type { ClusterBacklogs } from './cluster-backlogs.ts'
import { CommitTracker } from './commit-tracker.ts'
import {
  deletedPartitionLag,
  type GroupLagView,
  type GroupOffset,
  type GroupSummary,
  type PartitionLagView,
  partitionLag,
  recordIfCaughtUp,
  sumOf
} from './lag-view.ts'
import { LagSamples, trendOf } from './trend.ts'

const SLICE_MS = 5
/** The time budget keeps thousands of active groups from making a scrape time out. */
const FULL_MEASUREMENT: MeasureOptions = { withAges: true, budgetMs: 2_000 }
/** The cheap measurement that is taken every few seconds for the trend. */
const RECORDS_ONLY: MeasureOptions = { withAges: false, budgetMs: 200 }
/** Callers within this time share one result. */
const CACHE_MS = 1_000

export interface GroupLagOptions {
  readonly shards: () => Iterable<GroupShard>
  /** Null if another broker coordinates the group, or its __consumer_offsets partition is still loading. */
  readonly shardOf: (groupId: string) => GroupShard | null
  readonly backlogs: ClusterBacklogs
  readonly clock: Clock
}

interface GroupSnapshot {
  readonly group: GroupSummary
  readonly memberCount: number
  readonly pairs: readonly GroupOffset[]
}

interface MeasuredGroup extends GroupSnapshot {
  readonly backlogs: readonly (Backlog | null)[]
}

interface MeasurementRound {
  /** The __consumer_offsets partitions that were loaded when the measurement began. */
  readonly shards: WeakSet<GroupShard>
  readonly views: readonly GroupLagView[]
}

/** Computes the lag of groups on demand, in time slices. */
export class GroupLag implements GroupListener {
  readonly #options: GroupLagOptions
  readonly #commits: CommitTracker
  readonly #samples = new Map<string, LagSamples>()
  readonly #round: SharedResult<MeasurementRound>
  /** The next measurement starts with this group, at which the previous one ran out of time. */
  #firstGroupId: string | null = null
  #isSampling = false

  constructor(options: GroupLagOptions) {
    const { clock, backlogs } = options
    this.#options = options
    this.#commits = new CommitTracker(clock, backlogs)
    this.#round = new SharedResult({ clock, ttlMs: CACHE_MS, compute: () => this.#computeRound() })
  }

  offsetStored(
    id: GroupPartition,
    commit: CommittedOffset,
    { isLive, before }: { readonly isLive: boolean; readonly before: CommittedOffset | undefined }
  ): void {
    if (isLive) this.#commits.committed(id, commit, before)
    else this.#commits.replayed(id, commit)
  }

  offsetDeleted(id: GroupPartition): void {
    this.#commits.windows.forget(id)
  }

  groupDeleted(groupId: string): void {
    this.#commits.windows.forgetGroup(groupId)
    this.#samples.delete(groupId)
  }

  /** Samples each group's lag for its trend. Call every few seconds. */
  sample(): void {
    this.#round.dropExpired()
    if (this.#isSampling) return
    this.#isSampling = true
    void this.#measure(this.#groupIds(), RECORDS_ONLY)
      .then(groups => runSliced(this.#options.clock, this.#sampleSteps(groups), SLICE_MS))
      .finally(() => (this.#isSampling = false))
  }

  stop(): void {
    this.#commits.stop()
  }

  /** The lag of the groups that this broker coordinates now. The values may be one second old. */
  async all(): Promise<readonly GroupLagView[]> {
    const { shards, views } = await this.#round.get()
    if (!Array.from(this.#options.shards()).every(shard => shards.has(shard))) {
      this.#round.drop()
      return this.all()
    }
    const isCoordinated = ({ group }: GroupLagView): boolean => this.#isCoordinatorOf(group.groupId)
    return views.every(isCoordinated) ? views : views.filter(isCoordinated)
  }

  /** The lag of one group; null if this broker has no such group. */
  async one(groupId: string): Promise<GroupLagView | null> {
    const [view = null] = await this.#viewsOf(await this.#measure([groupId], FULL_MEASUREMENT))
    return this.#isCoordinatorOf(groupId) ? view : null
  }

  get offsetCount(): number {
    let count = 0
    for (const { store } of this.#options.shards()) count += store.count
    return count
  }

  async #computeRound(): Promise<MeasurementRound> {
    const shards = new WeakSet(this.#options.shards())
    const ids = this.#groupIds()
    const startIndex = Math.max(0, this.#firstGroupId === null ? 0 : ids.indexOf(this.#firstGroupId))
    const groups = await this.#measure([...ids.slice(startIndex), ...ids.slice(0, startIndex)], FULL_MEASUREMENT)
    const firstEstimated = groups.findIndex(({ backlogs }) => backlogs.some(backlog => backlog?.isEstimate))
    // If the first group alone exceeded the time budget, start after it next time, so that it cannot starve others.
    this.#firstGroupId = groups[firstEstimated === 0 ? 1 : firstEstimated]?.group.groupId ?? null
    return { shards, views: await this.#viewsOf(groups) }
  }

  async #measure(groupIds: readonly string[], options: MeasureOptions): Promise<MeasuredGroup[]> {
    const { clock, backlogs } = this.#options
    const groups = await slicedResult(clock, this.#snapshotSteps(groupIds), SLICE_MS)
    const queries = groups.flatMap(({ pairs }) =>
      pairs.map(({ group, topic, partition, committedOffset }) => ({ group, topic, partition, committedOffset }))
    )
    const partitionBacklogs = await backlogs.measure(queries, options)
    let end = 0
    return groups.map(each => ({ ...each, backlogs: partitionBacklogs.slice(end, (end += each.pairs.length)) }))
  }

  *#snapshotSteps(groupIds: readonly string[]): Generator<void, GroupSnapshot[]> {
    const groups: GroupSnapshot[] = []
    for (const group of groupIds) {
      const shard = this.#options.shardOf(group)
      const groupState = shard?.find(group)
      // A share group has no committed offsets, so a lag of 0 would be wrong.
      if (shard === null || groupState === undefined || groupState.type === 'share') continue
      const pairs: GroupOffset[] = []
      for (const [topic, offsets] of shard.store.of(group)) {
        for (const [partition, { offset: committedOffset, metadata, commitMs }] of offsets) {
          pairs.push({ group, topic, partition, committedOffset, metadata, commitMs })
        }
      }
      const { groupId, type, stateName, protocolName, protocolTypeName, members } = groupState
      groups.push({
        group: { groupId, type, stateName, protocolName, protocolTypeName },
        memberCount: members.size,
        pairs
      })
      yield
    }
    return groups
  }

  #viewsOf(groups: readonly MeasuredGroup[]): Promise<GroupLagView[]> {
    return slicedResult(this.#options.clock, this.#viewSteps(groups), SLICE_MS)
  }

  *#viewSteps(groups: readonly MeasuredGroup[]): Generator<void, GroupLagView[]> {
    const views: GroupLagView[] = []
    for (const { group, memberCount, pairs, backlogs } of groups) {
      const partitions: PartitionLagView[] = []
      for (const [index, groupOffset] of pairs.entries()) {
        partitions.push(this.#viewOf(groupOffset, backlogs[index] ?? null))
        yield
      }
      const trend = trendOf(this.#samples.get(group.groupId)?.samples() ?? [])
      views.push({ group, memberCount, ...sumOf(partitions), trend, partitions })
    }
    return views
  }

  #viewOf(groupOffset: GroupOffset, backlog: Backlog | null): PartitionLagView {
    if (!this.#options.backlogs.exists(groupOffset)) return deletedPartitionLag(groupOffset)
    const [window, nowMs] = [this.#commits.windows.find(groupOffset), this.#options.clock.wallMs()]
    if (backlog !== null) recordIfCaughtUp(groupOffset, backlog, window, nowMs)
    return partitionLag(groupOffset, backlog, window, nowMs)
  }

  *#sampleSteps(groups: readonly MeasuredGroup[]): Generator<void, void> {
    const timeMs = this.#options.clock.wallMs()
    for (const { group, pairs, backlogs } of groups) {
      let lag = 0
      for (const [index, groupOffset] of pairs.entries()) {
        const backlog = backlogs[index]
        if (backlog) recordIfCaughtUp(groupOffset, backlog, this.#commits.windows.find(groupOffset), timeMs)
        lag += backlog?.records ?? (this.#options.backlogs.exists(groupOffset) ? Number.NaN : 0)
      }
      if (!Number.isNaN(lag)) this.#samplesOf(group.groupId).add({ timeMs, lag })
      yield
    }
    for (const groupId of this.#samples.keys()) if (!this.#isCoordinatorOf(groupId)) this.#samples.delete(groupId)
  }

  #groupIds(): string[] {
    const ids: string[] = []
    for (const shard of this.#options.shards()) for (const { groupId } of shard.groups()) ids.push(groupId)
    return ids
  }

  #isCoordinatorOf(groupId: string): boolean {
    return this.#options.shardOf(groupId)?.find(groupId) !== undefined
  }

  #samplesOf(groupId: string): LagSamples {
    let samples = this.#samples.get(groupId)
    if (samples === undefined) this.#samples.set(groupId, (samples = new LagSamples()))
    return samples
  }
}
