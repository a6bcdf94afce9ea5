// Tells the replicas of topics that keep unfinished jobs which expired records they may delete. See README.md.
import type { Clock } from '@streambus/base'
import { type PeriodicTask, type PeriodicTasks, timeSlicer } from '@streambus/base/scheduling'
import { type ExpiredSegment, expiredSegments } from '../../replica/bounds/enforce.ts'
import { waitsForJobs } from '../../replica/bounds/limits.ts'
import type { Replica } from '../../replica/replica.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { type FinishedOffset, finishedOffsets } from './finished-offsets.ts'
import { FollowerCheck, type FollowerCheckOptions } from './follower-check.ts'

/** The interval of checks while a coordinator is unavailable, unless the retention check interval is shorter. */
const RETRY_MS = 10_000
/** Lets one check cover a change of many partitions. */
const SOON_MS = 100
const FOLLOWER_CHECK_MS = 1_000
const SLICE_MS = 5

export interface JobRetentionOptions extends FollowerCheckOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly partitions: Pick<ReplicaManager, 'all' | 'worklist'>
  readonly retentionNowMs: () => number
  readonly retentionCheckMs: () => number
  /** Whether any broker rejects producers for lack of space. A follower frees space only after its leader. */
  readonly isAnyDiskFull: () => boolean
  readonly retainSoon: (replica: Replica) => void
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
  #task: PeriodicTask | null = null
  #followerTask: PeriodicTask | null = null
  #kept: readonly KeptRecords[] = []
  #isIncomplete = false
  #isCheckDue = false

  constructor(options: JobRetentionOptions) {
    this.#options = options
  }

  start(): void {
    const { tasks, retentionCheckMs, partitions, isAnyDiskFull } = this.#options
    const intervalMs = (): number => Math.min(retentionCheckMs(), this.#isIncomplete ? RETRY_MS : Infinity)
    this.#task = tasks.repeat({ name: 'job_retention', isCritical: true, intervalMs }, async () => {
      await this.check()
    })
    const followers = new FollowerCheck(this.#options, partitions.worklist())
    const schedule = { name: 'job_followers', isCritical: true, intervalMs: FOLLOWER_CHECK_MS }
    this.#followerTask = tasks.repeat(schedule, () => {
      if (isAnyDiskFull()) this.#scheduleCheck()
      return followers.run()
    })
  }

  stop(): void {
    this.#task?.stop()
    this.#followerTask?.stop()
    this.#task = null
  }

  /** Call when `replica` may have more to delete, for example because its retention was shortened. */
  checkSoon({ isLeader, limits }: Replica): void {
    if (isLeader && waitsForJobs(limits)) this.#scheduleCheck()
  }

  #scheduleCheck(): void {
    if (this.#isCheckDue) return
    this.#isCheckDue = true
    this.#task?.runAfter(SOON_MS)
  }

  /** Releases the expired records that are finished. Resolves with whether there were any. */
  async check(): Promise<boolean> {
    const { partitions, retentionNowMs } = this.#options
    this.#isCheckDue = false
    const expiries = await this.#expiriesOf([...partitions.all()].filter(({ isLeader }) => isLeader))
    const nowMs = retentionNowMs()
    for (const each of expiries) this.#release(each)
    this.#isIncomplete = expiries.some(({ holder }) => holder === 'unknown')
    this.#kept = expiries.map(({ replica: { topic, index, settings }, segments, offset, holder }) => {
      const kept = segments.filter(({ endOffset }) => endOffset > offset)
      const { retentionMs } = settings.log
      const overdueMs = retentionMs < 0 ? 0 : nowMs - (kept[0]?.newestMs ?? nowMs) - retentionMs
      return { topic, partition: index, holder, overdueMs, bytes: totalBytes(kept) }
    })
    return expiries.some(each => finishedEnd(each) > 0)
  }

  /** What the partitions that this broker leads kept beyond their retention at the latest check. */
  get kept(): readonly KeptRecords[] {
    return this.#kept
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

  #release(expiry: Expiry): void {
    const { replica, leaderEpoch } = expiry
    // The log may have been truncated or closed since `expiry` was measured.
    if (this.#task === null || replica.isClosed || replica.leaderEpoch !== leaderEpoch) return
    const endOffset = finishedEnd(expiry)
    replica.releaseJobs(endOffset)
    if (endOffset > 0) this.#options.retainSoon(replica)
  }
}

/**
 * The end of the segments that are both expired and finished. Records that expire later need a new query, because a
 * group may be added or reset until then.
 */
function finishedEnd({ segments, offset }: Expiry): number {
  return segments.findLast(({ endOffset }) => endOffset <= offset)?.endOffset ?? 0
}

function totalBytes(segments: readonly ExpiredSegment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
