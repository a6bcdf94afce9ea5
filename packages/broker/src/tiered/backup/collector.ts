// Deletes expired cuts (restore points), then the unreferenced remote segments and packs (backup data objects). After
// choosing what to delete, this broker has the quorum confirm that it is still the active controller. An object that
// was unreferenced then stays unreferenced, so the deletion is harmless however late it reaches the object store.

import { assert, type Clock } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import {
  isPackKey,
  PACKS_PREFIX,
  type PartitionId,
  parseSegmentKey,
  SEGMENTS_PREFIX,
  type SegmentName,
  StoreError,
  segmentKey
} from '@streambus/tiered-storage'
import { recordCutExpiry } from '../../controller/remote-commands.ts'
import { type RemoteLog, type RemoteSegment, segmentIndexAt } from '../../metadata/remote-table.ts'
import type { ControllerTerm } from './controller-term.ts'
import type { CutCatalog } from './cut-catalog.ts'
import type { Cutter } from './cutter.ts'
import { Leases, longLivedCuts } from './kept-cuts.ts'
import { PackCheck } from './pack-check.ts'
import { isInRuns } from './segment-runs.ts'

/**
 * How long a new controller delays deletions, unless it stores a restore point first. The previous controller's PUT of
 * a restore point may still arrive in that time.
 */
export const GRACE_MS = 3 * 60_000
const KEYS_PER_DELETE = 1_000
const SLICE_MS = 5
/**
 * The delay until the next listing of the object store, per listed object. 100,000 objects take 100 list requests, and
 * are listed every 50 minutes.
 */
const LISTING_MS_PER_OBJECT = 30
/** Restore points younger than this are all kept. Older ones are thinned to one per period of this length. */
const CUT_THINNING_MS = 15 * 60_000

export class StoreGarbageCollector {
  readonly #term: ControllerTerm
  readonly #catalog: CutCatalog
  readonly #cutter: Cutter
  readonly #segments: UnlistedSegments
  readonly #packListings: ListingSchedule
  readonly #packCheck: PackCheck
  readonly #leases: Leases
  readonly #graceUntilMs: number

  constructor(term: ControllerTerm, catalog: CutCatalog, cutter: Cutter) {
    this.#term = term
    this.#catalog = catalog
    this.#cutter = cutter
    this.#segments = new UnlistedSegments(term)
    this.#packListings = new ListingSchedule(term.clock)
    this.#packCheck = new PackCheck(term, cutter)
    this.#leases = new Leases(term.clock)
    this.#graceUntilMs = term.clock.monotonicMs() + GRACE_MS
  }

  /** Runs one garbage collection pass. */
  async collect(): Promise<void> {
    const { clock, store } = this.#term
    const catalog = this.#catalog
    await this.#segments.refresh()
    if (this.#packListings.isDue) await this.#listPacks()
    // Decide this before listing the restore points, so that the listing includes a previous controller's late PUT.
    const mayDelete = catalog.hasOwnCut || clock.monotonicMs() >= this.#graceUntilMs
    // A restore may lease the newest restore point after the listing, so only earlier ones expire in this pass.
    const newestKey = catalog.cuts.at(-1)?.key ?? ''
    const { lateKeys, leaseKeys } = await catalog.refresh()
    const leases = this.#leases.update(leaseKeys)
    const corruptKeys = await catalog.readAll()
    if (!mayDelete) return
    const keptKeys = new Set([...leases.cutKeys, ...(await this.#longLivedKeys(corruptKeys))])
    const expiredCutKeys =
      (keptKeys.size === 0 ? await this.#expireAll() : null) ??
      this.#expiredKeys(corruptKeys).filter(key => key < newestKey && !keptKeys.has(key))
    const expiredKeys = [...lateKeys, ...expiredCutKeys, ...leases.expiredKeys]
    await this.#delete(new Map(expiredKeys.map(key => [key, 0])), key => catalog.remove([key]))
    const retainedCorruptKey = corruptKeys.find(key => !expiredKeys.includes(key))
    if (retainedCorruptKey !== undefined)
      throw new StoreError(
        'corrupt',
        `${retainedCorruptKey} in ${store.url} is corrupt. No data is deleted until that cut expires or you delete it`
      )
    assert(catalog.isFullyRead, 'data is deleted only after every restore point has been read')
    const segments = await slicedResult(clock, this.#garbageSegments(), SLICE_MS)
    await this.#delete(segments, key => this.#segments.sizes.delete(key))
    const packs = await slicedResult(clock, this.#garbagePacks(), SLICE_MS)
    await this.#delete(packs, key => catalog.packDeleted(key))
    await this.#packCheck.runIfDue()
  }

  /** Resolves with the keys of all restore points if backup is disabled and the newest has expired; else null. */
  async #expireAll(): Promise<string[] | null> {
    const { keys, cuts, newestAgeMs } = this.#catalog
    const settings = this.#term.settings()
    // `newestAgeMs` starts again with each controller, so frequent failovers would keep the backup forever.
    const ageMs = Math.max(newestAgeMs, this.#term.runningMsSince(cuts.at(-1)?.atMs ?? Number.POSITIVE_INFINITY))
    const isBackupExpired =
      settings['remote.backup.interval.ms'] === 0 && ageMs > settings['remote.backup.retention.ms']
    if (!isBackupExpired || !this.#cutter.reset()) return null
    const { controller, image, storeId } = this.#term
    const { lastCutMs, isCutExpired = false } = image.remote.store ?? {}
    if (lastCutMs === undefined || isCutExpired) return keys
    const rejection = await recordCutExpiry(controller, storeId, lastCutMs)
    if (rejection !== null) throw new Error(`the expiry of the last cut was not recorded: ${rejection.errorMessage}`)
    return keys
  }

  /** The daily and weekly restore points. A corrupt one is not kept, because it stops garbage collection. */
  async #longLivedKeys(corruptKeys: readonly string[]): Promise<string[]> {
    const daily = await this.#cutter.counts.get('remote.backup.daily.cuts')
    const weekly = await this.#cutter.counts.get('remote.backup.weekly.cuts')
    const cuts = this.#catalog.cuts.filter(({ key }) => !corruptKeys.includes(key))
    return longLivedCuts(cuts, { daily, weekly }).map(({ key }) => key)
  }

  #expiredKeys(corruptKeys: readonly string[]): string[] {
    const { cuts, newestAgeMs } = this.#catalog
    const settings = this.#term.settings()
    const retentionMs = settings['remote.backup.retention.ms']
    const intervalMs = settings['remote.backup.interval.ms']
    const newestReadable = cuts.findLast(({ key }) => !corruptKeys.includes(key))
    const expired = expiredCuts(cuts, { retentionMs, intervalMs, newestAgeMs })
    return expired.filter(cut => cut !== newestReadable).map(({ key }) => key)
  }

  /** Lists the backup data objects, to find orphans and required objects that are missing or truncated. */
  async #listPacks(): Promise<void> {
    const { clock, store, reporter } = this.#term
    const missingPacks = await slicedResult(clock, this.#cutter.packUses(), SLICE_MS)
    let count = 0
    for await (const { key, sizeBytes } of store.list(PACKS_PREFIX)) {
      count++
      if (sizeBytes >= (missingPacks.get(key)?.endPosition ?? 0)) missingPacks.delete(key)
      if (isPackKey(key)) this.#catalog.packSizes.set(key, sizeBytes)
    }
    this.#packListings.scheduleNext(count)
    for (const key of missingPacks.keys()) this.#cutter.markPackLost(key)
    const [firstKey] = missingPacks.keys()
    if (firstKey === undefined) return
    const effect = 'cuts that need them cannot be restored, and the next cut uploads their records again'
    const problem = `${missingPacks.size} packs, such as ${firstKey}, are missing or truncated in ${store.url}`
    reporter.collectFailed(new StoreError('not-found', `${problem}: ${effect}. Check the bucket's lifecycle rules`))
  }

  *#garbageSegments(): Generator<void, Map<string, number>> {
    const garbage = new Map<string, number>()
    for (const [key, sizeBytes] of this.#segments.sizes) {
      const segment = this.#segments.segmentIfUnreferenced(key)
      const pendingSegments = this.#cutter.segments
      const isNeeded =
        segment === null ||
        (!segment.isOrphan &&
          (this.#catalog.needsSegment(segment) || (pendingSegments && isInRuns(pendingSegments, segment))))
      if (!isNeeded) garbage.set(key, sizeBytes)
      yield
    }
    return garbage
  }

  /**
   * Finds unreferenced data objects. Checks uploads, then the next restore point, then the stored restore points,
   * because an object passes through them in that order.
   */
  *#garbagePacks(): Generator<void, Map<string, number>> {
    const garbage = new Map(this.#catalog.packSizes)
    for (const key of this.#cutter.uploadingKeys) garbage.delete(key)
    for (const key of (yield* this.#cutter.packUses()).keys()) garbage.delete(key)
    for (const key of garbage.keys()) {
      if (this.#catalog.needsPack(key)) garbage.delete(key)
      yield
    }
    return garbage
  }

  async #delete(sizes: ReadonlyMap<string, number>, onDeleted: (key: string) => void): Promise<void> {
    const { store, reporter, confirm } = this.#term
    const allKeys = [...sizes.keys()]
    for (let index = 0; index < allKeys.length; index += KEYS_PER_DELETE) {
      const keys = allKeys.slice(index, index + KEYS_PER_DELETE)
      await confirm()
      await store.delete(keys)
      for (const key of keys) onDeleted(key)
      const bytes = keys.reduce((sum, key) => sum + (sizes.get(key) ?? 0), 0)
      reporter.collected(keys.length, bytes)
    }
  }
}

type Segment = PartitionId & SegmentName

/** Finds segment objects missing from the metadata, by diffing the remote logs and sometimes listing the store. */
class UnlistedSegments {
  readonly #term: ControllerTerm
  readonly #listings: ListingSchedule
  /** The size of each segment object that the metadata lacks, by key. Includes uploads that may still be committed. */
  readonly sizes = new Map<string, number>()
  /** The remote logs as of the last refresh. Their segment objects are shared with the metadata image, not copied. */
  #logs: readonly (PartitionId & { readonly log: RemoteLog })[] = []

  constructor(term: ControllerTerm) {
    this.#term = term
    this.#listings = new ListingSchedule(term.clock)
  }

  /** Rejects with StoreError. */
  async refresh(): Promise<void> {
    const { clock, store } = this.#term
    await slicedResult(clock, this.#findDropped(), SLICE_MS)
    if (!this.#listings.isDue) return
    const foundSegments = new Set<RemoteSegment>()
    let count = 0
    for await (const { key, sizeBytes } of store.list(SEGMENTS_PREFIX)) {
      count++
      const segment = parseSegmentKey(key)
      if (segment === null) continue
      const committed = this.#committedSegmentFor(segment)
      if (committed?.nonce !== segment.nonce) this.sizes.set(key, sizeBytes)
      else if (sizeBytes >= committed.sizeBytes + committed.indexBytes) foundSegments.add(committed)
    }
    this.#listings.scheduleNext(count)
    await slicedResult(clock, this.#reportMissing(foundSegments), SLICE_MS)
  }

  /** Reports the segments that were committed before the listing, and that are missing or truncated in it. */
  *#reportMissing(foundSegments: ReadonlySet<RemoteSegment>): Generator<void, void> {
    for (const { log, ...partition } of this.#logs) {
      for (const segment of log.segments)
        if (segment.origin === undefined && !foundSegments.has(segment))
          this.#term.suspectSegment(segmentKey(partition, segment), 'not-found')
      yield
    }
  }

  /**
   * Returns the segment if the metadata can never reference its object again, and otherwise null. `isOrphan` means that
   * the metadata never referenced the object, because a competing upload was committed with the same `sequence` (the
   * remote log's change counter).
   */
  segmentIfUnreferenced(key: string): (Segment & { readonly isOrphan: boolean }) | null {
    const { image } = this.#term
    const segment = parseSegmentKey(key) as Segment
    const committedSegment = this.#committedSegmentFor(segment)
    if (committedSegment?.nonce === segment.nonce) {
      this.sizes.delete(key)
      return null
    }
    const sequence = image.remote.logOf(segment.topicId, segment.index)?.sequence ?? 0
    const topic = image.topicById(segment.topicId) ?? image.retained.byId(segment.topicId)
    const isUnreferenced = topic === undefined || segment.sequence < sequence
    return isUnreferenced ? { ...segment, isOrphan: committedSegment !== undefined } : null
  }

  /** The segment in the metadata that has the same base offset and `sequence` (the remote log's change counter). */
  #committedSegmentFor({ topicId, index, baseOffset, sequence }: Segment): RemoteSegment | undefined {
    const segments = this.#term.image.remote.logOf(topicId, index)?.segments ?? []
    const segment = segments[segmentIndexAt(segments, baseOffset)]
    return segment?.baseOffset === baseOffset && segment.sequence === sequence ? segment : undefined
  }

  *#findDropped(): Generator<void, void> {
    const { remote } = this.#term.image
    const previousLogs = this.#logs
    this.#logs = [...remote.all()]
    for (const { topicId, index, log } of previousLogs) {
      if (remote.logOf(topicId, index) === log) continue
      for (const { baseOffset, sequence, nonce, sizeBytes, indexBytes, origin } of log.segments) {
        const segment = { topicId, index, baseOffset, sequence, nonce }
        if (origin === undefined && this.#committedSegmentFor(segment) === undefined)
          this.sizes.set(segmentKey(segment, segment), sizeBytes + indexBytes)
      }
      yield
    }
  }
}

/** Spaces the listings of a prefix so that they cost about two requests a minute, however many objects it has. */
class ListingSchedule {
  readonly #clock: Clock
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#dueMs
  }

  scheduleNext(objectCount: number): void {
    this.#dueMs = this.#clock.monotonicMs() + objectCount * LISTING_MS_PER_OBJECT
  }
}

export interface CutRetention {
  readonly retentionMs: number
  readonly intervalMs: number
  readonly newestAgeMs: number
}

/**
 * Returns the restore points older than the retention time, and most of those older than 15 minutes. `cuts` is sorted
 * oldest first, and the newest is always kept. Age is the sum of the gaps up to the newest restore point, and each gap
 * is capped, so neither a wall-clock jump nor a long outage expires the whole history at once. With a restore point
 * every minute and a retention of 24 hours, an outage of three days adds only 30 minutes.
 */
export function expiredCuts<T extends { readonly atMs: number }>(cuts: readonly T[], retention: CutRetention): T[] {
  const { retentionMs, intervalMs, newestAgeMs } = retention
  const gapMsMax = Math.max(2 * intervalMs, Math.min(2 * CUT_THINNING_MS, retentionMs / 2))
  const periodOf = (cut: T | undefined): number => Math.floor((cut?.atMs ?? Number.NaN) / CUT_THINNING_MS)
  const expired: T[] = []
  let ageMs = newestAgeMs
  for (let index = cuts.length - 2; index >= 0; index--) {
    const cut = cuts[index] as T
    ageMs += Math.min(Math.max((cuts[index + 1] as T).atMs - cut.atMs, 0), gapMsMax)
    if (ageMs > retentionMs || (ageMs > CUT_THINNING_MS && periodOf(cut) === periodOf(cuts[index - 1])))
      expired.push(cut)
  }
  return expired.reverse()
}
