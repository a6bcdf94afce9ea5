// Tells whether a group keeps going back to the same records. The lag samples can miss that: if the loop has their
// period, each finds the same offset.
import { BACKLOG_AGE_MS_MAX, PROBLEM_MS } from '@streambus/diagnosis/lag'

const REWINDS_MAX = 16

export class RewindLoop {
  /** The latest rewinds that are at most BACKLOG_AGE_MS_MAX apart, with the age of the record that each returned to. */
  #rewinds: readonly { readonly atMs: number; readonly ageMs: number }[] = []

  add(ageMs: number, atMs: number): void {
    const isNewSeries = atMs - (this.#rewinds.at(-1)?.atMs ?? atMs) > BACKLOG_AGE_MS_MAX
    this.#rewinds = [...(isNewSeries ? [] : this.#rewinds), { atMs, ageMs }].slice(-REWINDS_MAX)
  }

  /**
   * In a loop, the records that the group returns to age at least half as fast as time passes. The loop ends after
   * twice its period without a rewind, and at least PROBLEM_MS.
   */
  isActive(nowMs: number): boolean {
    const [first, last] = [this.#rewinds[0], this.#rewinds.at(-1)]
    if (first === undefined || last === undefined) return false
    const spanMs = last.atMs - first.atMs
    if (last.ageMs - first.ageMs < Math.max(PROBLEM_MS, spanMs / 2)) return false
    return nowMs - last.atMs < Math.max(PROBLEM_MS, (2 * spanMs) / (this.#rewinds.length - 1))
  }
}
