// The result of one seed of a cluster simulation.
import type { Violation } from '../kit/violation.ts'

export interface ClusterOutcome {
  readonly seed: number
  /** The hash of the whole trace. */
  readonly hash: string
  readonly events: number
  readonly violation: Violation | null
  /** The last lines of the trace. */
  readonly lines: readonly string[]
  /** How often each fault and operation has happened. */
  readonly counts: ReadonlyMap<string, number>
  /** The coverage marks that the brokers reached, and the fault injection sites that fired. */
  readonly marks?: ReadonlySet<string>
}
