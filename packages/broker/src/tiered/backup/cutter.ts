// Takes the cuts of one controller term. What an attempt has uploaded is kept for the next one.

import { nameOf } from '@streambus/backup/cut'
import { slicedResult } from '@streambus/base/scheduling'
import {
  type Cut,
  type CutPartition,
  cutKey,
  encodeCutInSteps,
  type ListedCut,
  packKey
} from '@streambus/tiered-storage'
import { recordCut } from '../../controller/remote-commands.ts'
import { RecordCodec } from '../../metadata/records.ts'
import { randomUuid } from '../../metadata/uuid.ts'
import { allSettled, type ControllerTerm } from './controller-term.ts'
import type { CutCatalog } from './cut-catalog.ts'
import { PackRecycler, type PackUse } from './pack-recycler.ts'
import type { PackedRange, PackRange } from './pack-writer.ts'
import { type LogState, PartitionBackup } from './partition-backup.ts'
import { PIN_MS } from './pin.ts'
import { type CutEnds, type PartitionSnapshot, type PartitionWithEnd, readEnds } from './read-ends.ts'
import { type SegmentRuns, segmentRunsOf } from './segment-runs.ts'

/** An attempt starts no round after this time, so that its pins outlast its reads. */
const PACKING_MS = PIN_MS / 2
/** Bounds a leader's memory, and is the number of its concurrent PUTs. */
const PACKS_PER_ROUND = 4
const RANGES_PER_ROUND = 10_000
const SLICE_MS = 5

/** The attempt has used its time for uploads. The next one continues at once, with new ends. */
export class UploadsBehindError extends Error {}

interface PendingCut extends ListedCut {
  readonly parts: readonly Uint8Array[]
  readonly beganMs: number
}

export class Cutter {
  readonly #term: ControllerTerm
  readonly #catalog: CutCatalog
  readonly #recycler: PackRecycler
  /** By topic id and partition index. Null until the previous cut is read. */
  #backups: Map<string, PartitionBackup[]> | null = null
  /** A failed PUT may still take effect, so the same object is written until one succeeds. */
  #pendingCut: PendingCut | null = null
  #segments: SegmentRuns | null = null
  /** The packs that are being uploaded. */
  readonly uploading = new Set<string>()
  readonly #lostPacks = new Set<string>()
  #uploadedBytes = 0
  #isTaking = false

  constructor(term: ControllerTerm, catalog: CutCatalog) {
    this.#term = term
    this.#catalog = catalog
    this.#recycler = new PackRecycler(term, catalog)
  }

  /** The remote segments that the cut in progress lists. */
  get segments(): SegmentRuns | null {
    return this.#segments
  }

  /** The stored packs that the next cut would need. */
  *packUses(): Generator<void, Map<string, PackUse>> {
    const uses = new Map<string, PackUse>()
    for (const { extents, startOffset } of [...(this.#backups?.values() ?? [])].flat()) {
      for (const { key, position, length, baseOffset } of extents) {
        const use = uses.get(key) ?? { liveBytes: 0, endPosition: 0, hasDeletedRecords: false }
        use.liveBytes += length
        use.endPosition = Math.max(use.endPosition, position + length)
        use.hasDeletedRecords ||= baseOffset < startOffset
        uses.set(key, use)
      }
      yield
    }
    return uses
  }

  /** Lets the next cut upload everything again, so that it needs no stored pack. False: an attempt is running. */
  reset(): boolean {
    if (this.#isTaking) return false
    this.#backups = new Map()
    this.#pendingCut = null
    return true
  }

  /** The next attempt uploads the ranges in this pack again. */
  markPackLost(key: string): void {
    this.#lostPacks.add(key)
  }

  /** One attempt. Resolves with the monotonic time of the cut, once it is stored and recorded. */
  take(): Promise<number> {
    this.#isTaking = true
    return this.#take().finally(() => {
      this.#isTaking = false
    })
  }

  async #take(): Promise<number> {
    const term = this.#term
    this.#backups ??= backupsOf(await this.#catalog.readNewest())
    this.#pendingCut ??= await this.#prepare().finally(() => {
      this.#segments = null
    })
    const { key, parts, atMs, beganMs } = this.#pendingCut
    await term.confirm()
    await term.store.put(key, parts)
    this.#catalog.stored(key)
    const rejection = await recordCut(term.controller, term.storeId, atMs)
    if (rejection !== null) throw new Error(`the cut was not recorded: ${rejection.errorMessage}`)
    term.probe.cutTaken(term.clock.monotonicMs() - beganMs, this.#uploadedBytes)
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
      backupOf: partition => this.#backupOf(partition),
      onMetadata: () => {
        this.#segments = segmentRunsOf(image.remote)
      }
    })
    await slicedResult(clock, this.#plan(ends.partitions), SLICE_MS)
    const byLeader = Map.groupBy(ends.partitions, ({ leaderId }) => leaderId)
    await allSettled(Array.from(byLeader.values(), led => this.#pack(led, attemptId, beganMs + PACKING_MS)))
    const cut = await slicedResult(clock, this.#cutOf(ends), SLICE_MS)
    const name = { sequence: this.#catalog.nextSequence, term: term.number, atMs: cut.atMs }
    const listed = { ...name, key: cutKey(name) }
    const parts = await slicedResult(clock, encodeCutInSteps(cut), SLICE_MS)
    await slicedResult(clock, this.#catalog.add(listed, cut), SLICE_MS)
    return { ...listed, parts, beganMs }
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
    const compacted = new Set([...topics].filter(topic => settingsOf(topic).isCompacted))
    const topicIds = new Set(Array.from(topics, ({ id }) => id))
    for (const id of this.#backups?.keys() ?? []) if (!topicIds.has(id)) this.#backups?.delete(id)
    const packs = { vanished: this.#lostPacks, sparse: this.#recycler.choose(yield* this.packUses()) }
    for (const partition of partitions) {
      this.#backupOf(partition).plan(logStateOf(partition, compacted.has(partition.topic)), packs)
      yield
    }
  }

  /** Lets one leader upload what is missing of its partitions, in rounds. */
  async #pack(led: readonly PartitionWithEnd[], attemptId: string, untilMs: number): Promise<void> {
    const { clock, isCurrent } = this.#term
    const problems = new Map<PartitionSnapshot, string>()
    for (;;) {
      const behind = led.filter(partition => this.#backupOf(partition).missing.length > 0 && !problems.has(partition))
      if (behind.length === 0) break
      if (clock.monotonicMs() >= untilMs || !isCurrent())
        throw new UploadsBehindError(
          `broker ${led[0]?.leaderId} is still uploading the records of ${behind.length} partitions`
        )
      await this.#packRound(behind, attemptId, problems)
    }
    for (const [partition, problem] of problems) throw new Error(`${nameOf(partition)} was not uploaded: ${problem}`)
  }

  async #packRound(behind: readonly PartitionSnapshot[], attemptId: string, problems: Map<PartitionSnapshot, string>) {
    const term = this.#term
    const { leaderId } = behind[0] as PartitionSnapshot
    // Long-lived extents are packed together, because merging an extent leaves dead bytes, which force a pack's
    // rewrite.
    const planned = behind
      .flatMap(partition => this.#rangesOf(partition))
      .sort((a, b) => Number(b.isLongLived) - Number(a.isLongLived))
      .slice(0, RANGES_PER_ROUND)
    const name = { sequence: this.#catalog.nextSequence, term: term.number }
    const keys = Array.from({ length: PACKS_PER_ROUND }, () =>
      packKey(name, Buffer.from(term.prng.bytes(8)).toString('hex'))
    )
    for (const key of keys) this.uploading.add(key)
    try {
      const ranges = planned.map(({ range }) => range)
      await term.call(leaderId, 'startPacking', { attemptId, storeId: term.storeId, keys }, ranges)
      for (const result of await this.#awaitRound(leaderId, keys[0] as string)) {
        const own = planned[result.range] as PlannedRange
        const problem = problems.get(own.partition) ?? this.#apply(own, result)
        if (problem !== null) problems.set(own.partition, problem)
      }
    } finally {
      for (const key of keys) this.uploading.delete(key)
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

  /** Returns the partition's problem, or null. */
  #apply(planned: PlannedRange, { extent, problem }: PackedRange): string | null {
    const { partition, nextOffset } = planned
    const backup = this.#backupOf(partition)
    if (problem?.isUnreadable === true) backup.unreadable(nextOffset)
    if (extent === null) return problem?.message ?? ''
    this.#catalog.packSizes.set(extent.key, extent.position + extent.length)
    this.#uploadedBytes += extent.length
    planned.nextOffset = extent.endOffset
    if (backup.add(nextOffset, extent)) return null
    this.#backups?.get(partition.topic.id)?.splice(partition.index, 1, new PartitionBackup())
    return 'its replicas are compacted differently, so it is uploaded again'
  }

  #rangesOf(partition: PartitionSnapshot): PlannedRange[] {
    const { topic, index, leaderEpoch } = partition
    const backup = this.#backupOf(partition)
    return backup.missing.map(missing => {
      const purgeLimit = backup.purgeLimitAt(missing.fromOffset)
      const range = { topicId: topic.id, index, leaderEpoch, ...missing, purgeLimit }
      return { partition, range, isLongLived: backup.isLongLived(missing), nextOffset: missing.fromOffset }
    })
  }

  *#cutOf({ atMs, brokerIds, records, partitions }: CutEnds): Generator<void, Cut> {
    const { image, storeId, settingsOf } = this.#term
    const topics = Array.from(
      Map.groupBy(partitions, ({ topic }) => topic),
      ([topic, own]) => ({
        name: topic.name,
        topicId: topic.id,
        segmentBytes: settingsOf(topic).log.segmentBytes,
        partitions: own.toSorted((a, b) => a.index - b.index).map(partition => this.#savedOf(partition))
      })
    )
    yield
    const metadata = yield* new RecordCodec().encodeInSteps(records)
    return { clusterId: image.clusterId, storeId, atMs, brokerIds, metadata, topics }
  }

  #savedOf(partition: PartitionWithEnd): CutPartition {
    const saved = this.#backupOf(partition).save()
    const segmentRuns = this.#segments?.get(partition.topic.id)?.get(partition.index)
    const { unmarkedProducerIds } = partition.end
    return { ...saved, ...(segmentRuns && { segmentRuns }), ...(unmarkedProducerIds && { unmarkedProducerIds }) }
  }
}

interface PlannedRange {
  readonly partition: PartitionSnapshot
  readonly range: PackRange
  readonly isLongLived: boolean
  /** Where the next extent of the range begins. */
  nextOffset: number
}

function backupsOf(cut: Cut | null): Map<string, PartitionBackup[]> {
  const topics = cut?.topics ?? []
  return new Map(topics.map(({ topicId, partitions }) => [topicId, partitions.map(each => new PartitionBackup(each))]))
}

/** Throws if the remote segments in the cut's metadata and the local log leave a gap, which the leader then fills. */
function logStateOf(partition: PartitionWithEnd, isCompacted: boolean): LogState {
  const { remote, leaderEpoch, uncleanEpoch } = partition
  const { clientStartOffset, ...end } = partition.end
  const isTiered = remote !== undefined && remote.segments.length > 0
  const startOffset = isTiered ? remote.endOffset : clientStartOffset
  if (startOffset < end.startOffset || startOffset > end.endOffset)
    throw new Error(`the remote log of ${nameOf(partition)} does not end inside its local log`)
  return { ...end, startOffset, leaderEpoch, uncleanEpoch, isCompacted }
}
