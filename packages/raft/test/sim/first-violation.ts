// Finds the first seed that violates a property.

import type { Violation } from '../../../../tests/sim/kit/violation.ts'
import { simulate } from './simulation.ts'

export interface Found {
  readonly seed: number
  readonly violation: Violation
}

/** Returns null if none of the seeds 1 … `seedsMax` has a violation. */
export function firstViolation(seedsMax: number): Found | null {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const { violation } = simulate({ seed })
    if (violation !== null) return { seed, violation }
  }
  return null
}
