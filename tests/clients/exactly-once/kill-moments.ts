// Draws the moments at which a broker is killed.
import type { SeededPrng } from '@streambus/testkit'

export interface KillMoment {
  /** The fraction of the job that must be done before the kill. */
  readonly share: number
  /** A further delay, so that the kill can interrupt any operation. */
  readonly delayMs: number
}

/** The rest of the job runs without kills, to show that the client recovers. */
const LAST_SHARE = 0.97
const DELAY_MS_MAX = 60
/** The chance that a kill follows the previous one at once, while the broker and its clients are recovering. */
const REPEAT_CHANCE = 0.25
const REPEAT_DELAY_MS_MAX = 400

/** Divides the job into `count` equal parts, and draws one kill for each. */
export function killMoments(prng: SeededPrng, count: number): KillMoment[] {
  const moments: KillMoment[] = []
  for (let i = 0; i < count; i++) {
    const share = ((i + prng.below(1000) / 1000) / count) * LAST_SHARE
    const before = moments.at(-1)
    const isRepeat = before !== undefined && prng.chance(REPEAT_CHANCE)
    const delayMs = prng.below(isRepeat ? REPEAT_DELAY_MS_MAX : DELAY_MS_MAX)
    moments.push({ share: isRepeat ? before.share : share, delayMs })
  }
  return moments
}
