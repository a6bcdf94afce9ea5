// Tells the replicas of topics that keep unfinished jobs which expired records they may delete. See README.md.
import type { Clock } from '@streambus/base'
import { type PeriodicTask, type PeriodicTasks, timeSlicer } from '@streambus/base/scheduling'
import type { LogDirectory } from '@streambus/storage-log'
import { isTiered } from '../../replica/bounds/bounds.ts'
import { type ExpiredSegment, expiredSegments } from '../../replica/bounds/enforce.ts'
import { waitsForJobs } from '../../replica/bounds/limits.ts'
import type { Replica } from '../../replica/replica.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { type FinishedOffset, type FinishedOffsetsOptions, finishedOffsets } from './finished-offsets.ts'
import { RecentCounts } from './recent-counts.ts'

/** The interval of checks while a coordinator is unavailable, unless the retention check interval is shorter. */
const RETRY_MS = 10_000
/** Lets one check cover a change of many partitions. */
const SOON_MS = 100
/** The pause after an eviction, because large files free their space asynchronously. */
const EVICTION_PAUSE_MS = 2_000
const SLICE_MS = 5

export interface JobRetentionOptions extends FinishedOffsetsOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly partitions: Pick<ReplicaManager, 'all' | 'in'>
  readonly retentionNowMs: () => number
  readonly retentionCheckMs: () => number
  readonly retainSoon: (replica: Replica) => void
  readonly onEvicted: (replica: Replica, recordCount: number) => void
}

/** A replica's expired segments, oldest first, and how far its share groups have come. */
interface Expiry extends FinishedOffset {
  readonly replica: Replica
  /** The replica's leader epoch before the coordinators were queried. */
  readonly leaderEpoch: number
  readonly segments: readonly ExpiredSegment[]
}

export interface KeptRecords extends Pick<FinishedOffset, 'holder'> {
  readonly topic: string
  readonly partition: number
  readonly bytes: number
  /** How long ago `retention.ms` ended for the oldest of these records. */
  readonly overdueMs: number
}

export class JobRetention {
  readonly #options: JobRetentionOptions
  readonly #pacedEviction: ReturnType<PeriodicTasks['paced']>
  /** The evicted records by topic. */
  readonly #evicted: RecentCounts
  #task: PeriodicTask | null = null
  #kept: readonly KeptRecords[] = []
  #isIncomplete = false
  #isCheckDue = false

  constructor(options: JobRetentionOptions) {
    this.#options = options
    this.#evicted = new RecentCounts(options.clock)
    this.#pacedEviction = options.tasks.paced({ name: 'job_eviction', isCritical: true, intervalMs: EVICTION_PAUSE_MS })
  }

  start(): void {
    const { tasks, retentionCheckMs } = this.#options
    const intervalMs = (): number => Math.min(retentionCheckMs(), this.#isIncomplete ? RETRY_MS : Infinity)
    this.#task = tasks.repeat({ name: 'job_retention', isCritical: true, intervalMs }, async () => {
      await this.check()
    })
  }

  stop(): void {
    this.#task?.stop()
    this.#task = null
  }

  /** Call when `replica` may have more to delete, for example because its retention was shortened. */
  checkSoon({ isLeader, limits }: Replica): void {
    if (this.#isCheckDue || !isLeader || !waitsForJobs(limits)) return
    this.#isCheckDue = true
    this.#task?.runAfter(SOON_MS)
  }

  /** Releases the expired records that are finished. Resolves with whether there were any. */
  async check(): Promise<boolean> {
    const { partitions, retentionNowMs } = this.#options
    this.#isCheckDue = false
    const expiries = await this.#expiriesOf([...partitions.all()].filter(({ isLeader }) => isLeader))
    const nowMs = retentionNowMs()
    for (const each of expiries) this.#release(each, finishedEnd(each))
    this.#isIncomplete = expiries.some(({ holder }) => holder === 'unknown')
    this.#kept = expiries.map(({ replica: { topic, index, settings }, segments, offset, holder }) => {
      const kept = segments.filter(({ endOffset }) => endOffset > offset)
      const { retentionMs } = settings.log
      const overdueMs = retentionMs < 0 ? 0 : nowMs - (kept[0]?.newestMs ?? nowMs) - retentionMs
      return { topic, partition: index, holder, overdueMs, bytes: totalBytes(kept) }
    })
    return expiries.some(each => finishedEnd(each) > 0)
  }

  /** Starts to free `bytes` in an almost full directory: finished records first, then the oldest expired ones. */
  evict(directory: LogDirectory, bytes: number): void {
    if (this.#task !== null) this.#pacedEviction(() => this.#evict(directory, bytes))
  }

  /** What the partitions that this broker leads kept beyond their retention at the latest check. */
  get kept(): readonly KeptRecords[] {
    return this.#kept
  }

  /** The number of records that this broker has recently evicted, by topic. */
  evictions(): [topic: string, count: number][] {
    return this.#evicted.all()
  }

  async #evict(directory: LogDirectory, bytes: number): Promise<void> {
    const { partitions, onEvicted } = this.#options
    // A tiered partition frees its disk by local retention, which does not wait for jobs.
    const replicas = [...partitions.in(directory)].filter(({ settings, remote }) => !isTiered(settings, remote))
    const expiries = await this.#expiriesOf(replicas)
    const endOffsets = evictionEnds(expiries, bytes)
    for (const each of expiries) {
      const { replica } = each
      const fromOffset = Math.max(each.offset, replica.log.logStartOffset, replica.releasedEnd)
      const endOffset = endOffsets.get(each) ?? finishedEnd(each)
      if (!this.#release(each, endOffset) || endOffset <= fromOffset) continue
      this.#evicted.add(replica.topic, endOffset - fromOffset)
      onEvicted(replica, endOffset - fromOffset)
    }
  }

  /** Queries the coordinators only for the replicas that have expired records. */
  async #expiriesOf(replicas: readonly Replica[]): Promise<Expiry[]> {
    const { clock, retentionNowMs } = this.#options
    const pause = timeSlicer(clock, SLICE_MS)
    const candidates: Omit<Expiry, keyof FinishedOffset>[] = []
    for (const replica of replicas) {
      if (!waitsForJobs(replica.limits) || replica.isClosed || replica.directory.isStalled) continue
      const segments = expiredSegments(replica, retentionNowMs())
      if (segments.length > 0) candidates.push({ replica, segments, leaderEpoch: replica.leaderEpoch })
      await pause()
    }
    const offsets = await finishedOffsets(
      this.#options,
      candidates.map(({ replica }) => replica)
    )
    return candidates.map((each, index) => ({ ...each, ...(offsets[index] as FinishedOffset) }))
  }

  /** False if the log may have been truncated or closed since `expiry` was measured. */
  #release({ replica, leaderEpoch }: Expiry, endOffset: number): boolean {
    if (this.#task === null || replica.isClosed || replica.leaderEpoch !== leaderEpoch) return false
    replica.releaseJobs(endOffset)
    if (endOffset > 0) this.#options.retainSoon(replica)
    return true
  }
}

/**
 * The end of the segments that are both expired and finished. Records that expire later need a new query, because a
 * group may be added or reset until then.
 */
function finishedEnd({ segments, offset }: Expiry): number {
  return segments.findLast(({ endOffset }) => endOffset <= offset)?.endOffset ?? 0
}

/** For each replica that must lose unfinished records to free `bytes`, the offset below which it deletes them. */
function evictionEnds(expiries: readonly Expiry[], bytes: number): Map<Expiry, number> {
  let missingBytes = bytes
  const kept: (ExpiredSegment & { readonly expiry: Expiry })[] = []
  for (const expiry of expiries) {
    // A segment can go only after the ones before it, so it counts as no older than they are.
    let newestMs = Number.NEGATIVE_INFINITY
    for (const segment of expiry.segments) {
      if (segment.endOffset <= expiry.offset) missingBytes -= segment.sizeBytes
      else kept.push({ ...segment, newestMs: (newestMs = Math.max(newestMs, segment.newestMs)), expiry })
    }
  }
  const endOffsets = new Map<Expiry, number>()
  for (const { expiry, endOffset, sizeBytes } of kept.sort((a, b) => a.newestMs - b.newestMs)) {
    if (missingBytes <= 0) break
    endOffsets.set(expiry, endOffset)
    missingBytes -= sizeBytes
  }
  return endOffsets
}

function totalBytes(segments: readonly ExpiredSegment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
