// The active controller's knowledge of the cuts in the store, and of the objects that each of them needs.

import { slicedResult } from '@streambus/base/scheduling'
import {
  type Cut,
  decodeCutInSteps,
  type ListedCut,
  listCuts,
  type PartitionId,
  StoreError
} from '@streambus/tiered-storage'
import type { ControllerTerm } from './controller-term.ts'
import { isInPackedRuns, type PackedRuns, packedRunsOf } from './segment-runs.ts'

/** A download can be corrupt while the object is not. */
const READS_MAX = 3
const SLICE_MS = 5

interface Entry extends ListedCut {
  /** False while its PUT has not succeeded. */
  isStored: boolean
  /** Null: the cut has not been read. */
  segments: PackedRuns | null
}

export class CutCatalog {
  /** The packs that are known to be in the store. */
  readonly packSizes = new Map<string, number>()
  readonly #term: ControllerTerm
  readonly #entries = new Map<string, Entry>()
  /** The sequences of the first and last cut that need a pack. A pack that one cut drops is in no later one. */
  readonly #packSpans = new Map<string, { first: number; last: number }>()
  #lastSequence = 0
  #firstOwnKey: string | null = null
  #newestSinceMs: number

  /** `listed`: the cuts in the store when the term began. */
  constructor(term: ControllerTerm, listed: readonly ListedCut[]) {
    this.#term = term
    this.#newestSinceMs = term.clock.monotonicMs()
    for (const cut of listed) this.#addStored(cut)
  }

  get nextSequence(): number {
    return this.#lastSequence + 1
  }

  /** This term has stored a cut, so a cut that an earlier controller writes late cannot be the newest. */
  get hasOwnCut(): boolean {
    return this.#firstOwnKey !== null
  }

  /** A lower bound for the age of the newest cut, from the monotonic clock. */
  get newestAgeMs(): number {
    return this.#term.clock.monotonicMs() - this.#newestSinceMs
  }

  /** The stored cuts, oldest first. */
  get cuts(): ListedCut[] {
    return [...this.#entries.values()].filter(({ isStored }) => isStored).sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  /** The keys of all cuts, including one whose PUT has failed but may have taken effect. */
  get keys(): string[] {
    return [...this.#entries.keys()]
  }

  /** Called before the PUT of a cut, which protects its objects from then on. */
  *add(listed: ListedCut, cut: Cut): Generator<void, void> {
    yield* this.#recordPacks(listed, cut)
    this.#entries.set(listed.key, { ...listed, isStored: false, segments: packedRunsOf(cut) })
    this.#lastSequence = Math.max(this.#lastSequence, listed.sequence)
  }

  stored(key: string): void {
    const entry = this.#entries.get(key)
    if (entry !== undefined) entry.isStored = true
    this.#firstOwnKey ??= key
    this.#newestSinceMs = this.#term.clock.monotonicMs()
  }

  remove(keys: readonly string[]): void {
    for (const key of keys) this.#entries.delete(key)
  }

  /**
   * Lists the cuts. Resolves with the keys of those that a late PUT has added behind this term's own: nothing has
   * protected their objects. Rejects with StoreError.
   */
  async refresh(): Promise<string[]> {
    const before = this.cuts
    const listed = await listCuts(this.#term.store)
    const keys = new Set(listed.map(({ key }) => key))
    this.remove(before.map(({ key }) => key).filter(key => !keys.has(key)))
    const newestKey = this.hasOwnCut ? (this.cuts.at(-1)?.key ?? '') : ''
    const unknown = listed.filter(({ key }) => !this.#entries.has(key))
    for (const cut of unknown) if (cut.key > newestKey) this.#addStored(cut)
    return unknown.map(({ key }) => key).filter(key => key < newestKey)
  }

  /** Null: there is no cut, or the newest is corrupt and everything has to be uploaded. Rejects with StoreError. */
  async readNewest(): Promise<Cut | null> {
    const newest = this.#entries.get(this.cuts.at(-1)?.key ?? '')
    const cut = newest === undefined ? null : await this.#read(newest)
    return cut?.storeId === this.#term.storeId ? cut : null
  }

  /** Reads the cuts of earlier terms, once. Resolves with the keys of the corrupt ones. Rejects with StoreError. */
  async readAll(): Promise<string[]> {
    const corrupt: string[] = []
    for (const entry of this.#entries.values())
      if (entry.segments === null && (await this.#read(entry)) === null && this.#entries.has(entry.key))
        corrupt.push(entry.key)
    return corrupt
  }

  /** Valid after `readAll` has found no corrupt cut, like `needsSegment`. */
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

  /** Downloads a cut and records which objects it needs. Null if the cut is corrupt or was deleted. */
  async #read(entry: Entry): Promise<Cut | null> {
    const { store, clock } = this.#term
    for (let count = 0; count < READS_MAX; count++) {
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
