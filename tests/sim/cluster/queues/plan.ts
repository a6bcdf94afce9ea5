// Draws the cluster, the topics, the share groups and the kinds of faults of a seed.
import type { GroupSettings } from '../../../queues/groups.ts'
import type { Random } from '../../kit/random.ts'

export const BROKER_FAULTS = [
  'kill',
  'power',
  'stop',
  'blackout',
  'pause',
  'isolate',
  'cut',
  'slow disk',
  'reassign'
] as const
export const WORKER_FAULTS = ['worker kill', 'worker power', 'worker stall', 'worker cut', 'worker restart'] as const
export type BrokerFault = (typeof BROKER_FAULTS)[number]
export type WorkerFault = (typeof WORKER_FAULTS)[number]

export interface TopicPlan {
  readonly partitions: number
  readonly replicationFactor: number
  readonly keys: number
  readonly hasTransactions: boolean
}

export interface GroupPlan extends GroupSettings {
  readonly topicIndex: number
  readonly workers: number
}

export interface Plan {
  readonly brokers: number
  readonly delayMsMax: number
  readonly diskMsMax: number
  /** Between two batches to a partition. */
  readonly pauseMsMax: number
  /** Between two faults, on average. */
  readonly calmMs: number
  readonly faults: readonly (BrokerFault | WorkerFault)[]
  readonly topics: readonly TopicPlan[]
  readonly groups: readonly GroupPlan[]
}

export function drawPlan(random: Random): Plan {
  const brokers = random.pick([1, 2, 3, 3, 3, 4, 5, 5])
  const topics = Array.from({ length: random.between(1, 2) }, () => ({
    partitions: random.between(1, 3),
    replicationFactor: Math.min(brokers, random.pick([1, 2, 3, 3, 3, 5])),
    keys: random.pick([3, 10, 50]),
    hasTransactions: random.chance(0.4)
  }))
  const groups = Array.from({ length: random.between(topics.length, 3) }, (_, index) => ({
    topicIndex: index % topics.length,
    workers: random.between(2, 3),
    lockMs: random.pick([1_000, 2_000, 6_000]),
    isKeyOrdered: random.chance(0.6),
    isDelayEnabled: random.chance(0.5),
    isReadCommitted: random.chance(0.6),
    hasDeadLetters: random.chance(0.75),
    backoffMs: random.pick([0, 0, 50, 400])
  }))
  return {
    brokers,
    delayMsMax: random.pick([1, 1, 3, 20]),
    diskMsMax: random.pick([1, 5, 30]),
    pauseMsMax: random.pick([300, 1_000]),
    calmMs: random.pick([400, 1_000, 2_500]),
    faults: [...BROKER_FAULTS, ...WORKER_FAULTS].filter(() => random.chance(0.6)),
    topics,
    groups
  }
}
