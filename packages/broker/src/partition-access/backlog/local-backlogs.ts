// Measures the backlog after a committed offset in the partitions that this broker leads.

import type { Clock } from '@streambus/base'
import { PERIODIC_SLICE_MS, runSliced, slicedResult } from '@streambus/base/scheduling'
import type { OpenTransaction } from '@streambus/diagnosis/lag'
import type { RetainedSegment, Unread } from '@streambus/storage-log'
import { remoteRange } from '../../replica/across-tiers.ts'
import type { Worklist } from '../../replica/active-replicas.ts'
import { isExpirable, isJobExpirable } from '../../replica/bounds/bounds.ts'
import { tryRead } from '../../replica/log-dirs/disk-failure.ts'
import { hasOffsetGaps } from '../../replica/offset-gaps.ts'
import type { Replica } from '../../replica/replica.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import {
  type Backlog,
  type BacklogQuery,
  lagOf,
  type MeasureOptions,
  type PartitionBounds,
  type PartitionId,
  RECENT_MS
} from './backlog.ts'
import { FetchPositions } from './fetch-positions.ts'
import { LocalEvidence, type LocalEvidenceOptions } from './local-evidence.ts'
import { EndOffsetHistory, StartOffsetHistory } from './offset-history.ts'
import { RemoteAges } from './remote-ages.ts'
import { type HeadroomInput, retentionHeadroomSeconds, withRemoteSegments } from './retention-headroom.ts'
import { UnreadAges, type UnreadQuery } from './unread-ages.ts'

/** The time limit for counting one backlog's records. The next measurement resumes an unfinished count. */
const COUNT_BUDGET_MS = 200
/** The maximum number of (group, partition) pairs whose oldest unread record is cached. */
const CACHE_ENTRIES_MAX = 100_000
/** A cached record is dropped when no coordinator has needed it for one to two such periods. */
const CACHE_PERIOD_MS = 300_000

const NO_RECORDS = { records: 0, isExact: true }

export interface LocalBacklogsOptions extends Pick<LocalEvidenceOptions, 'image'> {
  readonly partitions: Pick<ReplicaManager, 'leader' | 'leaderById' | 'find' | 'all' | 'worklist'>
  readonly clock: Clock
  /** The clock that retention uses. */
  readonly retentionNowMs: () => number
}

interface TimeBudget {
  leftMs: number
}

type OffsetRange = Pick<Backlog, 'logStartOffset' | 'endOffset'>

interface OffsetHistories {
  readonly ends: EndOffsetHistory
  readonly starts: StartOffsetHistory
  /** The replica is off the worklist, so the rounds since the last sample have found it unchanged. */
  isIdle: boolean
}

interface Search extends UnreadQuery<Unread> {
  readonly partition: Replica
}

export class LocalBacklogs {
  readonly fetchPositions: FetchPositions
  readonly evidence: LocalEvidence
  readonly #options: LocalBacklogsOptions
  readonly #unreadAges = new UnreadAges<Unread>({ entriesMax: CACHE_ENTRIES_MAX })
  readonly #remoteAges = new RemoteAges()
  readonly #histories = new WeakMap<Replica, OffsetHistories>()
  readonly #worklist: Worklist<Replica>
  #cacheSweptMs: number
  /** The wall time at which the last complete round of samples began. A replica without a history was empty then. */
  #sampledMs: number
  #isSampling = false
  #isStopped = false

  constructor(options: LocalBacklogsOptions) {
    this.#options = options
    this.fetchPositions = new FetchPositions(options.clock)
    this.evidence = new LocalEvidence({ ...options, fetchPositions: this.fetchPositions })
    this.#worklist = options.partitions.worklist(replica => this.evidence.replicaClosed(replica))
    this.#cacheSweptMs = options.clock.monotonicMs()
    this.#sampledMs = options.clock.wallMs()
  }

  /** Measures the backlogs in time slices. An entry is null if this broker does not lead the partition. */
  measure(queries: readonly BacklogQuery[], options: MeasureOptions): Promise<(Backlog | null)[]> {
    return slicedResult(this.#options.clock, this.#measureAll(queries, options), PERIODIC_SLICE_MS)
  }

  /** The partition's start and end offsets, or null if this broker is not its leader. */
  bounds(id: PartitionId): PartitionBounds | null {
    const replica = this.#leaderReplica(id)
    if (replica === null) return null
    const { dataEndOffset, lastDeletion } = replica
    const nowMs = this.#options.clock.monotonicMs()
    return {
      logStartOffset: replica.clientLogStart,
      endOffset: replica.clientHighWatermark,
      dayAgoStartOffset: this.#historyOf(replica).starts.dayAgoOffset,
      dataEndOffset,
      lastDeletion: lastDeletion && { previousStartOffset: lastDeletion.startOffset, agoMs: nowMs - lastDeletion.atMs }
    }
  }

  /** The sum of the partitions' start and end offsets, or null unless this broker leads them all. */
  offsetSum(partitions: readonly PartitionId[]): number | null {
    let sum = 0
    for (const id of partitions) {
      const replica = this.#leaderReplica(id)
      if (replica === null) return null
      sum += replica.clientLogStart + replica.clientHighWatermark
    }
    return sum
  }

  /** The time until retention may delete the record at `offset`. Infinity if never, null if unknown. */
  headroomSeconds(id: PartitionId, offset: number): number | null {
    const replica = this.#leaderReplica(id)
    return replica && this.#headroom(replica, offset, this.#historyOf(replica).ends)
  }

  /** Whether retention spares the record at `offset` while a share group has not finished it. */
  keepsJob(id: PartitionId, offset: number): boolean {
    const replica = this.#leaderReplica(id)
    return replica !== null && !isJobExpirable(replica, offset)
  }

  /** Null for a partition that this broker does not lead. */
  lastStableOffset(id: PartitionId): number | null {
    return this.#leaderReplica(id)?.lastStableOffset ?? null
  }

  /** Call every few seconds. Followers are sampled too, so that a new leader knows its partition's growth rate. */
  sample(): void {
    if (this.#isSampling) return
    this.#isSampling = true
    void runSliced(this.#options.clock, this.#sampleSteps(), PERIODIC_SLICE_MS)
  }

  /** Call before the logs are closed. */
  stop(): void {
    this.#isStopped = true
  }

  *#sampleSteps(): Generator<void, void> {
    const { clock, partitions } = this.#options
    const startedMs = clock.wallMs()
    // The wall clock has jumped back, which invalidates the samples of idle replicas too.
    if (startedMs < this.#sampledMs) this.#worklist.addAll()
    for (const replica of this.#worklist) {
      if (this.#isStopped) return
      const isEmpty = replica.log.logEndOffset === 0 && !this.#histories.has(replica)
      if (isEmpty || this.#addSample(replica)) this.#worklist.settle(replica)
      yield
    }
    this.#sampledMs = startedMs
    yield* this.fetchPositions.expire(partitions.all())
    this.evidence.expire()
    this.#isSampling = false
    if (clock.monotonicMs() - this.#cacheSweptMs < CACHE_PERIOD_MS) return
    this.#cacheSweptMs = clock.monotonicMs()
    this.#unreadAges.endRound()
    this.#remoteAges.endRound()
  }

  /** Returns true if the replica is idle. */
  #addSample(replica: Replica): boolean {
    const history = this.#historyOf(replica)
    const offsets = endOffsetsOf(replica)
    const nowMs = this.#options.clock.wallMs()
    history.ends.add(nowMs, offsets)
    history.starts.add(nowMs, replica.clientLogStart)
    // A follower's high watermark can move without putting the replica on the worklist.
    history.isIdle = offsets.highWatermark === offsets.logEndOffset && history.ends.isIdleAt(offsets)
    return history.isIdle
  }

  *#measureAll(queries: readonly BacklogQuery[], options: MeasureOptions): Generator<void, (Backlog | null)[]> {
    const budget = { leftMs: options.budgetMs }
    const backlogs: (Backlog | null)[] = []
    for (const query of queries) {
      const replica = this.#leaderReplica(query)
      const steps = replica && this.#measureOne(replica, query, options.withAges, budget)
      backlogs.push(steps && (yield* whileTrue(() => this.#leaderReplica(query) === replica, steps)))
      yield
    }
    return backlogs
  }

  /** Measures one backlog. Each generator step reads the log at most once. */
  *#measureOne(replica: Replica, query: BacklogQuery, withAges: boolean, budget: TimeBudget): Generator<void, Backlog> {
    const { group, withAborted = false, byTimestamp = false } = query
    const fetch = this.fetchPositions.find(replica, query)
    const committedOffset = query.committedOffset < 0 ? (fetch?.firstOffset ?? -1) : query.committedOffset
    const range = { logStartOffset: replica.clientLogStart, endOffset: replica.clientHighWatermark }
    const { logStartOffset, endOffset } = range
    const offsetLag = lagOf({ committedOffset, logStartOffset, endOffset })?.records ?? 0
    const nowMs = this.#options.clock.wallMs()
    const { ends, starts } = this.#historyOf(replica)
    const search = { group, partition: replica, committedOffset, withAborted, byTimestamp, nowMs, times: ends }
    const remote = offsetLag === 0 ? null : remoteRange(replica, committedOffset)
    const remoteOffsetLag = remote === null ? 0 : remote.endOffset - remote.startOffset
    const remoteAge = remote !== null && withAges ? this.#remoteAges.ageOf(search, remote) : null
    const remoteCount = remote === null ? NO_RECORDS : replica.tier.countRecords(remote, withAborted)
    const searchesLog = offsetLag > 0 && withAges && remoteAge === null
    const knownSeconds = offsetLag === 0 ? 0 : (remoteAge?.seconds ?? null)
    const lagSeconds = searchesLog ? yield* this.#ageSeconds(search, budget) : knownSeconds
    const backlogKind = offsetLag === 0 ? 'nothing' : searchesLog ? this.#classifyBacklog(search, range) : 'records'
    const records =
      backlogKind === 'nothing'
        ? 0
        : remoteCount.records + (yield* this.#countRecords(search, range, offsetLag - remoteOffsetLag, budget))
    const unreadOffset = lagSeconds === 0 ? null : Math.max(committedOffset, range.logStartOffset)
    return {
      logStartOffset,
      endOffset,
      dayAgoStartOffset: starts.dayAgoOffset,
      recentEndOffset: ends.watermarksSince(nowMs - RECENT_MS)[0] ?? range.endOffset,
      records,
      hasTransactions: replica.hasTransactions || remoteCount.records < remoteOffsetLag,
      isHeldBack: backlogKind === 'open-transaction',
      lagSeconds,
      headroomSeconds: withAges ? this.#headroom(replica, unreadOffset, ends) : null,
      isEstimate: budget.leftMs <= 0 || !remoteCount.isExact || remoteAge?.isEstimate === true,
      fetch,
      fetchLagSeconds: withAges ? fetchLagSecondsOf(search, fetch?.offset ?? -1) : null,
      transaction: openTransactionOf(replica, query.producerId),
      earlyExpiry: replica.earlyExpiry,
      sizeBytes: replica.log.sizeBytes
    }
  }

  /** Returns `nothing` if only markers, aborted records or deleted records follow the committed offset. */
  #classifyBacklog(
    search: Search,
    { logStartOffset, endOffset }: OffsetRange
  ): 'nothing' | 'open-transaction' | 'records' {
    const searchResult = this.#unreadAges.foundFor(search)
    const { clientLogStart, clientHighWatermark: highWatermark, lastStableOffset } = search.partition
    // If the log start offset has advanced during the measurement, the search may have missed deleted records that the
    // measured range still includes, so assume that there are unread records.
    if (searchResult === null || clientLogStart !== logStartOffset) return 'records'
    const { record, nextOffset, untilOffset } = searchResult
    // A cached search result misses later appends, so the backlog is empty only if the search reached `endOffset`.
    if (nextOffset >= endOffset && (record !== null || nextOffset >= untilOffset)) return 'nothing'
    const isOpen = lastStableOffset < highWatermark && nextOffset >= lastStableOffset
    return isOpen && record !== null ? 'open-transaction' : 'records'
  }

  /** Returns `offsetLag` minus the transaction markers, aborted records and compaction gaps found so far. */
  *#countRecords(search: Search, range: OffsetRange, offsetLag: number, budget: TimeBudget): Generator<void, number> {
    const { partition: replica, withAborted } = search
    if (!hasOffsetGaps(replica, range.endOffset - offsetLag)) return offsetLag
    const { clock } = this.#options
    const { logStartOffset } = replica.log
    // Local retention may have deleted the start of the range since its offsets were read.
    if (replica.remote !== null && range.endOffset - offsetLag < logStartOffset) return offsetLag
    let records = offsetLag
    for (let remainingMs = Math.min(COUNT_BUDGET_MS, budget.leftMs); remainingMs > 0;) {
      const startedMs = clock.monotonicMs()
      const count = replica.countRecords(range.endOffset - offsetLag, range.endOffset, withAborted)
      const tookMs = clock.monotonicMs() - startedMs
      budget.leftMs -= tookMs
      remainingMs -= tookMs
      if (count === null) return records
      records = count.records
      if (count.isDone) return records
      yield
      if (replica.log.logStartOffset !== logStartOffset) return records
    }
    return records
  }

  /** Finds the age of the oldest unread record. A long search takes several steps, as long as it makes progress. */
  *#ageSeconds(search: Search, budget: TimeBudget): Generator<void, number | null> {
    const { clock } = this.#options
    let previousOffset = -1
    while (budget.leftMs > 0) {
      const startedMs = clock.monotonicMs()
      const seconds = this.#unreadAges.secondsOf(search)
      budget.leftMs -= clock.monotonicMs() - startedMs
      const resumeOffset = this.#unreadAges.searchedTo(search) ?? -1
      if (seconds !== null || resumeOffset <= previousOffset) return seconds
      previousOffset = resumeOffset
      yield
    }
    return this.#unreadAges.estimateOf(search)
  }

  #headroom(replica: Replica, unreadOffset: number | null, ends: EndOffsetHistory): number | null {
    if (unreadOffset === null || !isExpirable(replica, unreadOffset)) return Number.POSITIVE_INFINITY
    const { log, settings } = replica
    const { logStartOffset, logEndOffset, sizeBytes } = log
    const recordsPerSecond = ends.recordsPerSecondSince(this.#options.clock.wallMs() - RECENT_MS)
    const inputFor = (segments: readonly RetainedSegment[]): HeadroomInput => ({
      segments: withRemoteSegments(replica, segments),
      config: settings.log,
      logStartOffset: replica.remote === null ? logStartOffset : replica.clientLogStart,
      committedOffset: unreadOffset,
      unreadOffset,
      bytesPerSecond: recordsPerSecond * (sizeBytes / Math.max(1, logEndOffset - logStartOffset)),
      nowMs: this.#options.retentionNowMs()
    })
    return tryRead(() => log.lookUp(({ all }) => retentionHeadroomSeconds(inputFor(all))))
  }

  /** The local leader replica. Null while a new leader's high watermark may still be below its predecessor's. */
  #leaderReplica({ topic, partition }: PartitionId): Replica | null {
    const leader = this.#options.partitions.leader(topic, partition)
    return this.#isStopped || typeof leader === 'string' || !leader.isHighWatermarkCurrent ? null : leader.replica
  }

  #historyOf(replica: Replica): OffsetHistories {
    const history = this.#histories.get(replica) ?? this.#startHistory(replica)
    history.ends.inSyncFromOffset = replica.inSyncFromOffset
    if (history.isIdle) history.ends.extendTo(this.#sampledMs)
    return history
  }

  #startHistory(replica: Replica): OffsetHistories {
    const nowMs = this.#options.clock.wallMs()
    const starts = new StartOffsetHistory(nowMs, replica.clientLogStart)
    const history = { ends: new EndOffsetHistory(), starts, isIdle: false }
    if (replica.inSyncFromOffset === 0) history.ends.emptyMs = this.#sampledMs
    history.ends.add(nowMs, endOffsetsOf(replica))
    this.#histories.set(replica, history)
    replica.markActive()
    return history
  }
}

/** Runs `steps` and returns their result, or null if `condition` becomes false between two steps. */
function* whileTrue<T>(condition: () => boolean, steps: Generator<void, T>): Generator<void, T | null> {
  do {
    const { done, value } = steps.next()
    if (done === true) return value
    yield
  } while (condition())
  return null
}

/** An estimate that does not read the log. A consumer at the last stable offset may be waiting for a transaction. */
function fetchLagSecondsOf({ partition, times, nowMs }: Search, fetchOffset: number): number | null {
  if (fetchOffset >= partition.lastStableOffset) return 0
  if (fetchOffset < 0 || times.appendedAfterMs(fetchOffset) === Number.NEGATIVE_INFINITY) return null
  const arrivalMs = times.appendedAboutMs(fetchOffset, { timeMs: nowMs, endOffset: partition.highWatermark })
  return Math.max(0, nowMs - arrivalMs) / 1000
}

function openTransactionOf({ log, clock }: Replica, wantedId: number | undefined): OpenTransaction | null {
  for (const { producerId, lastActiveMs } of log.openTransactions()) {
    if (producerId === (wantedId ?? producerId))
      return { producerId, idleMs: Math.max(0, clock.wallMs() - lastActiveMs) }
  }
  return null
}

function endOffsetsOf({ log, highWatermark }: Replica): { logEndOffset: number; highWatermark: number } {
  return { logEndOffset: log.logEndOffset, highWatermark }
}
