// Tells whether a group keeps going back to the same records. The lag samples can miss that: if the loop has their
// period, each finds the same offset.
import { BACKLOG_AGE_MS_MAX, PROBLEM_MS } from '@streambus/diagnosis/lag'

const REWINDS_MAX = 16

interface Rewind {
  readonly atMs: number
  readonly fromOffset: number
  readonly toOffset: number
  /** The age of the record at `toOffset`. */
  readonly ageMs: number
}

export class RewindLoop {
  #rewinds: readonly Rewind[] = []

  add(rewind: Rewind): void {
    const last = this.#rewinds.at(-1)
    const continues = last && rewind.atMs - last.atMs <= BACKLOG_AGE_MS_MAX && !hasMovedOn(last, rewind)
    this.#rewinds = [...(continues ? this.#rewinds : []), rewind].slice(-REWINDS_MAX)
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

/**
 * Whether the group has left the records of the earlier rewind behind. The measurements may see only a part of a loop,
 * so the margin is the length of that rewind.
 */
function hasMovedOn({ fromOffset, toOffset }: Rewind, later: Rewind): boolean {
  return later.toOffset - fromOffset > fromOffset - toOffset
}
