// Measures the share partitions that this broker leads: the records whose delivery they track (jobs), plus the records
// that they have not read from the log yet.
import type { Clock } from '@streambus/base'
import { sleep, timeSlicer, waitAtMost } from '@streambus/base/scheduling'
import { holdsBackRecords, type ShareGroupSettings } from '../../config/share-group.ts'
import type { Backlog, BacklogQuery, PartitionId } from '../../partition-access/backlog/backlog.ts'
import type { LocalBacklogs } from '../../partition-access/backlog/local-backlogs.ts'
import { DataAccessError } from '../../partition-access/partition-access.ts'
import type { SharePartitions } from '../../share/share-partitions.ts'
import type { SharePartitionName, SharePartitionStats } from '../../share/share-reporter.ts'
import type { JobCounts, JobTotals, QueueMeasurement } from './queue-view.ts'

/** A share partition that takes longer to load is reported as unknown. The load continues. */
const LOAD_TIMEOUT_MS = 1_500
/** The time that one request may spend reading logs. */
const BUDGET_MS = 500
/** `count` reads ahead until this many jobs of a partition are ready. */
const READ_AHEAD_RECORDS_MAX = 100_000
/** How long `count` waits for reading ahead. The reading continues. */
const READ_AHEAD_TIMEOUT_MS = 5_000
const READ_AHEAD_POLL_MS = 50
const SLICE_MS = 5

export interface QueueQuery extends PartitionId {
  readonly group: string
  readonly topicId: string
  /** The fencing token of the leader that last loaded the share partition's state, according to the coordinator. */
  readonly ownerId: string | null
}

export interface LeaderQueuesOptions {
  readonly clock: Clock
  readonly backlogs: Pick<LocalBacklogs, 'measure' | 'headroomSeconds' | 'keepsJob' | 'lastStableOffset'>
  readonly shares: Pick<SharePartitions, 'stats' | 'settingsOf'>
  readonly totals: (name: SharePartitionName) => JobTotals
  readonly recentlyDeleted: (name: SharePartitionName) => number
  readonly lastError?: (name: SharePartitionName) => QueueMeasurement['lastError']
}

interface LoadedPartition {
  readonly query: QueueQuery
  readonly stats: SharePartitionStats
  readonly settings: ShareGroupSettings
}

interface MeasuredPartition extends LoadedPartition {
  readonly unread: Backlog
  /** The unread records that wait for an open transaction, or because the share partition is full. */
  readonly blockedRecords: number
}

export interface ExactJobCounts extends JobCounts {
  /** The unread records whose state is unknown. No other count includes them. */
  readonly unclassified: number
}

export class LeaderQueues {
  readonly #options: LeaderQueuesOptions

  constructor(options: LeaderQueuesOptions) {
    this.#options = options
  }

  /** One result for each query; null where this broker is not the leader or cannot load the share partition. */
  async measure(queries: readonly QueueQuery[]): Promise<(QueueMeasurement | null)[]> {
    const partitions = await this.#measureUnread(await this.#load(queries), true)
    const results = new Map<QueueQuery, QueueMeasurement>()
    const pause = timeSlicer(this.#options.clock, SLICE_MS)
    for (const each of partitions) {
      results.set(each.query, this.#measurementOf(each))
      await pause()
    }
    return queries.map(query => results.get(query) ?? null)
  }

  /** Unlike `measure`, waits for reading ahead, and counts no record as ready that may be delayed or blocked. */
  async count(queries: readonly QueueQuery[]): Promise<(ExactJobCounts | null)[]> {
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + READ_AHEAD_TIMEOUT_MS
    const results = new Map<QueueQuery, ExactJobCounts>()
    for (let pending = queries; ; await sleep(clock, READ_AHEAD_POLL_MS)) {
      const partitions = await this.#load(pending, READ_AHEAD_RECORDS_MAX)
      const mayWait = clock.monotonicMs() < deadlineMs
      const { reading = [], done = [] } = Object.groupBy(partitions, ({ stats }) =>
        mayWait && stats.isReadingAhead ? 'reading' : 'done'
      )
      for (const each of await this.#measureUnread(done, false)) results.set(each.query, exactCountsOf(each))
      if (reading.length === 0) return queries.map(query => results.get(query) ?? null)
      pending = reading.map(({ query }) => query)
    }
  }

  /** Omits the partitions that this broker no longer leads. */
  async #measureUnread(partitions: readonly LoadedPartition[], withAges: boolean): Promise<MeasuredPartition[]> {
    const { backlogs } = this.#options
    const unreadQueries = partitions.map(each => backlogQuery(each, each.stats.nextOffset))
    const unstableQueries = partitions.map(each => backlogQuery(each, this.#unstableOffset(each)))
    const [unreadBacklogs, unstableBacklogs] = await Promise.all([
      backlogs.measure(unreadQueries, { withAges, budgetMs: BUDGET_MS }),
      backlogs.measure(unstableQueries, { withAges: false, budgetMs: BUDGET_MS })
    ])
    return partitions.flatMap((each, index) => {
      const unread = unreadBacklogs[index]
      const unstable = unstableBacklogs[index]
      if (!unread || !unstable) return []
      const blockedRecords = each.stats.isFull ? unread.records : Math.min(unstable.records, unread.records)
      return { ...each, unread, blockedRecords }
    })
  }

  /** Loads the share partitions, and omits those that fail or time out. */
  async #load(queries: readonly QueueQuery[], readAheadRecords?: number): Promise<LoadedPartition[]> {
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + LOAD_TIMEOUT_MS
    const pause = timeSlicer(clock, SLICE_MS)
    const loads: Promise<LoadedPartition | null>[] = []
    for (const query of queries) {
      const remainingMs = Math.max(0, Math.ceil(deadlineMs - clock.monotonicMs()))
      loads.push(waitAtMost(clock, remainingMs, this.#loadOne(query, readAheadRecords), () => null))
      await pause()
    }
    return (await Promise.all(loads)).filter(each => each !== null)
  }

  async #loadOne(query: QueueQuery, readAheadRecords?: number): Promise<LoadedPartition | null> {
    const { group: groupId, topicId, partition, ownerId } = query
    const { shares } = this.#options
    try {
      const stats = await shares.stats({ groupId, topicId, partition }, ownerId, readAheadRecords)
      return { query, stats, settings: shares.settingsOf(groupId) }
    } catch (error) {
      if (error instanceof DataAccessError) return null
      throw error
    }
  }

  /** The first unread offset that an open transaction blocks; Infinity if there is none. */
  #unstableOffset({ query, stats, settings }: LoadedPartition): number {
    const offset = settings.isReadCommitted ? this.#options.backlogs.lastStableOffset(query) : null
    return Math.max(stats.nextOffset, offset ?? Number.POSITIVE_INFINITY)
  }

  #measurementOf({ query, stats, settings, unread, blockedRecords }: MeasuredPartition): QueueMeasurement {
    const { totals, recentlyDeleted } = this.#options
    const name = { groupId: query.group, topic: query.topic, partition: query.partition }
    // With delayed delivery, unread records may not be due yet, so ignore their age. Unless it is full, the share
    // partition has read ahead in the log, so `stats` already covers the jobs that are due.
    const unreadAgeSeconds = settings.isDelayEnabled && !stats.isFull ? 0 : unread.lagSeconds
    return {
      startOffset: stats.startOffset,
      endOffset: unread.endOffset,
      jobs: countsOf(stats, unread.records - blockedRecords, blockedRecords),
      totals: totals(name),
      oldestAgeSeconds: unreadAgeSeconds === null ? null : Math.max(unreadAgeSeconds, (stats.oldestAgeMs ?? 0) / 1000),
      headroomSeconds: this.#headroomSeconds(query, stats, unread),
      recentlyDeleted: recentlyDeleted(name),
      lastError: this.#options.lastError?.(name)
    }
  }

  #headroomSeconds(id: PartitionId, { startOffset, nextOffset }: SharePartitionStats, unread: Backlog): number | null {
    const { backlogs } = this.#options
    if (backlogs.keepsJob(id, startOffset)) return Number.POSITIVE_INFINITY
    return startOffset < nextOffset ? backlogs.headroomSeconds(id, startOffset) : unread.headroomSeconds
  }
}

function countsOf(stats: SharePartitionStats, unreadReady: number, unreadBlocked: number): JobCounts {
  const { inFlight, delayed, backingOff, deadLettersPending } = stats
  const ready = stats.ready + unreadReady
  const blocked = stats.blockedByKey + unreadBlocked
  return { ready, inFlight, delayed, backingOff, blocked, deadLettersPending }
}

function exactCountsOf({ stats, settings, unread, blockedRecords }: MeasuredPartition): ExactJobCounts {
  // Any unread records were then added during this request, and need not be counted.
  if (stats.isReadToEnd) return { ...countsOf(stats, 0, 0), unclassified: 0 }
  const readableRecords = unread.records - blockedRecords
  const unclassified = holdsBackRecords(settings) || unread.isEstimate ? readableRecords : 0
  return { ...countsOf(stats, readableRecords - unclassified, blockedRecords), unclassified }
}

function backlogQuery({ query: { group, topic, partition }, settings }: LoadedPartition, offset: number): BacklogQuery {
  return { group, topic, partition, committedOffset: offset, withAborted: !settings.isReadCommitted, byTimestamp: true }
}
