// Chooses the packs (backup objects with batches of many partitions) to rewrite. The next restore point uploads their
// live extents (the byte ranges that are still needed) again, so that garbage collection can delete the old packs.
import { packKey } from '@streambus/tiered-storage'
import type { ControllerTerm } from './controller-term.ts'
import type { CutCatalog } from './cut-catalog.ts'

/**
 * An object of at least SPARSE_BYTES_MIN is rewritten if less than this fraction is still referenced: a pack of 16 MiB,
 * once less than 4 MiB of it are needed.
 */
const SPARSE_RATIO = 1 / 4
const SPARSE_BYTES_MIN = 256 * 1024
/** Old objects are rewritten together in periodic sweeps, so that long-lived data ends up in the same objects. */
const SWEEPS_PER_RETENTION = 4
/** Limits the bytes that a sweep rewrites per restore point, and so the delay that it adds. */
const SWEEP_BYTES_PER_CUT = 256 * 1024 * 1024

/** How much of a backup data object the next restore point references. */
export interface PackUsage {
  liveBytes: number
  /** The byte position at which the object's last referenced extent ends. */
  endPosition: number
  /** True if an extent begins below its partition's start offset. */
  hasDeletedRecords: boolean
}

/**
 * Unreferenced bytes, including the old copy of a merged extent, may hold deleted records. An object with such bytes is
 * therefore rewritten once it is older than every retained restore point. That uploads a byte at most once per
 * retention time, and needs no state that a failover would lose.
 */
export class PackRecycler {
  readonly #term: Pick<ControllerTerm, 'clock' | 'settings'>
  readonly #catalog: Pick<CutCatalog, 'cuts' | 'packSizes'>
  /**
   * The current periodic rewrite of old objects. `chosen` has the objects already tried, so that a failed rewrite
   * counts against SWEEP_BYTES_PER_CUT only once.
   */
  #sweep = { beganMs: Number.NEGATIVE_INFINITY, belowKey: '', chosen: new Set<string>() }

  constructor(term: Pick<ControllerTerm, 'clock' | 'settings'>, catalog: Pick<CutCatalog, 'cuts' | 'packSizes'>) {
    this.#term = term
    this.#catalog = catalog
  }

  /** Returns the keys of the objects to rewrite, each with the maximum bytes worth uploading to free the object. */
  choose(uses: ReadonlyMap<string, PackUsage>): Map<string, number> {
    const { belowKey, chosen } = this.#currentSweep()
    const uploadBudgets = new Map<string, number>()
    let sweptBytes = 0
    for (const [key, { liveBytes, hasDeletedRecords }] of uses) {
      const sizeBytes = this.#catalog.packSizes.get(key) ?? 0
      const isDue = key < belowKey && (liveBytes < sizeBytes || hasDeletedRecords) && !chosen.has(key)
      if (isDue && sweptBytes < SWEEP_BYTES_PER_CUT) {
        chosen.add(key)
        sweptBytes += liveBytes
        uploadBudgets.set(key, Number.POSITIVE_INFINITY)
      } else if (sizeBytes >= SPARSE_BYTES_MIN && liveBytes < sizeBytes * SPARSE_RATIO)
        uploadBudgets.set(key, sizeBytes)
    }
    return uploadBudgets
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
