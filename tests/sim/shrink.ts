// Finds the kinds of fault that a failing simulation does not need to fail.
import { type Outcome, type SimulationOptions, simulate } from './simulation.ts'
import { FAULT_KINDS, type FaultKind } from './swarm.ts'

export interface ShrinkResult {
  readonly outcome: Outcome
  /** The fault kinds that can be disabled while the violation still occurs. */
  readonly without: readonly FaultKind[]
}

/** Disables fault kinds one by one while the same invariant is still violated. Null if the seed has no violation. */
export async function shrink(options: SimulationOptions): Promise<ShrinkResult | null> {
  let without = options.without ?? []
  let outcome = await simulate(options)
  if (outcome.violation === null) return null
  const { invariant } = outcome.violation
  for (const kind of FAULT_KINDS) {
    if (outcome.swarm.rates[kind] === 0) continue
    const attempt = await simulate({ ...options, without: [...without, kind] })
    if (attempt.violation?.invariant !== invariant) continue
    without = [...without, kind]
    outcome = attempt
  }
  return { outcome, without }
}
