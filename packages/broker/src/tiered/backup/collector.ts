// Deletes expired cuts, and then the segments and packs that nothing needs any more.
//
// Each deletion is decided first and confirmed by the quorum afterwards. What was garbage while this broker was the
// active controller stays garbage, so the deletion is harmless however late it arrives.

import type { Clock } from '@streambus/base'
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
import { isInRuns } from './segment-runs.ts'

/** How long a term without a cut of its own waits for the last PUT of a cut by its predecessor. */
export const GRACE_MS = 3 * 60_000
const KEYS_PER_DELETE = 1_000
const SLICE_MS = 5
/** The delay until the next listing, per listed object. One list request returns 1,000 keys. */
const LISTING_MS_PER_OBJECT = 30
/** All cuts of this last period are kept, and the first cut of each earlier one. */
const CUT_THINNING_MS = 15 * 60_000

export class Collector {
  readonly #term: ControllerTerm
  readonly #catalog: CutCatalog
  readonly #cutter: Cutter
  readonly #segments: UnlistedSegments
  readonly #packListings: ListingSchedule
  readonly #graceUntilMs: number

  constructor(term: ControllerTerm, catalog: CutCatalog, cutter: Cutter) {
    this.#term = term
    this.#catalog = catalog
    this.#cutter = cutter
    this.#segments = new UnlistedSegments(term)
    this.#packListings = new ListingSchedule(term.clock)
    this.#graceUntilMs = term.clock.monotonicMs() + GRACE_MS
  }

  /** Runs one garbage collection pass. */
  async collect(): Promise<void> {
    const { clock, store } = this.#term
    const catalog = this.#catalog
    await this.#segments.refresh()
    if (this.#packListings.isDue) await this.#listPacks()
    // Decide this before listing the cuts, so that the listing includes a previous controller's late PUT.
    const mayDelete = catalog.hasOwnCut || clock.monotonicMs() >= this.#graceUntilMs
    const late = await catalog.refresh()
    const corrupt = await catalog.readAll()
    if (!mayDelete) return
    const expired = [...late, ...((await this.#expireAll()) ?? this.#expiredKeys(corrupt))]
    await this.#delete(new Map(expired.map(key => [key, 0])), key => catalog.remove([key]))
    const unknown = corrupt.find(key => !expired.includes(key))
    if (unknown !== undefined)
      throw new StoreError(
        'corrupt',
        `${unknown} in ${store.url} is corrupt. No data is deleted until that cut expires or you delete it`
      )
    const segments = await slicedResult(clock, this.#garbageSegments(), SLICE_MS)
    await this.#delete(segments, key => this.#segments.sizes.delete(key))
    const packs = await slicedResult(clock, this.#garbagePacks(), SLICE_MS)
    await this.#delete(packs, key => catalog.packDeleted(key))
  }

  /** Resolves with the keys of all cuts if the backup is off and the newest has expired, and otherwise with null. */
  async #expireAll(): Promise<string[] | null> {
    const { keys, newestAgeMs } = this.#catalog
    const settings = this.#term.settings()
    const isOver = settings['remote.backup.interval.ms'] === 0 && newestAgeMs > settings['remote.backup.retention.ms']
    if (!isOver || !this.#cutter.reset()) return null
    const { controller, image, storeId } = this.#term
    const { lastCutMs, isCutExpired = false } = image.remote.store ?? {}
    if (lastCutMs === undefined || isCutExpired) return keys
    const rejection = await recordCutExpiry(controller, storeId, lastCutMs)
    if (rejection !== null) throw new Error(`the expiry of the last cut was not recorded: ${rejection.errorMessage}`)
    return keys
  }

  #expiredKeys(corrupt: readonly string[]): string[] {
    const { cuts, newestAgeMs } = this.#catalog
    const settings = this.#term.settings()
    const retentionMs = settings['remote.backup.retention.ms']
    const intervalMs = settings['remote.backup.interval.ms']
    const newestReadable = cuts.findLast(({ key }) => !corrupt.includes(key))
    const expired = expiredCuts(cuts, { retentionMs, intervalMs, newestAgeMs })
    return expired.filter(cut => cut !== newestReadable).map(({ key }) => key)
  }

  /** Finds orphans, and the packs that the next cut needs and the store has lost or truncated. */
  async #listPacks(): Promise<void> {
    const { clock, store, probe } = this.#term
    const unseen = await slicedResult(clock, this.#cutter.packUses(), SLICE_MS)
    let count = 0
    for await (const { key, sizeBytes } of store.list(PACKS_PREFIX)) {
      count++
      if (sizeBytes >= (unseen.get(key)?.endPosition ?? 0)) unseen.delete(key)
      if (isPackKey(key)) this.#catalog.packSizes.set(key, sizeBytes)
    }
    this.#packListings.listed(count)
    for (const key of unseen.keys()) this.#cutter.markPackLost(key)
    const [first] = unseen.keys()
    if (first === undefined) return
    const effect = 'cuts that need them cannot be restored, and the next cut uploads their records again'
    const what = `${unseen.size} packs, such as ${first}, are missing or truncated in ${store.url}`
    probe.collectFailed(new StoreError('not-found', `${what}: ${effect}. Check the bucket's lifecycle rules`))
  }

  *#garbageSegments(): Generator<void, Map<string, number>> {
    const garbage = new Map<string, number>()
    for (const [key, sizeBytes] of this.#segments.sizes) {
      const segment = this.#segments.unreferenced(key)
      const inProgress = this.#cutter.segments
      const isNeeded =
        segment === null ||
        (!segment.isOrphan && (this.#catalog.needsSegment(segment) || (inProgress && isInRuns(inProgress, segment))))
      if (!isNeeded) garbage.set(key, sizeBytes)
      yield
    }
    return garbage
  }

  /** A pack moves from an upload to the next cut's extents to a cut, and is looked for in this order. */
  *#garbagePacks(): Generator<void, Map<string, number>> {
    const garbage = new Map(this.#catalog.packSizes)
    for (const key of this.#cutter.uploading) garbage.delete(key)
    for (const key of (yield* this.#cutter.packUses()).keys()) garbage.delete(key)
    for (const key of garbage.keys()) {
      if (this.#catalog.needsPack(key)) garbage.delete(key)
      yield
    }
    return garbage
  }

  async #delete(sizes: ReadonlyMap<string, number>, onDeleted: (key: string) => void): Promise<void> {
    const { store, probe, confirm } = this.#term
    const all = [...sizes.keys()]
    for (let at = 0; at < all.length; at += KEYS_PER_DELETE) {
      const keys = all.slice(at, at + KEYS_PER_DELETE)
      await confirm()
      await store.delete(keys)
      for (const key of keys) onDeleted(key)
      const bytes = keys.reduce((sum, key) => sum + (sizes.get(key) ?? 0), 0)
      probe.collected(keys.length, bytes)
    }
  }
}

type Segment = PartitionId & SegmentName

/** Finds segment objects that the metadata does not list, from changes of the remote logs and from rare listings. */
class UnlistedSegments {
  readonly #term: ControllerTerm
  readonly #listings: ListingSchedule
  /** The size of each unlisted object, by key. Includes uploads that may still be committed. */
  readonly sizes = new Map<string, number>()
  /** The remote logs at the last refresh. They share their segments with the image. */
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
    let count = 0
    for await (const { key, sizeBytes } of store.list(SEGMENTS_PREFIX)) {
      count++
      const segment = parseSegmentKey(key)
      if (segment !== null && this.#listedFor(segment)?.nonce !== segment.nonce) this.sizes.set(key, sizeBytes)
    }
    this.#listings.listed(count)
  }

  /**
   * Null unless the metadata can never list this object again. `isOrphan`: it never did, because another upload was
   * committed with its sequence.
   */
  unreferenced(key: string): (Segment & { readonly isOrphan: boolean }) | null {
    const { image } = this.#term
    const segment = parseSegmentKey(key) as Segment
    const listed = this.#listedFor(segment)
    if (listed?.nonce === segment.nonce) {
      this.sizes.delete(key)
      return null
    }
    const sequence = image.remote.logOf(segment.topicId, segment.index)?.sequence ?? 0
    const isDead = image.topicById(segment.topicId) === undefined || segment.sequence < sequence
    return isDead ? { ...segment, isOrphan: listed !== undefined } : null
  }

  /** The listed segment that has the same base offset and sequence. */
  #listedFor({ topicId, index, baseOffset, sequence }: Segment): RemoteSegment | undefined {
    const segments = this.#term.image.remote.logOf(topicId, index)?.segments ?? []
    const found = segments[segmentIndexAt(segments, baseOffset)]
    return found?.baseOffset === baseOffset && found.sequence === sequence ? found : undefined
  }

  *#findDropped(): Generator<void, void> {
    const { remote } = this.#term.image
    const earlier = this.#logs
    this.#logs = [...remote.all()]
    for (const { topicId, index, log } of earlier) {
      if (remote.logOf(topicId, index) === log) continue
      for (const { baseOffset, sequence, nonce, sizeBytes, indexBytes, origin } of log.segments) {
        const segment = { topicId, index, baseOffset, sequence, nonce }
        if (origin === undefined && this.#listedFor(segment) === undefined)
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

  listed(objectCount: number): void {
    this.#dueMs = this.#clock.monotonicMs() + objectCount * LISTING_MS_PER_OBJECT
  }
}

export interface CutRetention {
  readonly retentionMs: number
  readonly intervalMs: number
  readonly newestAgeMs: number
}

/**
 * Returns the cuts older than the retention time, and most of those older than 15 minutes. `cuts` is ordered oldest
 * first. The newest is always kept. A cut's age is the sum of the gaps up to the newest, and a long gap counts only in
 * part, so neither a jump of the wall clock nor a long outage expires the history at once.
 */
export function expiredCuts<T extends { readonly atMs: number }>(cuts: readonly T[], retention: CutRetention): T[] {
  const { retentionMs, intervalMs, newestAgeMs } = retention
  const gapMsMax = Math.max(2 * intervalMs, Math.min(2 * CUT_THINNING_MS, retentionMs / 2))
  const periodOf = (cut: T | undefined): number => Math.floor((cut?.atMs ?? Number.NaN) / CUT_THINNING_MS)
  const expired: T[] = []
  let ageMs = newestAgeMs
  for (let at = cuts.length - 2; at >= 0; at--) {
    const cut = cuts[at] as T
    ageMs += Math.min(Math.max((cuts[at + 1] as T).atMs - cut.atMs, 0), gapMsMax)
    if (ageMs > retentionMs || (ageMs > CUT_THINNING_MS && periodOf(cut) === periodOf(cuts[at - 1]))) expired.push(cut)
  }
  return expired.reverse()
}
