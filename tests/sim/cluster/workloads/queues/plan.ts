// Picks the topics, share groups and features of the queue workload.
import { FEATURES, type Feature, limitedTo } from '../../../../faults/queues/features.ts'
import { DEFAULT_WINDOW_MS, type GroupSettings } from '../../../../faults/queues/groups.ts'
import type { Random } from '../../../kit/random.ts'

export interface TopicPlan {
  readonly partitions: number
  readonly keys: number
  readonly windowMs: number
  readonly applications: number
  readonly hasTransactions: boolean
}

export interface GroupPlan extends GroupSettings {
  readonly topicIndex: number
  readonly workers: number
}

export interface QueuePlan {
  /** The longest pause between two batches to a partition. */
  readonly pauseMsMax: number
  readonly features: readonly Feature[]
  readonly topics: readonly TopicPlan[]
  readonly groups: readonly GroupPlan[]
}

/** Without job control, which an old `metadata.version` lacks, a queue has only plain jobs. */
export function drawQueuePlan(random: Random, hasJobControl: boolean): QueuePlan {
  const features = FEATURES.filter(() => hasJobControl && random.chance(0.5))
  const topics = Array.from({ length: random.pick([1, 1, 1, 2]) }, () => ({
    partitions: random.between(1, 3),
    keys: random.pick([3, 10, 50]),
    windowMs: hasJobControl ? random.pick([1_000, 5_000, DEFAULT_WINDOW_MS]) : DEFAULT_WINDOW_MS,
    applications: 2,
    hasTransactions: random.chance(0.4)
  }))
  const groups = Array.from({ length: random.between(topics.length, 2) }, (_, index) => ({
    topicIndex: index % topics.length,
    workers: random.between(2, 3),
    lockMs: random.pick([1_000, 2_000, 6_000]),
    jobMsMax: random.pick([20, 20, 300]),
    isKeyOrdered: random.chance(0.6),
    isDelayEnabled: random.chance(0.5),
    isReadCommitted: random.chance(0.6),
    hasDeadLetters: random.chance(0.75),
    backoffMs: random.pick([0, 0, 50, 400]),
    keepsLocks: random.chance(0.7),
    usesRetryError: true,
    rateLimit: random.pick([null, null, { max: 5, per: 100 }, { max: 150, per: 5_000 }]),
    otherRateLimit: random.pick([undefined, { max: 2, per: 50 }, { max: 30, per: 1_000 }])
  }))
  const pauseMsMax = random.pick([500, 1_500])
  return { pauseMsMax, features, topics, groups: groups.map(group => limitedTo(features, group)) }
}
