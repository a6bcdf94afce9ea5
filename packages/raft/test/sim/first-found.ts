// Looks for the first seed in which something happens that must not.

import type { Violation } from '../../../../tests/sim/kit/violation.ts'
import { simulate } from './simulation.ts'

export interface Found {
  readonly seed: number
  readonly violation: Violation
}

/** Null: there is none in seeds 1 … `seedsMax`. */
export function firstFound(seedsMax: number): Found | null {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const { violation } = simulate({ seed })
    if (violation !== null) return { seed, violation }
  }
  return null
}
