// Keeps the names that `Broker.parts` had in earlier releases.
import type { Running } from './running.ts'

export interface ReleasedNames {
  /** @deprecated Use `maintenance`. */
  readonly upkeep: Running['maintenance']
  /** @deprecated Use `quorumAdmin`. */
  readonly desk: Running['quorumAdmin']
  readonly coordinators: {
    /** @deprecated Use `lag.groups`. */
    readonly groups: { readonly lag: Running['lag']['groups'] }
  }
}

/** Adds the names to `running` itself. */
export function withReleasedNames(running: Running): Running & ReleasedNames {
  const groups = Object.assign(running.coordinators.groups, { lag: running.lag.groups })
  const coordinators = Object.assign(running.coordinators, { groups })
  return Object.assign(running, { upkeep: running.maintenance, desk: running.quorumAdmin, coordinators })
}
