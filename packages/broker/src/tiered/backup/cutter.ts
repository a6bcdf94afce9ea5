// Takes the cuts (restore points) of one controller term. The next attempt reuses the uploads of a failed attempt.

import { nameOf } from '@streambus/backup/cut'
import { assert } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import {
  type Cut,
  type CutPartition,
  type CutTopic,
  cutKey,
  type Extent,
  encodeCutInSteps,
  type ListedCut,
  packKey
} from '@streambus/tiered-storage'
import { recordCut } from '../../controller/remote-commands.ts'
import { RecordCodec } from '../../metadata/records.ts'
import { randomUuid } from '../../metadata/uuid.ts'
import { HOLD_MS } from './backup-hold.ts'
import { allSettled, type ControllerTerm } from './controller-term.ts'
import type { CutCatalog } from './cut-catalog.ts'
import { CutCounts } from './cut-counts.ts'
import { PackRecycler, type PackUsage } from './pack-recycler.ts'
import type { PackedRange, PackRange } from './pack-writer.ts'
import { type LogState, PartitionBackup } from './partition-backup.ts'
import {
  type CutEnds,
  type ExcludedPartition,
  type PartitionSnapshot,
  type PartitionWithEnd,
  readEnds
} from './read-ends.ts'
import { type SegmentRuns, segmentRunsOf } from './segment-runs.ts'

/** An attempt starts no upload round after this time, so its reads end while the logs are protected from cleanup. */
const UPLOAD_DEADLINE_MS = HOLD_MS / 2
/** The number of objects that a leader uploads concurrently, which bounds its memory. */
const PACKS_PER_ROUND = 4
const RANGES_PER_ROUND = 10_000
const SLICE_MS = 5

/** The attempt reached its upload deadline. The next attempt starts at once, with new end offsets. */
export class UploadsBehindError extends Error {}

interface PendingCut extends ListedCut {
  readonly parts: readonly Uint8Array[]
  readonly beganMs: number
}

export class Cutter {
  readonly counts: CutCounts
  readonly #term: ControllerTerm
  readonly #catalog: CutCatalog
  readonly #recycler: PackRecycler
  /** The backup state by topic id and partition index. Null until the previous restore point is read. */
  #backups: Map<string, PartitionBackup[]> | null = null
  /** The restore point being stored. A failed PUT may still take effect, so retries write the same object. */
  #pendingCut: PendingCut | null = null
  /** The end offsets in the previous restore point, by topic id and partition index. */
  #lastEnds: ReadonlyMap<string, readonly number[]> = new Map()
  #segments: SegmentRuns | null = null
  /** The keys of the data objects that are being uploaded. */
  readonly uploadingKeys = new Set<string>()
  readonly #lostPacks = new Set<string>()
  #uploadedBytes = 0
  #isAttemptRunning = false

  constructor(term: ControllerTerm, catalog: CutCatalog) {
    this.#term = term
    this.#catalog = catalog
    this.counts = new CutCounts(term, catalog)
    this.#recycler = new PackRecycler(term, catalog)
  }

  /** The remote segments that the restore point in progress references. */
  get segments(): SegmentRuns | null {
    return this.#segments
  }

  /** Computes how much of each stored data object the next restore point would reference. */
  *packUses(): Generator<void, Map<string, PackUsage>> {
    const uses = new Map<string, PackUsage>()
    for (const { extents, startOffset } of [...(this.#backups?.values() ?? [])].flat()) {
      for (const { key, position, length, baseOffset } of extents) {
        const usage = uses.get(key) ?? { liveBytes: 0, endPosition: 0, hasDeletedRecords: false }
        usage.liveBytes += length
        usage.endPosition = Math.max(usage.endPosition, position + length)
        usage.hasDeletedRecords ||= baseOffset < startOffset
        uses.set(key, usage)
      }
      yield
    }
    return uses
  }

  /** The byte ranges of one data object that the next restore point would reference. */
  *extentsIn(key: string): Generator<void, Extent[]> {
    const found: Extent[] = []
    for (const { extents } of [...(this.#backups?.values() ?? [])].flat()) {
      found.push(...extents.filter(extent => extent.key === key))
      yield
    }
    return found
  }

  /** Makes the next restore point a full upload. Returns false, and does nothing, while an attempt is running. */
  reset(): boolean {
    if (this.#isAttemptRunning) return false
    this.#backups = new Map()
    this.#pendingCut = null
    return true
  }

  /** Marks a data object as lost, so that the next attempt uploads its offset ranges again. */
  markPackLost(key: string): void {
    this.#lostPacks.add(key)
  }

  /**
   * Tries once to take a restore point. Resolves with its monotonic start time once it is in the object store and
   * recorded in the metadata.
   */
  take(): Promise<number> {
    assert(!this.#isAttemptRunning, 'a controller takes one restore point at a time')
    this.#isAttemptRunning = true
    return this.#runAttempt().finally(() => {
      this.#isAttemptRunning = false
    })
  }

  async #runAttempt(): Promise<number> {
    const term = this.#term
    if (this.#backups === null) {
      const { topics = [] } = (await this.#catalog.readNewest()) ?? {}
      this.#backups = backupsOf(topics)
      this.#lastEnds = endsOf(topics)
    }
    this.#pendingCut ??= await this.#prepare().finally(() => {
      this.#segments = null
    })
    const { key, parts, atMs, beganMs } = this.#pendingCut
    await term.confirm()
    await term.store.put(key, parts)
    this.#catalog.markStored(key)
    const rejection = await recordCut(term.controller, term.storeId, atMs)
    if (rejection !== null) throw new Error(`the cut was not recorded: ${rejection.errorMessage}`)
    term.reporter.cutTaken(term.clock.monotonicMs() - beganMs, this.#uploadedBytes)
    this.#pendingCut = null
    this.#uploadedBytes = 0
    return beganMs
  }

  async #prepare(): Promise<PendingCut> {
    const term = this.#term
    const { clock, image } = term
    const beganMs = clock.monotonicMs()
    const attemptId = randomUuid(term.prng)
    const ends = await readEnds({
      term,
      attemptId,
      cutCounts: await this.counts.toSave(),
      backupOf: partition => this.#backupOf(partition),
      onMetadata: () => {
        this.#segments = segmentRunsOf(image.remote)
      }
    })
    await slicedResult(clock, this.#plan(ends.partitions), SLICE_MS)
    const byLeader = Map.groupBy(ends.partitions, ({ leaderId }) => leaderId)
    await allSettled(
      Array.from(byLeader.values(), leaderPartitions =>
        this.#uploadFromLeader(leaderPartitions, attemptId, beganMs + UPLOAD_DEADLINE_MS)
      )
    )
    const cut = await slicedResult(clock, this.#cutOf(ends), SLICE_MS)
    this.#lastEnds = endsOf(cut.topics)
    const name = { sequence: this.#catalog.nextSequence, term: term.number, atMs: cut.atMs }
    const listedCut = { ...name, key: cutKey(name) }
    const parts = await slicedResult(clock, encodeCutInSteps(cut), SLICE_MS)
    await slicedResult(clock, this.#catalog.add(listedCut, cut), SLICE_MS)
    return { ...listedCut, parts, beganMs }
  }

  #backupOf({ topic, index }: PartitionSnapshot): PartitionBackup {
    const backups = this.#backups?.get(topic.id) ?? []
    this.#backups?.set(topic.id, backups)
    backups[index] ??= new PartitionBackup()
    return backups[index]
  }

  *#plan(partitions: readonly PartitionWithEnd[]): Generator<void, void> {
    const { settingsOf } = this.#term
    const topics = new Set(partitions.map(({ topic }) => topic))
    const compactedTopics = new Set([...topics].filter(topic => settingsOf(topic).isCompacted))
    const topicIds = new Set(Array.from(topics, ({ id }) => id))
    for (const id of this.#backups?.keys() ?? []) if (!topicIds.has(id)) this.#backups?.delete(id)
    const packs = { lostKeys: this.#lostPacks, rewriteBudgets: this.#recycler.choose(yield* this.packUses()) }
    for (const partition of partitions) {
      this.#backupOf(partition).plan(logStateOf(partition, compactedTopics.has(partition.topic)), packs)
      yield
    }
  }

  /** Makes one leader upload the missing offset ranges of its partitions, in rounds. */
  async #uploadFromLeader(partitions: readonly PartitionWithEnd[], attemptId: string, untilMs: number): Promise<void> {
    const { clock, isCurrent } = this.#term
    const problems = new Map<PartitionSnapshot, string>()
    for (;;) {
      const pendingPartitions = partitions.filter(
        partition => this.#backupOf(partition).missingRanges.length > 0 && !problems.has(partition)
      )
      if (pendingPartitions.length === 0) break
      if (clock.monotonicMs() >= untilMs || !isCurrent())
        throw new UploadsBehindError(
          `broker ${partitions[0]?.leaderId} is still uploading the records of ${pendingPartitions.length} partitions`
        )
      await this.#runUploadRound(pendingPartitions, attemptId, problems)
    }
    for (const [partition, problem] of problems) throw new Error(`${nameOf(partition)} was not uploaded: ${problem}`)
  }

  async #runUploadRound(
    partitions: readonly PartitionSnapshot[],
    attemptId: string,
    problems: Map<PartitionSnapshot, string>
  ) {
    const term = this.#term
    const { leaderId } = partitions[0] as PartitionSnapshot
    // Put long-lived extents (uploaded byte ranges) in the same objects. Merging a short-lived extent leaves
    // unreferenced bytes behind, which force a rewrite of the whole object.
    const plannedRanges = partitions
      .flatMap(partition => this.#rangesOf(partition))
      .sort((a, b) => Number(b.isLongLived) - Number(a.isLongLived))
      .slice(0, RANGES_PER_ROUND)
    const name = { sequence: this.#catalog.nextSequence, term: term.number }
    const keys = Array.from({ length: PACKS_PER_ROUND }, () =>
      packKey(name, Buffer.from(term.prng.bytes(8)).toString('hex'))
    )
    for (const key of keys) this.uploadingKeys.add(key)
    try {
      const ranges = plannedRanges.map(({ range }) => range)
      await term.call(leaderId, 'startPacking', { attemptId, storeId: term.storeId, keys }, ranges)
      for (const result of await this.#awaitRound(leaderId, keys[0] as string)) {
        const plannedRange = plannedRanges[result.range] as PlannedRange
        const problem = problems.get(plannedRange.partition) ?? this.#apply(plannedRange, result)
        if (problem !== null) problems.set(plannedRange.partition, problem)
      }
    } finally {
      for (const key of keys) this.uploadingKeys.delete(key)
    }
  }

  async #awaitRound(leader: number, id: string) {
    const { call, isCurrent } = this.#term
    while (isCurrent()) {
      const results = await call(leader, 'awaitPacking', id)
      if (results !== null) return results
    }
    throw new Error('this broker is no longer the active controller')
  }

  /** Records one upload result. Returns an error message for the partition, or null. */
  #apply(plannedRange: PlannedRange, { extent, problem }: PackedRange): string | null {
    const { partition, nextOffset } = plannedRange
    const backup = this.#backupOf(partition)
    if (problem?.isUnreadable === true) backup.onReadFailed(nextOffset)
    if (extent === null) return problem?.message ?? ''
    this.#catalog.packSizes.set(extent.key, extent.position + extent.length)
    this.#uploadedBytes += extent.length
    plannedRange.nextOffset = extent.endOffset
    if (backup.add(nextOffset, extent)) return null
    this.#backups?.get(partition.topic.id)?.splice(partition.index, 1, new PartitionBackup())
    return 'its replicas are compacted differently, so it is uploaded again'
  }

  #rangesOf(partition: PartitionSnapshot): PlannedRange[] {
    const { topic, index, leaderEpoch } = partition
    const backup = this.#backupOf(partition)
    return backup.missingRanges.map(missingRange => {
      const purgeLimit = backup.purgeLimitAt(missingRange.fromOffset)
      const range = { topicId: topic.id, index, leaderEpoch, ...missingRange, purgeLimit }
      return { partition, range, isLongLived: backup.isLongLived(missingRange), nextOffset: missingRange.fromOffset }
    })
  }

  *#cutOf({ atMs, brokerIds, records, partitions, excluded }: CutEnds): Generator<void, Cut> {
    const { image, storeId } = this.#term
    const topics = [
      ...this.#topicsOf(partitions, each => this.#cutPartitionOf(each)),
      ...this.#topicsOf(excluded, each => this.#emptyPartitionOf(each)).map(topic => ({ ...topic, isExcluded: true }))
    ]
    yield
    const metadata = yield* new RecordCodec().encodeInSteps(records)
    return { clusterId: image.clusterId, storeId, atMs, brokerIds, metadata, topics }
  }

  #topicsOf<T extends PartitionSnapshot>(
    partitions: readonly T[],
    entryOf: (partition: T) => CutPartition
  ): CutTopic[] {
    return Array.from(
      Map.groupBy(partitions, ({ topic }) => topic),
      ([topic, topicPartitions]) => ({
        name: topic.name,
        topicId: topic.id,
        segmentBytes: this.#term.settingsOf(topic).log.segmentBytes,
        partitions: topicPartitions.toSorted((a, b) => a.index - b.index).map(entryOf)
      })
    )
  }

  /** The restored log starts at the end offset, so that no group's committed offset refers to a new record. */
  #emptyPartitionOf({ topicId, index, leaderEpoch, end }: ExcludedPartition): CutPartition {
    const endOffset = end?.endOffset ?? this.#lastEnds.get(topicId)?.[index] ?? 0
    return { startOffset: endOffset, endOffset, leaderEpoch, extents: [] }
  }

  #cutPartitionOf(partition: PartitionWithEnd): CutPartition {
    const cutPartition = this.#backupOf(partition).save()
    assert(cutPartition.endOffset === partition.end.endOffset, 'a restore point has the end offsets read for it')
    const segmentRuns = this.#segments?.get(partition.topic.id)?.get(partition.index)
    const { unmarkedProducerIds } = partition.end
    return { ...cutPartition, ...(segmentRuns && { segmentRuns }), ...(unmarkedProducerIds && { unmarkedProducerIds }) }
  }
}

interface PlannedRange {
  readonly partition: PartitionSnapshot
  readonly range: PackRange
  readonly isLongLived: boolean
  /** The offset at which the next upload of this range begins. */
  nextOffset: number
}

function endsOf(topics: readonly CutTopic[]): Map<string, number[]> {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, partitions.map(({ endOffset }) => endOffset)]))
}

/** An excluded topic has no backup state, so it is uploaded in full once it is included again. */
function backupsOf(allTopics: readonly CutTopic[]): Map<string, PartitionBackup[]> {
  const topics = allTopics.filter(({ isExcluded }) => isExcluded !== true)
  return new Map(topics.map(({ topicId, partitions }) => [topicId, partitions.map(each => new PartitionBackup(each))]))
}

/** Throws if there is a gap between the remote segments and the local log. The leader fills such a gap later. */
function logStateOf(partition: PartitionWithEnd, isCompacted: boolean): LogState {
  const { remote, leaderEpoch, uncleanEpoch } = partition
  const { clientStartOffset, ...end } = partition.end
  const isTiered = remote !== undefined && remote.segments.length > 0
  const startOffset = isTiered ? remote.endOffset : clientStartOffset
  if (startOffset < end.startOffset || startOffset > end.endOffset)
    throw new Error(`the remote log of ${nameOf(partition)} does not end inside its local log`)
  return { ...end, startOffset, leaderEpoch, uncleanEpoch, isCompacted }
}
