// One mirrored partition during one leadership: checks what the source returns, and appends it.
import { assert, mark } from '@streambus/base'
import type { FetchResponse } from '@streambus/protocol'
import { AppendError, isDiskFull } from '@streambus/storage-log'
import { type Connection, formatAddress } from '@streambus/wire-client'
import { currentBounds } from '../../replica/bounds/enforce.ts'
import type { Leadership } from '../../replica/leadership.ts'
import type { Replica } from '../../replica/replica.ts'
import type { PartitionProgress, SafePoint, SourceLog } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { gapRisk } from './compaction-gaps.ts'
import { CopyMeter } from './copy-meter.ts'
import { isDeletionPending, replicatedLogStart } from './log-starts.ts'
import { withSkippedOffsets } from './missed-records.ts'
import {
  fillerBefore,
  firstBatchOf,
  isContradiction,
  type SourceBatches,
  selectBatches,
  skippedEnd,
  UNKNOWN_EPOCH
} from './source-batches.ts'
import { sourceEpochAt, withEpochStarts } from './source-epochs.ts'

export const FETCH_WAIT_MS = 500
const UNCOMMITTED_BYTES_MAX = 8 * 1024 * 1024
const SAFE_POINTS_PER_RETENTION = 8
const SAFE_POINT_INTERVAL_MS_MIN = 30_000
const NOTHING_STORED: SourceLog = { epochs: [], safePoints: [] }
const NO_RECORDS = Buffer.alloc(0)

export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

/** The copy cannot continue without diverging from its source. */
export class CopyFailure extends Error {
  readonly reason: 'diverged' | 'truncated' | 'recreated' | 'missed-tombstone' | 'missed-marker'

  constructor(reason: CopyFailure['reason'], message: string) {
    super(message)
    this.reason = reason
  }
}

/** A partition's leader at the source. */
export interface Route {
  readonly leaderId: number
  readonly leaderEpoch: number
  /**
   * Identifies the replica's log that the route reads. Replicas are compacted separately, so it changes whenever
   * another replica may have been the leader.
   */
  readonly logId: string
}

export interface FetchPosition {
  readonly route: Route | null
  /** The end of the copy when the request was sent. */
  readonly logEndOffset: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  readonly connection: Connection
  readonly sentMs: number
}

export class PartitionCopy {
  readonly leader: Leadership
  readonly replica: Replica
  readonly sourceTopicId: string
  /** Null while it must be looked up. Replacing it discards the response that is in flight. */
  route: Route | null = null
  failure: CopyFailure | null = null
  sourceStartOffset = 0
  /** While the source is in this leader epoch, requests omit `lastFetchedEpoch`, which the source cannot check. */
  uncheckedEpoch: number | null = null
  readonly #context: MirrorContext
  readonly #link: string
  readonly #meter = new CopyMeter()
  #error: string | null = null
  /** The connections on which the last copied batch was compared with the source's. All lead to one broker. */
  #comparedOn: readonly Connection[] = []
  /**
   * Compaction at the source removes a record in favor of a later one with its key. After a gap, the copy has those
   * later records only once it reaches this offset, so no cut may end below it. Null before the first response.
   */
  #consistentOffset: number | null = null
  /** The source's log start when the copy began. Below it, this log has only fillers (batches without records). */
  #initialStartOffset = 0
  /** When a Fetch response last showed that the source's log continues the copy. */
  #confirmedMs = 0
  /** A safe point from the last time at which this log was empty, and so needed no tombstone or marker. */
  #emptyPoint: SafePoint | undefined

  constructor(context: MirrorContext, leader: Leadership, mirror: { link: string; sourceTopicId: string }) {
    this.#context = context
    this.#link = mirror.link
    this.leader = leader
    this.replica = leader.replica
    this.sourceTopicId = mirror.sourceTopicId
  }

  /** Whether this leadership is to copy, according to the current metadata. Check it again after each `await`. */
  get isActive(): boolean {
    const { image } = this.#context
    const topic = image.topicById(this.replica.topicId)
    return (
      this.leader.endedBy === null &&
      this.failure === null &&
      topic?.mirror?.state === 'mirroring' &&
      topic.mirror.link === this.#link &&
      topic.partitions[this.replica.index]?.leaderEpoch === this.leader.epoch &&
      image.mirrors.links.get(this.#link)?.isPaused === false
    )
  }

  /** Why this broker cannot append now, or null. */
  get writeProblem(): string | null {
    const { inSyncCount, minInSync } = this.leader
    if (inSyncCount < minInSync) return `${inSyncCount} in-sync replica(s), min.insync.replicas is ${minInSync}`
    return this.replica.directory.rejection
  }

  /** Whether the next fetch must wait for the fsync or the followers. */
  get isCongested(): boolean {
    return this.#meter.uncommittedBytes(this.replica.highWatermark) >= UNCOMMITTED_BYTES_MAX
  }

  /** The source's leader epoch of the last copied batch. */
  get lastSourceEpoch(): number {
    const { log } = this.replica
    const localEpoch = log.logStartOffset < log.logEndOffset ? log.epochOf(log.logEndOffset - 1) : this.leader.epoch
    return sourceEpochAt(this.#stored.epochs, log.logEndOffset - 1, localEpoch)
  }

  /** Records an error. Unless it is a CopyFailure, the copy resumes once the source's leader has been looked up. */
  interrupt(error: Error): void {
    if (error instanceof CopyFailure) this.failure = error
    this.report(error.message)
    this.route = null
    this.compareAgain()
  }

  /** Shows a problem in the status until the next successful fetch. */
  report(problem: string): void {
    this.#error = problem
  }

  /** Makes the next request fetch the last copied batch again. */
  compareAgain(): void {
    this.#comparedOn = []
  }

  /**
   * The first request on a connection fetches the last copied batch again. Comparing it detects a source that has lost
   * records without starting a new leader epoch.
   */
  position(connection: Connection): FetchPosition {
    const { logStartOffset, logEndOffset } = this.replica.log
    const isComparing = !this.#comparedOn.includes(connection) && logStartOffset < logEndOffset
    const fetchOffset = Math.max(this.sourceStartOffset, logEndOffset - (isComparing ? 1 : 0))
    const isUnchecked = fetchOffset > logEndOffset || this.route?.leaderEpoch === this.uncheckedEpoch
    const lastFetchedEpoch = isUnchecked ? UNKNOWN_EPOCH : this.lastSourceEpoch
    const sentMs = this.#context.clock.wallMs()
    return { route: this.route, logEndOffset, fetchOffset, lastFetchedEpoch, connection, sentMs }
  }

  /**
   * Checks a response that has no error code, and returns the batches to append. If their `hasGap` is set, they must
   * also pass `checkGap`. Throws CopyFailure.
   */
  check(position: FetchPosition, response: PartitionResponse): SourceBatches | null {
    const { log, settings } = this.replica
    assert(position.logEndOffset === log.logEndOffset, 'a response is checked against the log that requested it')
    assert(position.fetchOffset >= log.logEndOffset - 1, 'a fetch repeats at most the last copied offset')
    const { highWatermark, divergingEpoch } = response
    const records = response.records ?? NO_RECORDS
    if (divergingEpoch.endOffset >= 0) {
      mark('a mirror finds a diverging epoch')
      throw divergence(Math.min(divergingEpoch.endOffset, log.logEndOffset - 1))
    }
    this.sourceStartOffset = Math.max(this.sourceStartOffset, response.logStartOffset)
    if (position.fetchOffset < log.logEndOffset) return this.#compare(position, firstBatchOf(records), highWatermark)
    this.#markCompared(position.connection)
    this.#requireEnd(highWatermark)
    const point = { atMs: position.sentMs, retentionMs: settings.log.deleteRetentionMs }
    const receivedMs = this.#context.clock.wallMs()
    // The source waits 500 ms at most, so a slower response was delayed and may describe an earlier state. One that
    // took 2,000 ms counts as 1,500 ms old.
    this.#confirmedMs = this.#context.clock.monotonicMs() - Math.max(0, receivedMs - position.sentMs - FETCH_WAIT_MS)
    this.#meter.sampled({ ...point, offset: highWatermark, receivedMs }, this.replica.highWatermark)
    // A new leader does not know whether its predecessor has crossed a compaction gap, so it assumes one.
    this.#consistentOffset ??= log.logEndOffset > 0 ? highWatermark : 0
    const isSourceEmpty = position.fetchOffset > log.logEndOffset && highWatermark === position.fetchOffset
    const batches = selectBatches(isSourceEmpty ? fillerBefore(highWatermark) : records, log.logEndOffset)
    this.#error = null
    if (batches.bytes.length === 0) return null
    const isEmpty = this.replica.clientLogStart >= log.logEndOffset && log.firstUndecidedOffset < 0
    const skippedCount = skippedEnd(batches.bytes, position.fetchOffset) - log.logEndOffset
    if (skippedCount > 0 && !this.#canSkip(skippedCount)) return null
    if (batches.hasGap) this.#consistentOffset = Math.max(this.#consistentOffset, highWatermark)
    if (!isEmpty && skippedCount <= 0) return batches
    // A log that is empty, or that skips ahead, starts a first copy. Its first gap cannot hide a needed tombstone.
    const source = { logId: position.route?.logId ?? '', endOffset: highWatermark, purgedOffset: response.purgedOffset }
    const firstCopy = { ...source, timestampMs: batches.timestampMs }
    this.#emptyPoint = { ...point, offset: log.logEndOffset, firstCopy }
    return { ...batches, hasGap: false }
  }

  /**
   * Throws CopyFailure if a gap in the response may hide a tombstone or marker. Applies to every topic, because the
   * source may have been compacted under an earlier `cleanup.policy`.
   */
  checkGap({ purgedOffset }: PartitionResponse, retentionMs: number): void {
    const { logEndOffset: offset, firstUndecidedOffset } = this.replica.log
    const source = { logId: this.route?.logId ?? '', purgedOffset, retentionMs, nowMs: this.#context.clock.wallMs() }
    const risk = gapRisk(
      { ...source, offset, hasOpenTransaction: firstUndecidedOffset >= 0 },
      this.#safePointAt(offset)
    )
    if (risk === null) return
    mark('a mirror may have missed a tombstone')
    const loss = `compaction at the source may have removed tombstones or transaction markers from offset ${offset} on`
    throw new CopyFailure('missed-tombstone', `${loss}, because ${risk}`)
  }

  /**
   * Returns the entry to store in the metadata before `batches` are appended, or null if the stored one suffices. The
   * next leader of this partition needs the entry: it has the source's leader epochs, the skipped offsets and the safe
   * points (see `gapRisk`).
   */
  sourceLogFor({ fetchOffset }: FetchPosition, batches: SourceBatches | null): SourceLog | null {
    const stored = this.#stored
    const epochs = withEpochStarts(stored.epochs, batches?.epochStarts ?? [], this.leader.epoch)
    const missed = withSkippedOffsets(stored.missed, this.replica.log.logEndOffset, fetchOffset)
    const point = this.#safePointAt(this.replica.highWatermark)
    if (epochs === stored.epochs && missed === stored.missed && !isRenewalDue(stored.safePoints.at(-1), point))
      return null
    // Keep the first safe point besides the latest. After an unclean election, the new leader's log may end below the
    // latest one, which then does not apply to it.
    return { epochs, missed, safePoints: point ? [...stored.safePoints.slice(0, 1), point] : stored.safePoints }
  }

  /** Throws AppendError or DiskError. */
  append({ fetchOffset }: FetchPosition, { bytes, timestampMs }: SourceBatches): void {
    const { log, directory } = this.replica
    assert(this.isActive, 'only the leader of a mirroring topic appends copied batches')
    assert(fetchOffset >= log.logEndOffset, 'a response that repeats the last copied batch is only compared')
    const missedEndOffset = this.#stored.missed?.untilOffset ?? 0
    assert(fetchOffset <= Math.max(log.logEndOffset, missedEndOffset), 'offsets are stored before they are skipped')
    const nowMs = this.#context.clock.wallMs()
    try {
      if (skippedEnd(bytes, fetchOffset) > log.logEndOffset) {
        this.leader.endImportedTransactions([], nowMs)
        log.requestSync()
      }
      this.leader.appendImported(bytes)
    } catch (error) {
      if (error instanceof AppendError && isDiskFull(error.cause)) directory.writeFailed()
      throw error
    }
    const offsets = Math.max(0, log.logEndOffset - fetchOffset)
    this.#meter.appended({ bytes: bytes.length, offsets, endOffset: log.logEndOffset, timestampMs }, nowMs)
  }

  progress(): PartitionProgress {
    const { topicId, index, log, highWatermark } = this.replica
    const nowMs = this.#context.clock.wallMs()
    const problem = this.#problem
    const followsLogStart = currentBounds(this.#context.image, this.replica).followEnd !== null
    const sourceEndOffset = this.isActive && problem === null ? this.#meter.sourceEndOffset : null
    return {
      topicId,
      index,
      leaderEpoch: this.leader.epoch,
      ...(followsLogStart && { logStartOffset: replicatedLogStart(this.leader) }),
      logEndOffset: log.logEndOffset,
      highWatermark,
      hasOpenTransaction: log.firstUndecidedOffset >= 0,
      consistentOffset: this.#consistentOffset,
      confirmedAgeMs: this.#context.clock.monotonicMs() - this.#confirmedMs,
      sourceEndOffset,
      bytesLeft: sourceEndOffset === null ? null : this.#bytesBelow(sourceEndOffset),
      bytesPerSecond: Math.round(this.#meter.bytesPerSecond(nowMs)),
      lagMs: this.#meter.lagMs(highWatermark, nowMs),
      problem
    }
  }

  get #problem(): string | null {
    if (this.replica.readOnlyMirror?.state !== 'promoting')
      return this.isActive || this.failure !== null ? (this.writeProblem ?? this.#error) : null
    const isDeleting = isDeletionPending(this.#context.image, this.leader)
    return isDeleting ? 'records that the source has deleted are not deleted on every replica here yet' : null
  }

  #bytesBelow(endOffset: number): number | null {
    const offsets = endOffset - Math.max(this.replica.highWatermark, this.sourceStartOffset)
    const { bytesPerOffset } = this.#meter
    if (offsets <= 0) return 0
    return bytesPerOffset === null ? null : Math.ceil(offsets * bytesPerOffset)
  }

  get #stored(): SourceLog {
    return this.#context.image.mirrors.sourceLogs.get(this.replica.topicId)?.get(this.replica.index) ?? NOTHING_STORED
  }

  /**
   * Throws a retriable error if the source's high watermark is below the end of the copy. That proves no divergence,
   * because a new leader of the source may report a lower high watermark until its followers have fetched.
   */
  #requireEnd(highWatermark: number): void {
    const { logEndOffset } = this.replica.log
    if (highWatermark < logEndOffset)
      throw new Error(`the source's high watermark, ${highWatermark}, is below the end of the copy, ${logEndOffset}`)
  }

  /**
   * Compares the last copied batch with the source's. Returns no batches to append, because the source checks
   * `lastFetchedEpoch` only for the offsets below `fetchOffset`, and those omit the copy's last offset here.
   */
  #compare({ fetchOffset, connection }: FetchPosition, sourceBatch: Buffer | null, highWatermark: number): null {
    const { log } = this.replica
    // The response had no space left for this partition.
    if (sourceBatch === null && highWatermark > fetchOffset) return null
    if (sourceBatch !== null && fetchOffset >= log.logStartOffset) {
      const read = log.read({ fromOffset: fetchOffset, untilOffset: log.logEndOffset, bytesMax: 1, minOneBatch: true })
      const copiedBatch = firstBatchOf(read.buffer ?? NO_RECORDS)
      const isDifferent = copiedBatch !== null && isContradiction(copiedBatch, sourceBatch)
      read.release()
      if (isDifferent) throw divergence(fetchOffset)
    }
    this.#markCompared(connection)
    return null
  }

  #markCompared(connection: Connection): void {
    if (this.#comparedOn.includes(connection)) return
    const broker = formatAddress(connection.address)
    const others = this.#comparedOn.filter(({ isOpen, address }) => isOpen && formatAddress(address) === broker)
    this.#comparedOn = [...others, connection]
  }

  /**
   * Whether the copy may now skip to the source's log start, which is beyond the end of the copy. The skipped offsets
   * may have had tombstones and markers for copied records, so those records must be deleted here first (on a standby,
   * as far as its cut allows). `append` then aborts each open transaction with a marker, which takes one skipped
   * offset. Throws CopyFailure if the copy can never skip safely.
   */
  #canSkip(skippedCount: number): boolean {
    const { log, clientLogStart, settings } = this.replica
    if (log.logEndOffset === 0) this.#initialStartOffset = this.sourceStartOffset
    if (this.sourceStartOffset === this.#initialStartOffset) return true
    const limit = currentBounds(this.#context.image, this.replica).followEnd
    const cause = `the source has deleted offsets ${log.logEndOffset} to ${this.sourceStartOffset - 1} before they were copied`
    if ([...log.openTransactions()].length > (limit === null ? 0 : skippedCount))
      throw new CopyFailure('missed-marker', `${cause}, and they may include the end of a transaction`)
    if (limit === null && settings.isCompacted)
      throw new CopyFailure('missed-tombstone', `${cause}, and they may include tombstones`)
    mark('a mirror skips records that the source has deleted')
    return clientLogStart >= Math.min(limit ?? 0, log.logEndOffset)
  }

  /** The latest safe point of a log that ends at `endOffset`. */
  #safePointAt(endOffset: number): SafePoint | undefined {
    let latest: SafePoint | undefined
    const sample = this.#meter.reachedBy(endOffset)
    const reached = sample && { offset: sample.offset, atMs: sample.atMs, retentionMs: sample.retentionMs }
    for (const point of [...this.#stored.safePoints, this.#emptyPoint, reached])
      if (point !== undefined && point.offset <= endOffset && point.atMs >= (latest?.atMs ?? 0)) latest = point
    return latest
  }
}

/** Whether to store a newer safe point. With a `delete.retention.ms` of 24 hours, that is every 3 hours. */
function isRenewalDue(stored: SafePoint | undefined, latest: SafePoint | undefined): boolean {
  if (stored === undefined || latest === undefined) return stored !== latest
  const intervalMs = Math.min(stored.retentionMs, latest.retentionMs) / SAFE_POINTS_PER_RETENTION
  return latest.atMs - stored.atMs >= Math.max(intervalMs, SAFE_POINT_INTERVAL_MS_MIN)
}

function divergence(offset: number): CopyFailure {
  const cause = 'as after an unclean election or a restore'
  return new CopyFailure('diverged', `the source no longer has the copied record at offset ${offset}, ${cause}`)
}
