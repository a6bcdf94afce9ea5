// Measures the share partitions that this broker leads: the records whose delivery they track (jobs), plus the records
// that they have not read from the log yet.
import type { Clock } from '@streambus/base'
import { sleep, timeSlicer } from '@streambus/base/scheduling'
import type { ShareGroupSettings } from '../../config/share-group.ts'
import type { Backlog, BacklogQuery, PartitionId } from '../../partition-access/backlog/backlog.ts'
import type { LocalBacklogs } from '../../partition-access/backlog/local-backlogs.ts'
import { DataAccessError } from '../../partition-access/partition-access.ts'
import type { SharePartitions } from '../../share/share-partitions.ts'
import type { SharePartitionName, SharePartitionStats } from '../../share/share-probe.ts'
import type { JobCounts, JobTotals, QueueMeasurement } from './queue-view.ts'

/** A share partition that takes longer to load is reported as unknown. The load continues. */
const LOAD_TIMEOUT_MS = 1_500
/** The time that one request may spend reading logs. */
const BUDGET_MS = 500
/** A count that has to wait longer for reading ahead is unknown. The reading continues. */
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
  readonly backlogs: Pick<LocalBacklogs, 'measure' | 'headroomSeconds' | 'lastStableOffset'>
  readonly shares: Pick<SharePartitions, 'stats' | 'settingsOf'>
  readonly totals: (name: SharePartitionName) => JobTotals
}

interface LoadedPartition {
  readonly query: QueueQuery
  readonly stats: SharePartitionStats
  readonly settings: ShareGroupSettings
}

export class LeaderQueues {
  readonly #options: LeaderQueuesOptions

  constructor(options: LeaderQueuesOptions) {
    this.#options = options
  }

  /** One result for each query; null where this broker is not the leader or cannot load the share partition. */
  async measure(queries: readonly QueueQuery[]): Promise<(QueueMeasurement | null)[]> {
    const { backlogs, clock } = this.#options
    const partitions = await this.#load(queries)
    const unreadQueries = partitions.map(each => backlogQuery(each, each.stats.nextOffset))
    const unstableQueries = partitions.map(each => backlogQuery(each, this.#unstableOffset(each)))
    const [unreadBacklogs, unstableBacklogs] = await Promise.all([
      backlogs.measure(unreadQueries, { withAges: true, budgetMs: BUDGET_MS }),
      backlogs.measure(unstableQueries, { withAges: false, budgetMs: BUDGET_MS })
    ])
    const results = new Map<QueueQuery, QueueMeasurement>()
    const pause = timeSlicer(clock, SLICE_MS)
    for (const [index, each] of partitions.entries()) {
      const [unread, unstableBacklog] = [unreadBacklogs[index], unstableBacklogs[index]]
      if (unread && unstableBacklog) results.set(each.query, this.#combine(each, unread, unstableBacklog.records))
      await pause()
    }
    return queries.map(query => results.get(query) ?? null)
  }

  /**
   * The job counts of `measure`, once each share partition has finished reading ahead. Until then, delayed and blocked
   * jobs that were just added would count as ready.
   */
  async count(queries: readonly QueueQuery[]): Promise<(JobCounts | null)[]> {
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + READ_AHEAD_TIMEOUT_MS
    while ((await this.#load(queries)).some(({ stats }) => stats.isReadingAhead)) {
      if (clock.monotonicMs() > deadlineMs) return queries.map(() => null)
      await sleep(clock, READ_AHEAD_POLL_MS)
    }
    return (await this.measure(queries)).map(measurement => measurement?.jobs ?? null)
  }

  /** Loads the share partitions, and omits those that fail or time out. */
  async #load(queries: readonly QueueQuery[]): Promise<LoadedPartition[]> {
    const { clock } = this.#options
    const timeout = Promise.withResolvers<null>()
    const timer = clock.after(LOAD_TIMEOUT_MS, () => timeout.resolve(null))
    const pause = timeSlicer(clock, SLICE_MS)
    const loads: Promise<LoadedPartition | null>[] = []
    for (const query of queries) {
      loads.push(Promise.race([this.#loadOne(query), timeout.promise]))
      await pause()
    }
    const partitions = await Promise.all(loads).finally(() => timer.cancel())
    return partitions.filter(each => each !== null)
  }

  async #loadOne(query: QueueQuery): Promise<LoadedPartition | null> {
    const { group: groupId, topicId, partition, ownerId } = query
    const { shares } = this.#options
    try {
      const stats = await shares.stats({ groupId, topicId, partition }, ownerId)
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

  #combine({ query, stats, settings }: LoadedPartition, unread: Backlog, unstableRecords: number): QueueMeasurement {
    const { backlogs, totals } = this.#options
    const { startOffset, nextOffset, inFlight, delayed, backingOff, deadLettersPending } = stats
    const blockedRecords = stats.isFull ? unread.records : Math.min(unstableRecords, unread.records)
    // With delayed delivery, unread records may not be due yet, so ignore their age. Unless it is full, the share
    // partition has read ahead in the log, so `stats` already covers the jobs that are due.
    const unreadAgeSeconds = settings.isDelayEnabled && !stats.isFull ? 0 : unread.lagSeconds
    const [ready, blocked] = [stats.ready + unread.records - blockedRecords, stats.blockedByKey + blockedRecords]
    return {
      startOffset,
      endOffset: unread.endOffset,
      jobs: { ready, inFlight, delayed, backingOff, blocked, deadLettersPending },
      totals: totals({ groupId: query.group, topic: query.topic, partition: query.partition }),
      oldestAgeSeconds: unreadAgeSeconds === null ? null : Math.max(unreadAgeSeconds, (stats.oldestAgeMs ?? 0) / 1000),
      headroomSeconds: startOffset < nextOffset ? backlogs.headroomSeconds(query, startOffset) : unread.headroomSeconds
    }
  }
}

function backlogQuery({ query: { group, topic, partition }, settings }: LoadedPartition, offset: number): BacklogQuery {
  return { group, topic, partition, committedOffset: offset, withAborted: !settings.isReadCommitted }
}
