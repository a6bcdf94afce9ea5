// Picks a seed's random cluster, topics, share groups, features and kinds of faults.
import { FEATURES, type Feature, limitedTo } from '../../../queues/features.ts'
import { BROKER_SETTINGS, DEFAULT_WINDOW_MS, type GroupSettings } from '../../../queues/groups.ts'
import type { Random } from '../../kit/random.ts'

export const BROKER_FAULTS = [
  'kill',
  'power',
  'stop',
  'blackout',
  'pause',
  'isolate',
  'cut',
  'cut from controller',
  'slow disk',
  'reassign',
  'dead-letter outage'
] as const
export const WORKER_FAULTS = ['worker kill', 'worker power', 'worker stall', 'worker cut', 'worker restart'] as const
export type BrokerFault = (typeof BROKER_FAULTS)[number]
export type WorkerFault = (typeof WORKER_FAULTS)[number]

export interface TopicPlan {
  readonly partitions: number
  readonly replicationFactor: number
  readonly keys: number
  readonly windowMs: number
  readonly applications: number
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
  /** The longest pause between two batches to a partition. */
  readonly pauseMsMax: number
  /** The mean time between two faults. */
  readonly calmMs: number
  /** Sets limits so low that the backlog reaches them, and that a share state write holds only a few pages. */
  readonly hasTightLimits: boolean
  /** The log cleaner compacts the groups' state every second. */
  readonly compactsState: boolean
  readonly features: readonly Feature[]
  readonly faults: readonly (BrokerFault | WorkerFault)[]
  readonly topics: readonly TopicPlan[]
  readonly groups: readonly GroupPlan[]
}

export function drawPlan(random: Random): Plan {
  const brokers = random.pick([1, 2, 3, 3, 3, 4, 5, 5])
  const features = FEATURES.filter(() => random.chance(0.5))
  const topics = Array.from({ length: random.between(1, 2) }, () => ({
    partitions: random.between(1, 3),
    replicationFactor: Math.min(brokers, random.pick([1, 2, 3, 3, 3, 5])),
    keys: random.pick([3, 10, 50]),
    windowMs: random.pick([1_000, 5_000, DEFAULT_WINDOW_MS]),
    applications: random.between(2, 3),
    hasTransactions: random.chance(0.4)
  }))
  const groups = Array.from({ length: random.between(topics.length, 3) }, (_, index) => ({
    topicIndex: index % topics.length,
    workers: random.between(2, 3),
    lockMs: random.pick([1_000, 2_000, 6_000, 6_000]),
    jobMsMax: random.pick([20, 20, 300]),
    isKeyOrdered: random.chance(0.6),
    isDelayEnabled: random.chance(0.5),
    isReadCommitted: random.chance(0.6),
    hasDeadLetters: random.chance(0.75),
    backoffMs: random.pick([0, 0, 50, 400]),
    keepsLocks: random.chance(0.7),
    usesRetryError: true,
    rateLimit: random.pick([null, null, { max: 5, per: 100 }, { max: 150, per: 5_000 }])
  }))
  return {
    brokers,
    delayMsMax: random.pick([1, 1, 3, 20]),
    diskMsMax: random.pick([1, 5, 30]),
    pauseMsMax: random.pick([300, 1_000]),
    calmMs: random.pick([400, 1_000, 2_500]),
    hasTightLimits: random.chance(0.3),
    compactsState: random.chance(0.4),
    faults: [...BROKER_FAULTS, ...WORKER_FAULTS].filter(() => random.chance(0.6)),
    features,
    topics,
    groups: groups.map(group => limitedTo(features, group))
  }
}

export function settingsOf({ hasTightLimits, compactsState }: Plan): Record<string, string> {
  return {
    ...BROKER_SETTINGS,
    ...(hasTightLimits && {
      'group.share.partition.max.waiting.records': '150',
      'group.share.partition.max.blocked.records': '100',
      'message.max.bytes': '2048'
    }),
    ...(compactsState && { 'log.cleaner.backoff.ms': '300', 'log.cleaner.io.buffer.size': '4096' })
  }
}
