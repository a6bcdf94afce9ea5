// Chooses the packs (objects with batches of many partitions) to rewrite. The next cut uploads their live extents (the
// byte ranges that are still needed) again, so that the collector can delete them.
import { packKey } from '@streambus/tiered-storage'
import type { ControllerTerm } from './controller-term.ts'
import type { CutCatalog } from './cut-catalog.ts'

/** A pack is sparse when its live extents are less than this share of it, and the rest is worth the work. */
const SPARSE_SHARE = 1 / 4
const SPARSE_BYTES_MIN = 256 * 1024
/** Old packs are rewritten together, so that their extents fill packs that stay live for long. */
const SWEEPS_PER_RETENTION = 4
/** Bounds the delay that a sweep causes for one cut. */
const SWEEP_BYTES_PER_CUT = 256 * 1024 * 1024

/** What the next cut needs of a pack. */
export interface PackUse {
  liveBytes: number
  /** Where its last live extent ends. */
  endPosition: number
  /** An extent begins below the start of its partition. */
  hasDeletedRecords: boolean
}

/**
 * Any dead bytes may be deleted data, also the old copy of a merged extent. So a pack that has some is rewritten once
 * it is older than every retained cut. That uploads a byte at most once per retention time, and needs no state that a
 * failover would lose.
 */
export class PackRecycler {
  readonly #term: Pick<ControllerTerm, 'clock' | 'settings'>
  readonly #catalog: Pick<CutCatalog, 'cuts' | 'packSizes'>
  /** `chosen` keeps the packs that cannot be rewritten from using the budget of every cut. */
  #sweep = { beganMs: Number.NEGATIVE_INFINITY, belowKey: '', chosen: new Set<string>() }

  constructor(term: Pick<ControllerTerm, 'clock' | 'settings'>, catalog: Pick<CutCatalog, 'cuts' | 'packSizes'>) {
    this.#term = term
    this.#catalog = catalog
  }

  /** The packs to release, each with the number of uploaded bytes that this is worth. */
  choose(uses: ReadonlyMap<string, PackUse>): Map<string, number> {
    const { belowKey, chosen } = this.#currentSweep()
    const worth = new Map<string, number>()
    let sweptBytes = 0
    for (const [key, { liveBytes, hasDeletedRecords }] of uses) {
      const sizeBytes = this.#catalog.packSizes.get(key) ?? 0
      const isDue = key < belowKey && (liveBytes < sizeBytes || hasDeletedRecords) && !chosen.has(key)
      if (isDue && sweptBytes < SWEEP_BYTES_PER_CUT) {
        chosen.add(key)
        sweptBytes += liveBytes
        worth.set(key, Number.POSITIVE_INFINITY)
      } else if (sizeBytes >= SPARSE_BYTES_MIN && liveBytes < sizeBytes * SPARSE_SHARE) worth.set(key, sizeBytes)
    }
    return worth
  }

  #currentSweep() {
    const nowMs = this.#term.clock.monotonicMs()
    if (nowMs - this.#sweep.beganMs >= this.#term.settings()['remote.backup.retention.ms'] / SWEEPS_PER_RETENTION) {
      const belowKey = packKey({ sequence: this.#catalog.cuts[0]?.sequence ?? 0, term: 0 }, '')
      this.#sweep = { beganMs: nowMs, belowKey, chosen: new Set() }
    }
    return this.#sweep
  }
}
