// The state that the steps of an episode (one round of faults and repair) share.
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import type { PartitionRef } from '../../../faults/safety/session.ts'
import type { Context } from './context.ts'
import type { TopicModel } from './model.ts'
import type { Operator } from './operator.ts'
import type { Feature } from './plan.ts'
import type { Processes } from './processes.ts'
import type { Workload } from './workload.ts'

/** What the faults of processes and networks need. They concentrate on the brokers of the partition `ledger`. */
export interface FaultScene extends Pick<Context, 'cluster' | 'random' | 'count'> {
  readonly processes: Processes
  readonly ledger: PartitionRef
}

/** The events of an episode concentrate on one partition, so that they interact. */
export interface Scene extends Context, FaultScene {
  readonly workload: Workload
  readonly operator: Operator
  readonly ledger: PartitionLedger
  readonly topic: TopicModel
}

/**
 * A step that an episode can pick. With a null feature, every seed may use it. `lasting` marks a fault that no failover
 * resolves, so progress is often checked right after it.
 */
export type Step = readonly [weight: number, feature: Feature | null, run: () => Promise<void> | void, kind?: 'lasting']

/** Picks the broker for a fault, usually the partition's leader or one of its followers. */
export function drawVictim({ cluster, random, ledger }: FaultScene): number {
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  const ids = [leader, ...replicas, ...replicas, ...replicas, random.pick(cluster.ids)]
  return random.pick(ids.filter(id => cluster.machines.has(id)))
}
