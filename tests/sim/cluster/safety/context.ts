// What the parts of one seed share.
import type { Random } from '../../kit/random.ts'
import type { SimCluster } from '../sim-cluster.ts'
import type { MetadataChecks } from './metadata-checks.ts'
import type { Model } from './model.ts'
import type { Oracle } from './oracle.ts'
import type { Feature, Plan } from './plan.ts'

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
