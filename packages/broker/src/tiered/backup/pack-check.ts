// Slowly reads back the packs (backup data objects) that the next cut would reuse, so that a corrupt one is replaced.
import { crc32 } from 'node:zlib'
import { slicedResult } from '@streambus/base/scheduling'
import { StoreError } from '@streambus/tiered-storage'
import type { ControllerTerm } from './controller-term.ts'
import { DOWNLOAD_ATTEMPTS_MAX } from './cut-catalog.ts'
import type { Cutter } from './cutter.ts'

/**
 * These two limits bound the cost of requests and of egress, however large the backup is. The next check follows 5
 * minutes after a pack of 1 MiB, and 45 minutes after one of 16 MiB.
 */
const INTERVAL_MS_MIN = 5 * 60_000
const BYTES_PER_DAY_MAX = 512 * 1024 * 1024
const DAY_MS = 86_400_000
const SLICE_MS = 5

export class PackCheck {
  readonly #term: ControllerTerm
  readonly #cutter: Cutter
  /** The packs that remain in this round. Packs that are uploaded meanwhile wait for the next round. */
  #uncheckedKeys: string[] = []
  #dueMs: number

  constructor(term: ControllerTerm, cutter: Cutter) {
    this.#term = term
    this.#cutter = cutter
    this.#dueMs = term.clock.monotonicMs() + INTERVAL_MS_MIN
  }

  /** Checks one pack. Must not run while packs are being deleted. Rejects with StoreError. */
  async runIfDue(): Promise<void> {
    const { clock, store, settings } = this.#term
    const beganMs = clock.monotonicMs()
    if (beganMs < this.#dueMs || settings()['remote.backup.interval.ms'] === 0) return
    this.#dueMs = beganMs + INTERVAL_MS_MIN
    const key = await this.#nextKey()
    if (key === undefined) return
    const extents = await slicedResult(clock, this.#cutter.extentsIn(key), SLICE_MS)
    for (let count = 1; count <= DOWNLOAD_ATTEMPTS_MAX; count++) {
      const bytes = await store.get(key)
      this.#dueMs = Math.max(this.#dueMs, beganMs + (count * bytes.length * DAY_MS) / BYTES_PER_DAY_MAX)
      if (extents.every(({ position, length, crc }) => crc32(bytes.subarray(position, position + length)) === crc))
        return
    }
    this.#cutter.markPackLost(key)
    const effect = 'cuts that need it cannot be fully restored, and the next cut uploads its records again'
    throw new StoreError('corrupt', `${key} in ${store.url} is corrupt: ${effect}`)
  }

  /** The order is random. Each controller failover starts a new round, so a fixed order might never reach the end. */
  async #nextKey(): Promise<string | undefined> {
    const { clock, prng } = this.#term
    const uses = await slicedResult(clock, this.#cutter.packUses(), SLICE_MS)
    const remainingKeys = this.#uncheckedKeys.filter(key => uses.has(key))
    const keys = remainingKeys.length > 0 ? remainingKeys : [...uses.keys()]
    this.#uncheckedKeys = keys
    return keys.length === 0 ? undefined : keys.splice(prng.u32() % keys.length, 1)[0]
  }
}
