// What the events of an episode work with.
import type { PartitionLedger } from '../../../safety/ledger.ts'
import type { Context } from './context.ts'
import type { TopicModel } from './model.ts'
import type { Operator } from './operator.ts'
import type { Feature } from './plan.ts'
import type { Processes } from './processes.ts'
import type { Workload } from './workload.ts'

/** The events of an episode concentrate on one partition, so that they interact. */
export interface Scene extends Context {
  readonly workload: Workload
  readonly operator: Operator
  readonly processes: Processes
  readonly ledger: PartitionLedger
  readonly topic: TopicModel
}

/**
 * An event that an episode can draw. Without a feature, every seed has it. `lasting`: its fault has no failover that
 * would hide it, so progress is often checked right after it.
 */
export type Step = readonly [weight: number, feature: Feature | null, run: () => Promise<void> | void, kind?: 'lasting']

/** Mostly the partition's leader or another of its replicas. */
export function drawVictim({ cluster, random, ledger }: Scene): number {
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  const ids = [leader, ...replicas, ...replicas, ...replicas, random.pick(cluster.ids)]
  return random.pick(ids.filter(id => cluster.machines.has(id)))
}
