// Chooses for each simulation seed which kinds of fault occur, and how often.
import type { Random } from './kit/random.ts'

const GENERAL_KINDS = [
  'delay',
  'loss',
  'duplicate',
  'late-duplicate',
  'stop',
  'kill',
  'power-cut',
  'slow-sync',
  'slow-load',
  'disk-full',
  'sync-error',
  'member-crash',
  'member-leave',
  'member-stall',
  'static',
  'double-instance',
  'admin',
  'delete-group',
  'delete-offsets',
  'tool-commit',
  'idle-group'
] as const

/** Faults that apply only to groups with KIP-848 members. */
const CONSUMER_KINDS = [
  'old-version',
  'regex',
  'resubscribe',
  'slow-poll',
  'slow-revoke',
  'hung-revoke',
  'restart-as-other',
  'cooperative',
  'new-partitions'
] as const

/** These use a separate random generator, so that they do not change the other faults of a seed. */
const TOPIC_KINDS = ['passing-topic'] as const

/** Each seed enables a random subset of these faults, at random rates (swarm testing). */
export const FAULT_KINDS = [...GENERAL_KINDS, ...CONSUMER_KINDS, ...TOPIC_KINDS] as const

export type FaultKind = (typeof FAULT_KINDS)[number]

export const SESSION_MS_MAX = 10_000
export const REBALANCE_MS_MAX = 12_000

/** A `mixed` group switches between the two protocols, as in a migration. */
export const GROUP_PROTOCOLS = ['classic', 'consumer', 'mixed'] as const
export type GroupProtocol = (typeof GROUP_PROTOCOLS)[number]

export interface Swarm {
  /** The rate of each fault, from 0 (disabled) to 1 (the maximum). */
  readonly rates: Readonly<Record<FaultKind, number>>
  readonly groupCount: number
  readonly membersPerGroup: number
  readonly partitionCount: number
  readonly offsetsPartitionCount: number
  readonly initialRebalanceDelayMs: number
  /** The duration of the fault phase. */
  readonly troubleMs: number
  /** The protocol of each group. */
  readonly protocols: readonly GroupProtocol[]
  readonly consumerSessionTimeoutMs: number
  readonly consumerHeartbeatMs: number
  /** The partition count of the topic that only KIP-848 members subscribe to. With 0, the topic does not exist. */
  readonly otherPartitionCount: number
}

export interface SwarmLimits {
  /** The fault kinds to disable. This does not change the random numbers of the others. */
  readonly without: ReadonlySet<FaultKind>
  /** Forces the protocol of all groups. With null, each group gets a random one. */
  readonly protocol: GroupProtocol | null
}

export function drawSwarm(root: Random, { without, protocol }: SwarmLimits): Swarm {
  const random = root.fork('swarm')
  const isQuiet = random.chance(0.05)
  const rates = {} as Record<FaultKind, number>
  const drawRates = (kinds: readonly FaultKind[], from: Random): void => {
    for (const kind of kinds) {
      const isOn = from.chance(0.6)
      const rate = from.pick([0.1, 0.3, 1])
      rates[kind] = isOn && !isQuiet && !without.has(kind) ? rate : 0
    }
  }
  drawRates(GENERAL_KINDS, random)
  const general = {
    groupCount: random.pick([1, 1, 2, 3]),
    membersPerGroup: random.between(1, 5),
    partitionCount: random.between(1, 6),
    offsetsPartitionCount: random.pick([1, 2, 3]),
    initialRebalanceDelayMs: random.pick([0, 500, 3_000]),
    troubleMs: random.between(40_000, 100_000)
  }
  // A separate generator, so that the KIP-848 choices do not affect seeds that have only classic groups.
  const consumer = root.fork('swarm of the consumer protocol')
  drawRates(CONSUMER_KINDS, consumer)
  drawRates(TOPIC_KINDS, root.fork('swarm of what came later'))
  const isClassic = consumer.chance(0.2)
  const protocols = Array.from({ length: general.groupCount }, () => {
    const drawn = consumer.pick(['classic', 'consumer', 'consumer', 'mixed', 'mixed'] as const)
    return protocol ?? (isClassic ? 'classic' : drawn)
  })
  const consumerSessionTimeoutMs = consumer.between(6_000, SESSION_MS_MAX)
  const consumerHeartbeatMs = consumer.pick([500, 1_000, 2_000])
  const otherPartitionCount = consumer.pick([0, 1, 2, 4])
  const isOtherWanted = protocols.some(each => each !== 'classic')
  return {
    rates,
    ...general,
    protocols,
    consumerSessionTimeoutMs,
    consumerHeartbeatMs,
    otherPartitionCount: isOtherWanted ? otherPartitionCount : 0
  }
}
