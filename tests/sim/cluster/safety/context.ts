// The state that all components of one safety simulation run share.
import type { Random } from '../../kit/random.ts'
import type { SimCluster } from '../sim-cluster.ts'
import type { MetadataChecks } from './metadata-checks.ts'
import type { Model } from './model.ts'
import type { Oracle } from './oracle.ts'
import type { Feature, Plan } from './plan.ts'
import type { TopicNames } from './topic-names.ts'
import type { Users } from './users.ts'

export interface Context {
  readonly cluster: SimCluster
  readonly plan: Plan
  readonly model: Model
  readonly checks: MetadataChecks
  readonly oracle: Oracle
  readonly topicNames: TopicNames
  readonly users: Users
  readonly random: Random
  readonly has: (feature: Feature) => boolean
  /** Counts a fault or operation, so that the summary shows that it was exercised. */
  readonly count: (what: string, times?: number) => void
}
