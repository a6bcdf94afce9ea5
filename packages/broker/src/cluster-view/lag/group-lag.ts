// Computes the lag of the groups that this broker coordinates, from their offsets and the leaders' backlogs.

import type { Clock } from '@streambus/base'
import { PERIODIC_SLICE_MS, runSliced, SharedResult, slicedResult } from '@streambus/base/scheduling'
import type { TopicFates } from '@streambus/diagnosis/fates'
import type { RejectedRequest } from '@streambus/diagnosis/lag'
import type { GroupDescription } from '../../coordinator/group/describe.ts'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import type { CommittedOffset, GroupListener, GroupPartition } from '../../coordinator/group/offsets/offset-store.ts'
import type { GroupTimelines } from '../../coordinator/group/timeline.ts'
import type { Backlog, BacklogQuery, MeasureOptions } from '../../partition-access/backlog/backlog.ts'
import type { TopicLookup } from '../broker-calls.ts'
import { consumerOpenCounts, type MeasuredPartition, topicFates } from '../fates/fate-counts.ts'
import type { ClusterBacklogs } from './cluster-backlogs.ts'
import { CommitTracker } from './commit-tracker.ts'
import { type GroupSnapshot, GroupTracker } from './group-tracker.ts'
import { groupViewSteps } from './group-view.ts'
import { type GroupLagView, recordIfCaughtUp } from './lag-view.ts'

/** The time budget keeps thousands of active groups from making a scrape time out. */
const FULL_MEASUREMENT: MeasureOptions = { withAges: true, budgetMs: 2_000 }
/** The cheap measurement that is taken every few seconds for the trend. */
const RECORDS_ONLY: MeasureOptions = { withAges: false, budgetMs: 200 }
/** Callers within this time share one result. */
const CACHE_MS = 1_000
/** Above this number of tracked (group, partition) pairs, further groups are measured without a history. */
const TRACKED_PARTITIONS_MAX = 100_000

export interface GroupLagOptions {
  readonly shards: () => Iterable<GroupShard>
  /** Null if another broker coordinates the group, or its __consumer_offsets partition is still loading. */
  readonly shardOf: (groupId: string) => GroupShard | null
  readonly describe: (groupId: string) => GroupDescription | null
  readonly timelines: Pick<GroupTimelines, 'eventsOf'>
  readonly rejectedRequest: (groupId: string) => RejectedRequest | null
  /**
   * Selects the topics for which a mirror imports the group's offsets. Imported offsets are older than the group's
   * commits at the source, so deleted records after them may have been consumed there, and are no loss.
   */
  readonly importedTopics: (groupId: string) => (topic: string) => boolean
  readonly image: TopicLookup
  readonly backlogs: ClusterBacklogs
  readonly clock: Clock
}

interface MeasurementRound {
  /** The __consumer_offsets partitions that were loaded when the measurement began. */
  readonly shards: WeakSet<GroupShard>
  readonly views: readonly GroupLagView[]
}

type DormantHandler = (tracker: GroupTracker) => void

/** Computes the lag of groups on demand, in time slices. */
export class GroupLag implements GroupListener {
  readonly #options: GroupLagOptions
  readonly #commits: CommitTracker
  readonly #tracked = new Map<string, { readonly tracker: GroupTracker; readonly partitionCount: number }>()
  #trackedPartitions = 0
  readonly #round: SharedResult<MeasurementRound>
  /** The next measurement starts with this group, at which the previous one ran out of time. */
  #firstGroupId: string | null = null
  #isSampling = false
  /** `importedTopics` reads all topics of the group, so the offsets of one request share its result. */
  #lastCommit: { groupId: string; atMs: number; isImported: (topic: string) => boolean } | null = null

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
    this.#trackerOf(id.group)?.dormancy.interrupt()
    if (!isLive) return this.#commits.replayed(id, commit)
    if (this.#lastCommit?.groupId !== id.group || this.#lastCommit.atMs !== commit.commitMs)
      this.#lastCommit = {
        groupId: id.group,
        atMs: commit.commitMs,
        isImported: this.#options.importedTopics(id.group)
      }
    this.#commits.committed(id, commit, this.#lastCommit.isImported(id.topic) ? undefined : before)
  }

  offsetDeleted(id: GroupPartition): void {
    this.#commits.windows.forget(id)
    this.#trackerOf(id.group)?.forget(id.topic, id.partition)
    this.#trackerOf(id.group)?.dormancy.interrupt()
  }

  groupDeleted(groupId: string): void {
    this.#commits.windows.forgetGroup(groupId)
    this.#untrack(groupId)
  }

  /** Records the new assignment at once, because a failing consumer may leave before the next sample. */
  rebalanceEnded(groupId: string): void {
    this.#snapshot(groupId)?.tracker.growth.rebalanced()
    this.#trackerOf(groupId)?.dormancy.interrupt()
  }

  /** Samples each group's lag for its trend. Call every few seconds. */
  sample(): void {
    this.#round.dropExpired()
    if (this.#isSampling) return
    this.#isSampling = true
    void this.#measure(this.#groupIds(), RECORDS_ONLY, tracker => tracker.repeatSample())
      .then(groups => runSliced(this.#options.clock, this.#sampleSteps(groups), PERIODIC_SLICE_MS))
      .finally(() => (this.#isSampling = false))
  }

  stop(): void {
    this.#commits.stop()
  }

  /** The lag of the groups that this broker coordinates now. The values may be one second old. */
  async all(): Promise<readonly GroupLagView[]> {
    const round = await this.#round.get()
    const { views } = round
    if (!this.#coversAllShards(round)) {
      this.#round.drop()
      return this.all()
    }
    const isCoordinated = ({ group }: GroupLagView): boolean => this.#isCoordinatorOf(group.groupId)
    return views.every(isCoordinated) ? views : views.filter(isCoordinated)
  }

  /** Like `all`, for periodic work: the view of a dormant group may be 70 s old. */
  async recent(): Promise<readonly GroupLagView[]> {
    const ids = this.#groupIds()
    const views = await slicedResult(this.#options.clock, this.#dormantViewSteps(ids), PERIODIC_SLICE_MS)
    if (views.size === 0) return this.all()
    const round = await this.#computeRound(groupId => !views.has(groupId))
    for (const view of round.views) views.set(view.group.groupId, view)
    if (!this.#coversAllShards(round)) return this.all()
    return this.#groupIds().flatMap(groupId => views.get(groupId) ?? [])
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

  #coversAllShards({ shards }: MeasurementRound): boolean {
    return Array.from(this.#options.shards()).every(shard => shards.has(shard))
  }

  *#dormantViewSteps(groupIds: readonly string[]): Generator<void, Map<string, GroupLagView>> {
    const views = new Map<string, GroupLagView>()
    for (const groupId of groupIds) {
      const view = this.#trackerOf(groupId)?.dormancy.recentView
      if (view && this.#dormantTracker(groupId) !== null) views.set(groupId, view)
      yield
    }
    return views
  }

  #trackerOf(groupId: string): GroupTracker | undefined {
    return this.#tracked.get(groupId)?.tracker
  }

  /** Null unless the group is dormant. Checks again for members and rejected requests, which may be new. */
  #dormantTracker(groupId: string): GroupTracker | null {
    const { shardOf, rejectedRequest, backlogs } = this.#options
    const tracker = this.#trackerOf(groupId)
    if (shardOf(groupId)?.find(groupId)?.members.size !== 0 || rejectedRequest(groupId) !== null) return null
    return tracker?.dormancy.isDormant(backlogs) === true ? tracker : null
  }

  async #computeRound(isIncluded: (groupId: string) => boolean = () => true): Promise<MeasurementRound> {
    const shards = new WeakSet(this.#options.shards())
    const ids = this.#groupIds().filter(isIncluded)
    const startIndex = Math.max(0, this.#firstGroupId === null ? 0 : ids.indexOf(this.#firstGroupId))
    const groups = await this.#measure([...ids.slice(startIndex), ...ids.slice(0, startIndex)], FULL_MEASUREMENT)
    const firstEstimated = groups.findIndex(({ consumed }) => consumed.some(({ backlog }) => backlog?.isEstimate))
    // If the first group alone exceeded the time budget, start after it next time, so that it cannot starve others.
    this.#firstGroupId = groups[firstEstimated === 0 ? 1 : firstEstimated]?.group.groupId ?? null
    return { shards, views: await this.#viewsOf(groups) }
  }

  /** With `onDormant`, dormant groups are passed to it instead of being measured. */
  async #measure(
    groupIds: readonly string[],
    options: MeasureOptions,
    onDormant?: DormantHandler
  ): Promise<GroupSnapshot[]> {
    const { clock, backlogs } = this.#options
    const { groups, queries } = await slicedResult(clock, this.#snapshotSteps(groupIds, onDormant), PERIODIC_SLICE_MS)
    await runSliced(clock, this.#observeSteps(groups, await backlogs.measure(queries, options)), PERIODIC_SLICE_MS)
    return groups
  }

  *#snapshotSteps(
    groupIds: readonly string[],
    onDormant?: DormantHandler
  ): Generator<void, { groups: GroupSnapshot[]; queries: BacklogQuery[] }> {
    const groups: GroupSnapshot[] = []
    const queries: BacklogQuery[] = []
    for (const group of groupIds) {
      yield
      const dormant = onDormant && this.#dormantTracker(group)
      if (dormant) onDormant(dormant)
      const snapshot = dormant ? null : this.#snapshot(group)
      if (snapshot === null) continue
      const nowMs = this.#options.clock.monotonicMs()
      groups.push(snapshot)
      for (const { offset, tracker } of snapshot.consumed) {
        const { topic, partition, committedOffset } = offset
        queries.push({ group, topic, partition, committedOffset, consumer: tracker.consumer(nowMs) })
      }
    }
    return { groups, queries }
  }

  #snapshot(groupId: string): GroupSnapshot | null {
    const { shardOf, describe, clock, image } = this.#options
    const shard = shardOf(groupId)
    const group = shard?.find(groupId)
    // A share group has no committed offsets, so a lag of 0 would be wrong.
    if (shard === null || group === undefined || group.type === 'share') return null
    const { tracker = new GroupTracker(clock, image), partitionCount = 0 } = this.#tracked.get(groupId) ?? {}
    const isImported = this.#options.importedTopics(groupId)
    const members = describe(groupId)?.members ?? []
    const offsets = shard.retainedOffsets.visible(groupId)
    const snapshot = tracker.snapshot(group, members, offsets, {
      silentMsOf: memberId => shard.silentMs(group, memberId),
      isAdded: (topic, partition) => !isImported(topic) && shard.consumerFates.isAdded({ groupId, topic, partition }),
      ledgerOf: (topic, partition, offset) =>
        isImported(topic) ? null : shard.consumerFates.ledgerOf({ groupId, topic, partition }, offset, clock.wallMs())
    })
    this.#trackedPartitions += snapshot.consumed.length - partitionCount
    this.#tracked.set(groupId, { tracker, partitionCount: snapshot.consumed.length })
    if (this.#trackedPartitions > TRACKED_PARTITIONS_MAX) this.#untrack(groupId)
    return snapshot
  }

  #untrack(groupId: string): void {
    this.#trackedPartitions -= this.#tracked.get(groupId)?.partitionCount ?? 0
    this.#tracked.delete(groupId)
  }

  /** Adds the backlogs to the snapshots, and records them in the trackers. */
  *#observeSteps(groups: readonly GroupSnapshot[], backlogs: readonly (Backlog | null)[]): Generator<void, void> {
    const { clock } = this.#options
    const wallMs = clock.wallMs()
    const nowMs = clock.monotonicMs()
    let index = 0
    for (const snapshot of groups) {
      const { group, consumed } = snapshot
      const fates = this.#options.shardOf(group.groupId)?.consumerFates
      const hasCommits = consumed.some(each => each.isCommitted)
      for (const each of consumed) {
        const backlog = (each.backlog = backlogs[index++] ?? null)
        if (backlog !== null && !each.isCommitted) {
          const firstOffset = each.tracker.findStart(backlog, hasCommits, nowMs)
          if (each.offset.committedOffset < 0) each.offset = { ...each.offset, committedOffset: firstOffset }
        }
        if (backlog !== null) recordIfCaughtUp(each.offset, backlog, this.#commits.windows.find(each.offset), wallMs)
        each.tracker.observe(each.offset, backlog, nowMs)
        if (backlog !== null && each.ledger !== null) fates?.observe(each.ledger, backlog, each.isCommitted)
      }
      snapshot.tracker.dormancy.observe(snapshot)
      yield
    }
  }

  #viewsOf(groups: readonly GroupSnapshot[]): Promise<GroupLagView[]> {
    return slicedResult(this.#options.clock, this.#viewSteps(groups), PERIODIC_SLICE_MS)
  }

  *#viewSteps(groups: readonly GroupSnapshot[]): Generator<void, GroupLagView[]> {
    const { clock, backlogs, timelines, rejectedRequest, importedTopics, shardOf } = this.#options
    const { windows } = this.#commits
    const views: GroupLagView[] = []
    for (const snapshot of groups) {
      const events = timelines.eventsOf(snapshot.group.groupId)
      const rejected = rejectedRequest(snapshot.group.groupId)
      const isImported = importedTopics(snapshot.group.groupId)
      const shard = shardOf(snapshot.group.groupId)
      const loadedMs = shard?.loadedMs ?? clock.wallMs()
      const view = yield* groupViewSteps(snapshot, { clock, backlogs, windows, isImported, events, loadedMs, rejected })
      views.push(
        shard?.ledgers.isEnabled === true ? Object.assign(view, { fates: fatesOf(snapshot, view, shard) }) : view
      )
      snapshot.tracker.dormancy.keep(view)
    }
    return views
  }

  *#sampleSteps(groups: readonly GroupSnapshot[]): Generator<void, void> {
    for (const { consumed, tracker } of groups) {
      let lag = 0
      for (const { offset, backlog } of consumed) {
        lag += backlog?.records ?? (this.#options.backlogs.exists(offset) ? Number.NaN : 0)
      }
      tracker.measured(!Number.isNaN(lag))
      if (!Number.isNaN(lag)) tracker.sample(consumed, lag)
      yield
    }
    for (const groupId of this.#tracked.keys()) if (!this.#isCoordinatorOf(groupId)) this.#untrack(groupId)
  }

  #groupIds(): string[] {
    const ids: string[] = []
    for (const shard of this.#options.shards()) for (const { groupId } of shard.groups()) ids.push(groupId)
    return ids
  }

  #isCoordinatorOf(groupId: string): boolean {
    return this.#options.shardOf(groupId)?.find(groupId) !== undefined
  }
}

function fatesOf({ group, consumed }: GroupSnapshot, view: GroupLagView, shard: GroupShard): TopicFates[] {
  // A topic without a commit has no lag to show if its consumer's position is unknown.
  const unknownTopics = new Set(
    view.partitions.length === 0 && view.lag === null ? consumed.map(each => each.offset.topic) : []
  )
  const partitions = consumed.map(
    ({ offset: { topic, partition, committedOffset }, ledger, backlog }): MeasuredPartition => {
      if (backlog === null || unknownTopics.has(topic)) return { topic, partition, open: null }
      const { logStartOffset, endOffset, records: lag, fetch } = backlog
      const fromOffset = committedOffset < 0 ? endOffset : Math.max(committedOffset, logStartOffset)
      const measured = { fromOffset, endOffset, lag, fetchOffset: fetch?.receivedOffset ?? fetch?.offset ?? -1 }
      return { topic, partition, open: consumerOpenCounts(ledger?.exists === true ? ledger : undefined, measured) }
    }
  )
  return topicFates(shard.ledgers.of(group.groupId), partitions)
}
