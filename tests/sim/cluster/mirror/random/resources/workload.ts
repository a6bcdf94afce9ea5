// A workload uses and checks one kind of resource that a mirror copies besides records.
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { retrying } from '../../../../../faults/safety/session.ts'
import { holds } from '../../../../kit/violation.ts'
import type { ClientProcess, SimCluster } from '../../../sim-cluster.ts'
import type { Event } from '../events.ts'
import type { Model } from '../model.ts'

/** How long the operator takes to remove a blocker. A move or a promotion that ignores it usually finishes sooner. */
export const BLOCKED_MS_MAX = 8_000

export interface Workload {
  /** Runs before the mirror is created. */
  setUp?(): Promise<void>
  /** The workload's events in each period of load. */
  readonly events?: readonly Event[]
  /** Runs when the faults have ended and the mirror, if there is one, has copied all records. */
  check?(): Promise<void>
  /** Must call `run`, which makes the secondary cluster the primary. */
  cutOver?(isForced: boolean, run: () => Promise<void>): Promise<void>
}

/** The partition that groups read. A forced promotion replaces its ledger. */
export function inputOf({ topics }: Model): PartitionLedger {
  return topics[0]?.ledgers[0] as PartitionLedger
}

/** Repeats `attempt` with a new client of `cluster` until it resolves. */
export function request<T>(cluster: SimCluster, attempt: (client: ClientProcess['client']) => Promise<T>): Promise<T> {
  const session = cluster.session()
  return retrying(session, () => attempt(session.client)).finally(() => session.end('kill'))
}

/** Waits for a while, in which the input topic must not be promoted. Call it before the cut-over begins. */
export async function expectBlocked(model: Model, blocker: string): Promise<void> {
  const { secondary } = model
  await model.pause(BLOCKED_MS_MAX)
  const isPromoted = secondary.image.topicByName(inputOf(model).topic.name)?.mirror?.state === 'promoted'
  holds(!isPromoted, 'NOT_BLOCKED', () => `the promotion ignores ${blocker}`)
}

/** A standby's groups move at the failover. */
export function mayMoveGroups(model: Model): boolean {
  return model.isMirroring && !model.has('standby')
}
