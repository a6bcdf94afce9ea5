// Picks a seed's cluster and its features (the kinds of faults and operations that it may use). Short runs with few
// features find bugs that long runs with all of them miss, so consecutive seeds enumerate all triples.
import { BROKER_SETTINGS as QUEUE_SETTINGS } from '../../../faults/queues/groups.ts'
import type { Scanner } from '../../kit/disk.ts'
import { Random, shuffled } from '../../kit/random.ts'
import { AUTHORIZER_SETTINGS } from '../acls.ts'
import { GROUP_SETTINGS } from '../workloads/groups/timing.ts'

export const FEATURES = [
  'crashes',
  'blackouts',
  'pauses',
  'partitions',
  'connections',
  'bandwidth',
  'push',
  'damage',
  'metadata-damage',
  'rollback',
  'open-errors',
  'disk-pressure',
  'journal',
  'unclean',
  'delete-records',
  'tails',
  'reassign',
  'throttle',
  'log-dirs',
  'compaction',
  'transactions',
  'consumers',
  'topics',
  'topic-restore',
  'configs',
  'protection',
  'membership',
  'balance',
  'undelete',
  'old-version',
  'wide',
  'restore'
] as const

/** The probability that a seed runs each workload. */
const WORKLOAD_CHANCES = {
  groups: 0.15,
  'exactly-once': 0.2,
  'share-groups': 0.08,
  queues: 0.07,
  'queue-operations': 0.05,
  // It also checks the fates of the other workloads' groups.
  fates: 0.2,
  registry: 0.07,
  // Only `http-sim` and `--with http` run it.
  http: 0
}
export type WorkloadName = keyof typeof WORKLOAD_CHANCES

/** These do not depend on a seed's triple, so that each workload meets each fault and operation. */
const INDEPENDENT_CHANCES = {
  ...WORKLOAD_CHANCES,
  'clock-skew': 0.2,
  sasl: 0.3,
  expiry: 0.05,
  // Only `--with held-files` runs it, because it switches the disks to the rules of Windows.
  'held-files': 0
}
export const INDEPENDENT_FEATURES = Object.keys(INDEPENDENT_CHANCES) as (keyof typeof INDEPENDENT_CHANCES)[]
export type Feature = (typeof FEATURES)[number] | (typeof INDEPENDENT_FEATURES)[number]

/** All sets of three features, in a fixed random order so that any range of seeds covers the features evenly. */
export const TRIPLES: readonly (readonly Feature[])[] = shuffled(
  new Random(1),
  FEATURES.flatMap((a, i) => FEATURES.slice(i + 1).flatMap((b, j) => FEATURES.slice(i + j + 2).map(c => [a, b, c])))
)

/** The probability that a seed gets each of these features too. Most faults show only after a failover or deletion. */
const EXTRA_FEATURE_CHANCES: Partial<Record<Feature, number>> = {
  crashes: 0.5,
  'delete-records': 0.4,
  tails: 0.25,
  damage: 0.25,
  unclean: 0.12,
  reassign: 0.15
}

const THROTTLED_BYTES_PER_SECOND = 3_000
/** Workloads write more than the usual throttle lets through, so a replica would never catch up. */
const THROTTLED_BYTES_PER_SECOND_WITH_WORKLOADS = 60_000

/** No racks, racks of equal size, racks of unequal size, and a second rack that only joining brokers are in. */
const RACK_LAYOUTS = ['', '', 'abababab', 'abcabcde', 'abaaabab', 'aaabbbab']

const TIGHT_QUEUE_LIMITS = {
  'group.share.partition.max.waiting.records': '150',
  'group.share.partition.max.blocked.records': '100',
  'message.max.bytes': '2048'
}

export interface Plan {
  readonly features: readonly Feature[]
  readonly brokers: number
  /** One letter per broker id. Empty if the brokers have no racks. */
  readonly racks: string
  /** `replica.rebalance.max.moves` */
  readonly movesMax: number
  /** `replica.rebalance.bytes.per.second` */
  readonly moveBytesPerSecond: number
  /** `follower.replication.throttled.rate`, which applies with the feature `throttle`. */
  readonly throttledBytesPerSecond: number
  readonly episodes: number
  /** Whether the run ends with the checks of an idle cluster's latency and traffic. */
  readonly checksService: boolean
  /** Starts the names of the operator's topics. */
  readonly topicPrefix: string
  readonly delayMsMax: number
  readonly diskMsMax: number
  readonly hasFaultSites: boolean
  /** The probability that an event coincides with a pause or network partition too short to cause a failover. */
  readonly glitchChance: number
  /** The probability of a progress check after an event. Usually low, because the check repairs some faults. */
  readonly progressChance: number
  /** `min.insync.replicas` in the brokers' configuration. Null if it is not set. */
  readonly staticMinIsr: number | null
  /** `replica.lag.time.max.ms` */
  readonly lagMsMax: number
  /** How often recovery points are written. */
  readonly checkpointMs: number
  /** The brokers' highest inter-broker protocol version until they are upgraded. Null means the latest. */
  readonly version: number | null
  /** Whether topics may use `flush.policy=os`. Such a seed has no power losses, which that policy does not cover. */
  readonly mayLoseUnflushed: boolean
  /** Whether `replica.push.enable` is off. Few records are fetched otherwise. */
  readonly isFetchOnly: boolean
  /** Overrides the size limit of a follower's fetch, unless null. */
  readonly fetchBytesMax: number | null
  /** `log.cleaner.replica.wait.max.ms` */
  readonly purgeWaitMsMax: number
  /** Whether `__consumer_offsets` has one replica. Its coordinator then responds without asking the controller. */
  readonly hasSingleOffsetsReplica: boolean
  /** The most by which a broker's wall clock differs from that of the clients. */
  readonly clockSkewMs: number
  /** Sets limits so low that a queue's backlog reaches them, and that a share state write holds only a few pages. */
  readonly hasTightQueueLimits: boolean
  /** `offsets.commit.timeout.ms`. With a short one, a coordinator's writes fail while their records stay in its log. */
  readonly commitTimeoutMs: number
  /** `connections.max.reauth.ms` */
  readonly reauthMs: number
  /** The transaction version of the workload `exactly-once`. In version 1, its producers identify topics by name. */
  readonly processorVersion: 1 | 2
  /** Runs on every machine for the whole seed. It counts as no fault, so every check of progress applies. */
  readonly scanner: Scanner | null
}

export interface FeatureChoice {
  /** Replaces the seed's own features. */
  readonly only?: readonly Feature[] | undefined
  readonly with?: readonly Feature[] | undefined
  readonly without?: readonly Feature[] | undefined
}

export function drawPlan(seed: number, choice: FeatureChoice): Plan {
  const random = new Random(seed).fork('plan')
  const triple = TRIPLES[seed % TRIPLES.length] ?? []
  const extras = FEATURES.filter(feature => random.chance(EXTRA_FEATURE_CHANCES[feature] ?? 0))
  // Protocol versions differ most in how they treat a bad disk.
  if (triple.includes('old-version') && random.chance(0.5)) extras.push('damage')
  // A deleted topic has more files to fsync if it can be undeleted.
  if (triple.includes('wide') && random.chance(0.5)) extras.push('undelete')
  const independent = INDEPENDENT_FEATURES.filter(each => random.fork(each).chance(INDEPENDENT_CHANCES[each]))
  const drawn = [...(choice.only ?? [...triple, ...extras, ...independent]), ...(choice.with ?? [])]
  const features = [...FEATURES, ...INDEPENDENT_FEATURES].filter(
    feature => drawn.includes(feature) && choice.without?.includes(feature) !== true
  )
  const forWorkloads = random.fork('workloads')
  const has = (...any: readonly Feature[]): boolean => any.some(feature => features.includes(feature))
  const hasWorkloads = features.some(feature => feature in WORKLOAD_CHANCES)
  const throttledBytesPerSecond = hasWorkloads ? THROTTLED_BYTES_PER_SECOND_WITH_WORKLOADS : THROTTLED_BYTES_PER_SECOND
  // A cluster that balances starts small, so that brokers can join.
  const brokerCounts = has('balance') ? [1, 2, 2, 3, 3, 3, 3, 4] : [1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5]
  return {
    features,
    // Several replicas can be down only while other brokers keep the metadata quorum.
    brokers: random.pick(has('unclean', 'rollback') ? [4, 5, 5, 5] : brokerCounts),
    racks: has('balance') ? random.pick(RACK_LAYOUTS) : '',
    movesMax: has('balance') ? random.pick([1, 2, 10]) : 10,
    moveBytesPerSecond: has('balance') && random.chance(0.5) ? throttledBytesPerSecond : 2 ** 25,
    throttledBytesPerSecond,
    // Each round of balancing waits 12 s, which makes its episodes long.
    episodes: random.pick(has('balance') ? [1] : [1, 2]),
    checksService: random.fork('service').chance(0.5),
    topicPrefix: 't',
    delayMsMax: random.pick([1, 1, 3, 10, 20]),
    diskMsMax: random.pick([1, 5, 30]),
    hasFaultSites: random.chance(0.6),
    glitchChance: random.pick([0, 0.2, 0.6]),
    progressChance: random.pick([0, 0, 0.05, 0.3]),
    staticMinIsr: has('configs') ? random.pick([null, null, 1, 2]) : null,
    lagMsMax: has('throttle', 'bandwidth') ? 30_000 : random.pick([1_000, 30_000, 30_000]),
    checkpointMs: random.pick([700, 60_000]),
    version: has('old-version') ? random.pick([0, 0, 1, 2]) : null,
    mayLoseUnflushed:
      !has('restore') && random.chance(has('configs', 'old-version') ? 0.35 : has('transactions') ? 0.2 : 0.04),
    // With one batch per fetch, a follower would never catch up with a share group's state.
    fetchBytesMax: has('bandwidth')
      ? null
      : random.pick([null, null, has('queues', 'share-groups', 'fates') ? 6_000 : 600]),
    isFetchOnly: !has('push') && new Random(seed).fork('push').chance(0.35),
    purgeWaitMsMax: random.pick([-1, 700]),
    hasSingleOffsetsReplica: has('undelete') && !has('damage', 'metadata-damage', 'rollback') && random.chance(0.3),
    // The checks of a queue and of a backup's age allow for the skew, so a large one would blunt them.
    clockSkewMs: has('clock-skew') ? forWorkloads.pick(has('queues', 'restore') ? [300] : [300, 5_000, 120_000]) : 0,
    // A classic group stores all its assignments in one batch, which can exceed the tight `message.max.bytes`.
    hasTightQueueLimits: has('queues') && forWorkloads.chance(0.3) && !has('groups', 'exactly-once'),
    commitTimeoutMs: has('registry', 'groups', 'exactly-once') ? forWorkloads.pick([200, 5_000, 5_000]) : 5_000,
    reauthMs: forWorkloads.pick([0, 3_000]),
    processorVersion: has('exactly-once') ? forWorkloads.pick([1, 2, 2] as const) : 2,
    scanner: has('held-files') ? drawScanner(new Random(seed).fork('scanner')) : null
  }
}

function drawScanner(random: Random): Scanner | null {
  if (random.chance(0.5)) return null
  return { share: random.pick(['truncate', 'write', 'read', 'none'] as const), holdMs: random.pick([20, 50]) }
}

export function settingsOf({
  features,
  movesMax,
  moveBytesPerSecond,
  throttledBytesPerSecond,
  staticMinIsr,
  checkpointMs,
  lagMsMax,
  isFetchOnly,
  purgeWaitMsMax,
  hasSingleOffsetsReplica,
  hasTightQueueLimits,
  commitTimeoutMs
}: Plan): Record<string, string> {
  return {
    ...QUEUE_SETTINGS,
    ...GROUP_SETTINGS,
    ...(features.includes('sasl') && AUTHORIZER_SETTINGS),
    ...(hasTightQueueLimits && TIGHT_QUEUE_LIMITS),
    'auto.create.topics.enable': 'false',
    'offsets.commit.timeout.ms': String(commitTimeoutMs),
    'delete.topic.retention.ms':
      features.includes('undelete') || features.includes('queue-operations') ? '3600000' : '0',
    'log.cleaner.backoff.ms': '300',
    'log.cleaner.io.buffer.size': '4096',
    'log.cleaner.replica.wait.max.ms': String(purgeWaitMsMax),
    'log.retention.check.interval.ms': '500',
    'log.flush.offset.checkpoint.interval.ms': String(checkpointMs),
    'replica.rebalance.bytes.per.second': String(moveBytesPerSecond),
    'replica.rebalance.interval.ms': '300',
    'replica.rebalance.max.moves': String(movesMax),
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'replica.lag.time.max.ms': String(lagMsMax),
    'replica.push.enable': String(!isFetchOnly),
    ...(hasSingleOffsetsReplica && { 'offsets.topic.replication.factor': '1' }),
    ...(staticMinIsr !== null && { 'min.insync.replicas': String(staticMinIsr) }),
    ...(features.includes('damage') && { 'log.scrub.interval.ms': '3000' }),
    ...(features.includes('throttle') && { 'follower.replication.throttled.rate': String(throttledBytesPerSecond) }),
    ...(features.includes('log-dirs') && { 'log.dirs': '/data,/second' })
  }
}
