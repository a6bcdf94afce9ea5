// The active controller's catalog of the cuts (restore points) in the object store, and the objects they reference.

import { slicedResult } from '@streambus/base/scheduling'
import {
  type Cut,
  decodeCutInSteps,
  type ListedCut,
  listCutsAndLeases,
  type PartitionId,
  StoreError
} from '@streambus/tiered-storage'
import type { ControllerTerm } from './controller-term.ts'
import { isInPackedRuns, type PackedRuns, packedRunsOf } from './segment-runs.ts'

/** Downloads are retried, because a download can be corrupt while the stored object is intact. */
export const DOWNLOAD_ATTEMPTS_MAX = 3
const SLICE_MS = 5

interface Entry extends ListedCut {
  /** False until the PUT of the restore point has succeeded. */
  isStored: boolean
  /** The remote segments that the restore point references; null until it has been downloaded. */
  segments: PackedRuns | null
}

export class CutCatalog {
  /** The size of each backup data object known to be in the store, by key. */
  readonly packSizes = new Map<string, number>()
  readonly #term: ControllerTerm
  readonly #entries = new Map<string, Entry>()
  /**
   * For each data object, the numbers of the first and last restore point that use it. All those in between use it too.
   */
  readonly #packSpans = new Map<string, { first: number; last: number }>()
  #lastSequence = 0
  #firstOwnKey: string | null = null
  #newestSinceMs: number

  /** `storedCuts` are the restore points that were in the store when the term began. */
  constructor(term: ControllerTerm, storedCuts: readonly ListedCut[]) {
    this.#term = term
    this.#newestSinceMs = term.clock.monotonicMs()
    for (const cut of storedCuts) this.#addStored(cut)
  }

  get nextSequence(): number {
    return this.#lastSequence + 1
  }

  /** True once this term has stored a restore point. A late PUT by an earlier controller then cannot be the newest. */
  get hasOwnCut(): boolean {
    return this.#firstOwnKey !== null
  }

  /** A lower bound for the age of the newest restore point, from the monotonic clock. */
  get newestAgeMs(): number {
    return this.#term.clock.monotonicMs() - this.#newestSinceMs
  }

  /** The stored restore points, oldest first. */
  get cuts(): ListedCut[] {
    return [...this.#entries.values()].filter(({ isStored }) => isStored).sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  /** The keys of all restore points, including any whose PUT has failed but may have taken effect. */
  get keys(): string[] {
    return [...this.#entries.keys()]
  }

  /** Registers a restore point before its PUT, which protects its objects from garbage collection. */
  *add(listedCut: ListedCut, cut: Cut): Generator<void, void> {
    yield* this.#recordPacks(listedCut, cut)
    this.#entries.set(listedCut.key, { ...listedCut, isStored: false, segments: packedRunsOf(cut) })
    this.#lastSequence = Math.max(this.#lastSequence, listedCut.sequence)
  }

  markStored(key: string): void {
    const entry = this.#entries.get(key)
    if (entry !== undefined) entry.isStored = true
    this.#firstOwnKey ??= key
    this.#newestSinceMs = this.#term.clock.monotonicMs()
  }

  remove(keys: readonly string[]): void {
    for (const key of keys) this.#entries.delete(key)
  }

  /**
   * Lists the restore points and leases in the store. `lateKeys` are the restore points that an earlier controller
   * stored late, and that sort before this term's newest. They must be deleted, because garbage collection never
   * protected their objects. Rejects with StoreError.
   */
  async refresh(): Promise<{ readonly lateKeys: string[]; readonly leaseKeys: string[] }> {
    const previousCuts = this.cuts
    const { cuts: listedCuts, leaseKeys } = await listCutsAndLeases(this.#term.store)
    const keys = new Set(listedCuts.map(({ key }) => key))
    this.remove(previousCuts.map(({ key }) => key).filter(key => !keys.has(key)))
    const newestKey = this.hasOwnCut ? (this.cuts.at(-1)?.key ?? '') : ''
    const newCuts = listedCuts.filter(({ key }) => !this.#entries.has(key))
    for (const cut of newCuts) if (cut.key > newestKey) this.#addStored(cut)
    return { lateKeys: newCuts.map(({ key }) => key).filter(key => key < newestKey), leaseKeys }
  }

  /** Downloads the newest restore point. Null if missing or corrupt, forcing a full upload. Rejects with StoreError. */
  async readNewest(): Promise<Cut | null> {
    const newestEntry = this.#entries.get(this.cuts.at(-1)?.key ?? '')
    const cut = newestEntry === undefined ? null : await this.#read(newestEntry)
    return cut?.storeId === this.#term.storeId ? cut : null
  }

  /** Downloads the newest restore point that is not corrupt. Rejects with StoreError. */
  async readNewestIntact(): Promise<Cut | null> {
    for (const { key } of this.cuts.reverse()) {
      const entry = this.#entries.get(key)
      const cut = entry === undefined ? null : await this.#read(entry)
      if (cut !== null) return cut
    }
    return null
  }

  /** Downloads the unread restore points, and resolves with the keys of the corrupt ones. Rejects with StoreError. */
  async readAll(): Promise<string[]> {
    const corruptKeys: string[] = []
    for (const entry of this.#entries.values())
      if (entry.segments === null && (await this.#read(entry)) === null && this.#entries.has(entry.key))
        corruptKeys.push(entry.key)
    return corruptKeys
  }

  /** Whether the objects of every restore point are known, as after `readAll` has found no corrupt one. */
  get isFullyRead(): boolean {
    return [...this.#entries.values()].every(({ segments }) => segments !== null)
  }

  /** Whether a restore point references this data object. Like `needsSegment`, it is valid only if `isFullyRead`. */
  needsPack(key: string): boolean {
    const span = this.#packSpans.get(key)
    if (span === undefined) return false
    for (const { sequence } of this.#entries.values()) if (span.first <= sequence && sequence <= span.last) return true
    return false
  }

  needsSegment(segment: PartitionId & { readonly sequence: number }): boolean {
    for (const { segments } of this.#entries.values())
      if (segments === null || isInPackedRuns(segments, segment)) return true
    return false
  }

  packDeleted(key: string): void {
    this.packSizes.delete(key)
    this.#packSpans.delete(key)
  }

  #addStored(cut: ListedCut): void {
    this.#entries.set(cut.key, { ...cut, isStored: true, segments: null })
    this.#lastSequence = Math.max(this.#lastSequence, cut.sequence)
  }

  /** Downloads a restore point and records which objects it references. Null if it is corrupt or was deleted. */
  async #read(entry: Entry): Promise<Cut | null> {
    const { store, clock } = this.#term
    for (let count = 0; count < DOWNLOAD_ATTEMPTS_MAX; count++) {
      try {
        const cut = await slicedResult(clock, decodeCutInSteps(await store.get(entry.key)), SLICE_MS)
        if (Math.floor(cut.atMs) !== entry.atMs) throw new StoreError('corrupt', `${entry.key} contains another cut`)
        await slicedResult(clock, this.#recordPacks(entry, cut), SLICE_MS)
        entry.segments = packedRunsOf(cut)
        return cut
      } catch (error) {
        if (!(error instanceof StoreError) || (error.kind !== 'corrupt' && error.kind !== 'not-found')) throw error
        if (error.kind === 'corrupt') continue
        this.remove([entry.key])
        break
      }
    }
    return null
  }

  *#recordPacks({ sequence }: ListedCut, { topics }: Cut): Generator<void, void> {
    for (const { extents } of topics.flatMap(({ partitions }) => partitions)) {
      for (const { key } of extents) {
        const span = this.#packSpans.get(key) ?? { first: sequence, last: sequence }
        span.first = Math.min(span.first, sequence)
        span.last = Math.max(span.last, sequence)
        this.#packSpans.set(key, span)
      }
      yield
    }
  }
}
