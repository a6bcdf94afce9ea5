// What the parts of one seed share.
import type { PartitionLedger } from '../../../safety/ledger.ts'
import type { Random } from '../../kit/random.ts'
import type { SimCluster } from '../sim-cluster.ts'
import type { MetadataChecks } from './metadata-checks.ts'
import type { Model, TopicModel } from './model.ts'
import type { Operator } from './operator.ts'
import type { Oracle } from './oracle.ts'
import type { Feature, Plan } from './plan.ts'
import type { Processes } from './processes.ts'
import type { Workload } from './workload.ts'

export interface Context {
  readonly cluster: SimCluster
  readonly plan: Plan
  readonly model: Model
  readonly checks: MetadataChecks
  readonly oracle: Oracle
  readonly random: Random
  readonly has: (feature: Feature) => boolean
  /** For the summary, which shows that faults and operations have really happened. */
  readonly count: (what: string) => void
}

/** The events of an episode concentrate on one partition, so that they interact. */
export interface Scene extends Context {
  readonly workload: Workload
  readonly operator: Operator
  readonly processes: Processes
  readonly ledger: PartitionLedger
  readonly topic: TopicModel
}

/** An event that an episode can draw. Without a feature, every seed has it. */
export type Step = readonly [weight: number, feature: Feature | null, run: () => Promise<void> | void]

export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const left = [...items]
  return items.map(() => left.splice(random.below(left.length), 1)[0] as T)
}

/** Mostly the partition's leader or another of its replicas. */
export function drawVictim({ cluster, random, ledger }: Scene): number {
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  const ids = [leader, ...replicas, ...replicas, ...replicas, random.pick(cluster.ids)]
  return random.pick(ids.filter(id => cluster.machines.has(id)))
}
