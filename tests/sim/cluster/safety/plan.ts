// Draws the cluster of a seed and the kinds of faults and operations in it. Each seed leaves some out (swarm testing).
import type { Random } from '../../kit/random.ts'

export const FEATURES = [
  'crashes',
  'network',
  'damage',
  'metadata-damage',
  'compaction',
  'transactions',
  'groups',
  'topics',
  'reassign',
  'configs',
  'delete-records',
  'membership',
  'wide-fetch',
  'min-isr-above-rf'
] as const
export type Feature = (typeof FEATURES)[number]

/** The share of seeds that have a feature, where it is not the usual one. */
const SHARES: Partial<Record<Feature, number>> = { crashes: 0.9, damage: 0.8, groups: 0.2, membership: 0.3 }
const USUAL_SHARE = 0.6

export interface Plan {
  readonly brokers: number
  readonly episodes: number
  readonly delayMsMax: number
  readonly diskMsMax: number
  /** Between two batches to a partition, outside bursts. */
  readonly pauseMsMax: number
  /** `min.insync.replicas` in the brokers' configuration; null: not set. */
  readonly staticMinIsr: number | null
  /** How often recovery points are written. */
  readonly checkpointMs: number
  readonly features: readonly Feature[]
  /** Most topics are tiered, and the seed ends with a restore from the continuous backup. */
  readonly hasStore: boolean
}

export function drawPlan(random: Random, without: readonly Feature[], hasStore: boolean): Plan {
  const brokers = random.pick([1, 2, 3, 3, 3, 3, 3, 4, 4, 5])
  const drawn = FEATURES.filter(feature => random.chance(SHARES[feature] ?? USUAL_SHARE))
  const features = drawn.filter(feature => !without.includes(feature))
  const minIsr = random.pick([null, null, null, null, 1, 2])
  return {
    brokers,
    episodes: random.between(2, 3),
    delayMsMax: random.pick([1, 1, 3, 10]),
    diskMsMax: random.pick([1, 5, 20]),
    pauseMsMax: random.pick([400, 1_500, 4_000]),
    staticMinIsr: features.includes('min-isr-above-rf') || minIsr === 1 ? minIsr : null,
    checkpointMs: random.pick([700, 60_000]),
    features,
    hasStore
  }
}

export function settingsOf({ staticMinIsr, checkpointMs }: Plan): Record<string, string> {
  return {
    'auto.create.topics.enable': 'false',
    'log.cleaner.backoff.ms': '300',
    'log.cleaner.io.buffer.size': '4096',
    'log.retention.check.interval.ms': '500',
    'log.flush.offset.checkpoint.interval.ms': String(checkpointMs),
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    ...(staticMinIsr !== null && { 'min.insync.replicas': String(staticMinIsr) })
  }
}
