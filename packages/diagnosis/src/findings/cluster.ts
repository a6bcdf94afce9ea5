// Findings about the cluster as a whole: lost brokers, the metadata quorum, replication and clock skew.
import { counted, formatBytes, formatDuration, listed, toolsFor } from '@streambus/base/format'
import { holdMsOf } from './causes.ts'
import { aboutBroker, CLUSTER, EXAMPLES_MAX, finding, type Observation, REPEATS_MIN } from './finding.ts'
import { countedPartitions, userPartitions } from './partition-counts.ts'
import { THRESHOLDS } from './thresholds.ts'

export const FAILURE_WINDOW_MS = 10 * 60_000
/** A broker no longer counts as failing repeatedly when its last failure is this old. */
const STABLE_MS = 2 * 60_000
/** The time that a broker gets to restart after a controlled shutdown, and then again to catch up. */
const RESTART_MS = 5 * 60_000
/** The hold time of a reassignment whose throttle is below the write rate. Measuring that rate takes 10 s too. */
const THROTTLED_MS = 25_000
const CANCEL = 'cancel the reassignment, which deletes the new replicas and keeps the original ones'

export interface BrokerLiveness {
  readonly id: number
  /** The host that the broker advertises. */
  readonly host?: string
  /** `stopped`: in or after a controlled shutdown, or still starting. `failed`: fenced for any other reason. */
  readonly state: 'live' | 'stopped' | 'failed'
  /** How long ago the state changed; Infinity if no change was observed. */
  readonly stateAgeMs: number
  /** The broker has not yet rejoined all its ISRs since it became live. */
  readonly isCatchingUp: boolean
  /** How long ago each failure within FAILURE_WINDOW_MS occurred. */
  readonly failureAgesMs: readonly number[]
}

export function livenessFindings(broker: BrokerLiveness, hasResponded: boolean): Observation[] {
  const { id, state, failureAgesMs } = broker
  const findings: Observation[] = []
  if (failureAgesMs.length >= REPEATS_MIN && Math.min(...failureAgesMs) < STABLE_MS) {
    findings.push(
      finding({
        ...aboutBroker(id),
        cause: 'broker-restarting',
        title: `Broker ${id} keeps failing`,
        evidence: ['It has crashed or become unreachable repeatedly.'],
        next: 'Check its log, and look for OOM kills, a failing liveness probe or an unstable network.'
      })
    )
  }
  if (state === 'failed')
    findings.push(brokerDown(broker, 'It crashed or became unreachable, and the controller fenced it.'))
  else if (state === 'stopped') {
    findings.push({ ...brokerDown(broker, 'It was shut down, or has not finished starting.'), holdMs: RESTART_MS })
  } else if (!hasResponded) {
    findings.push(
      confirmed(
        finding({
          ...aboutBroker(id),
          cause: 'broker-unresponsive',
          title: `Broker ${id} does not respond`,
          evidence: ['It is not fenced, but inter-broker requests to it time out.'],
          next: 'Check its CPU load, its log and the network between the brokers.'
        })
      )
    )
  }
  return findings
}

/**
 * Makes a finding wait for its hold time even as a consequence, which otherwise opens with its cause. After a network
 * partition ends, the requests of the broker that was cut off still time out once.
 */
function confirmed(observation: Observation): Observation {
  return { ...observation, holdMs: holdMsOf(observation.cause) }
}

function brokerDown({ id, host }: BrokerLiveness, evidence: string): Observation {
  return finding({
    ...aboutBroker(id),
    cause: 'broker-down',
    title: `Broker ${id} is down`,
    evidence: [evidence],
    next: `Check its log and its network${host === undefined ? '' : ` on ${host}`}, and restart it.`
  })
}

export interface QuorumLoss {
  readonly brokerId: number
  readonly voters: readonly number[]
  readonly brokers: readonly BrokerLiveness[]
  readonly unreachable: readonly number[]
}

/** The findings of a broker that reaches no active controller, either directly or through another broker. */
export function quorumFindings({ brokerId, voters, brokers, unreachable }: QuorumLoss): Observation[] {
  const lostVoters = voters.filter(id => unreachable.includes(id))
  const reachable = `${voters.length - lostVoters.length} of ${counted(voters.length, 'voter')}`
  const isAlone = unreachable.length > 0 && unreachable.length === brokers.length - 1
  const quorumLost = finding({
    cause: 'quorum-lost',
    severity: 'critical',
    subject: CLUSTER,
    brokers: lostVoters,
    title: isAlone ? `Broker ${brokerId} reaches no other broker` : 'The cluster has no active controller',
    evidence: [
      `Broker ${brokerId} reaches ${reachable}, and the metadata quorum needs ${Math.floor(voters.length / 2) + 1}.`,
      ...(isAlone ? ['Either all other brokers are down, or a network partition has isolated it.'] : []),
      'Without a quorum, partitions cannot fail over, and topics cannot be changed.'
    ],
    next:
      lostVoters.length === 0
        ? 'Check the logs and the disks of the voters.'
        : `Start broker ${lostVoters.join(', ')}, or repair the network between the brokers.`
  })
  // A broker that reaches no other may be the isolated one, so it reports only the brokers that were already fenced.
  const down = brokers.filter(({ id, state }) => unreachable.includes(id) && !(isAlone && state === 'live'))
  const evidence = `It does not respond to broker ${brokerId}.`
  return [quorumLost, ...down.map(broker => confirmed(brokerDown(broker, evidence)))]
}

/** A partition that is offline, or has replicas outside its ISR. */
export interface UnhealthyPartition {
  readonly topic: string
  readonly index: number
  readonly isOffline: boolean
  readonly isUnderMinIsr: boolean
  /** The replicas outside the ISR, or all replicas of an offline partition. Excludes `adding`. */
  readonly missing: readonly number[]
  /** The replicas that a reassignment is still copying. */
  readonly adding: readonly number[]
  readonly leader?: number
  readonly replicationFactor?: number
  readonly minIsr?: number
}

const PARTITION_RULES = [
  {
    cause: 'partitions-offline',
    severity: 'critical',
    applies: (each: UnhealthyPartition) => each.isOffline,
    state: 'offline',
    effect: 'Producers and consumers get errors for',
    next: 'Start a broker that holds a replica. `streambus cluster status` lists the options if its data is lost; they can lose records.'
  },
  {
    cause: 'under-min-isr',
    severity: 'critical',
    applies: (each: UnhealthyPartition) => !each.isOffline && each.isUnderMinIsr,
    state: 'below min.insync.replicas',
    effect: 'Writes with acks=all are rejected for',
    next: 'Start or repair the brokers whose replicas are out of sync.'
  },
  {
    cause: 'under-replicated',
    severity: 'warning',
    applies: (each: UnhealthyPartition) => !each.isOffline && each.missing.length > 0,
    state: 'under-replicated',
    effect: 'Replicas are missing from the ISR of',
    next: 'Do not stop another broker until the replicas are in sync again.'
  }
] as const

/** `inSyncLeadersOf` lists the other brokers that lead a partition whose ISR includes the given broker. */
export function partitionFindings(
  partitions: readonly UnhealthyPartition[],
  brokers: readonly BrokerLiveness[],
  inSyncLeadersOf: (id: number) => readonly number[] = () => []
): Observation[] {
  const findings = PARTITION_RULES.flatMap(({ applies, state, effect, ...rule }) => {
    const matches = partitions.filter(applies)
    if (matches.length === 0) return []
    const verb = (userPartitions(matches).length || matches.length) === 1 ? 'is' : 'are'
    return finding({
      ...rule,
      ...aboutPartitions(effect, matches),
      subject: CLUSTER,
      title: `${countedPartitions(matches)} ${verb} ${state}`,
      brokers: [...new Set(matches.flatMap(({ missing }) => missing))].sort((a, b) => a - b)
    })
  })
  return [...findings, ...brokers.flatMap(broker => followerFindings(broker, partitions, inSyncLeadersOf))]
}

function followerFindings(
  broker: BrokerLiveness,
  partitions: readonly UnhealthyPartition[],
  inSyncLeadersOf: (id: number) => readonly number[]
): Observation[] {
  const { id, state, stateAgeMs } = broker
  if (state !== 'live') {
    const waiting = partitions.filter(({ adding }) => adding.includes(id))
    return stalledReassignment(id, waiting)
  }
  const lagging = partitions.filter(({ isOffline, missing }) => !isOffline && missing.includes(id))
  if (lagging.length === 0) return []
  const { evidence, topics } = aboutPartitions('It is running, but is outside the ISR of', lagging)
  const leader = lagging[0]?.leader
  const others = leader !== undefined && lagging.every(each => each.leader === leader) ? inSyncLeadersOf(id) : []
  const comparison = others.length > 0 &&
    !others.some(other => other === leader) && {
      evidence: [...evidence, `It lags only behind broker ${leader}, and is in sync with broker ${others.join(', ')}.`],
      next: `Check the network between brokers ${id} and ${leader}, and the logs of both.`
    }
  return [
    finding({
      ...aboutBroker(id),
      evidence,
      topics,
      ...(broker.isCatchingUp && stateAgeMs < RESTART_MS && { holdMs: RESTART_MS }),
      cause: 'replica-lagging',
      title: `Broker ${id} is out of sync in ${countedPartitions(lagging)}`,
      next: 'Check its disk, its log, its network connection to the leaders, and any replication throttle.',
      ...comparison
    })
  ]
}

export type PartitionName = Pick<UnhealthyPartition, 'topic' | 'index' | 'replicationFactor' | 'minIsr'>

/** The recent bytes per second of the replicas that a reassignment adds to a broker. */
export interface CopyRates {
  /** The growth of the leaders' logs. */
  readonly written: number
  readonly copied: number
  /** The broker's `follower.replication.throttled.rate`. */
  readonly throttle: number
}

/** `rates` is set if the replicas are copied, but no faster than producers write. */
export function stalledReassignment(
  id: number,
  partitions: readonly PartitionName[],
  rates?: CopyRates
): Observation[] {
  if (partitions.length === 0) return []
  const perSecond = (bytes: number): string => `${formatBytes(Math.round(bytes))}/s`
  const isThrottled = rates !== undefined && rates.throttle <= rates.written
  const limit = isThrottled ? `is throttled to ${perSecond(rates.throttle)}` : `copies ${perSecond(rates?.copied ?? 0)}`
  const text = rates && `It ${limit}, but producers write ${perSecond(rates.written)} to`
  return [
    finding({
      ...aboutBroker(id),
      ...aboutPartitions(text ?? 'It is copying no records of', partitions),
      ...(isThrottled && { holdMs: THROTTLED_MS }),
      cause: 'reassignment-stalled',
      title: `The reassignment of ${countedPartitions(partitions)} to broker ${id} makes no progress`,
      next: isThrottled
        ? `Raise follower.replication.throttled.rate of broker ${id} above the write rate, or ${CANCEL}.`
        : `Check that broker and the replication throttle, or ${CANCEL}.`
    })
  ]
}

/** The topics of the partitions, and a sentence that begins with `text` and describes the first few. */
export function aboutPartitions(
  text: string,
  partitions: readonly PartitionName[]
): Pick<Observation, 'evidence' | 'topics'> {
  const own = userPartitions(partitions)
  const named = own.length > 0 ? own : partitions
  const internal = named.length < partitions.length ? ` (+${partitions.length - named.length} internal)` : ''
  const valuesOf = (key: 'replicationFactor' | 'minIsr'): string =>
    [...new Set(named.slice(0, EXAMPLES_MAX).flatMap(each => each[key] ?? []))].join(' or ')
  const factors = valuesOf('replicationFactor')
  const minimums = valuesOf('minIsr')
  const minIsr = minimums === '1' ? '' : ` and min.insync.replicas ${minimums}`
  const names = listed(
    named.map(({ topic, index }) => `${topic}-${index}`),
    EXAMPLES_MAX
  )
  return {
    evidence: [`${text} ${names}${internal}${factors && `, with replication factor ${factors}${minIsr}`}.`],
    topics: [...new Set([...own, ...partitions].map(({ topic }) => topic))]
  }
}

/** `offsetsMs`: how far each broker's clock is ahead of one reference clock. The median counts as the correct time. */
export function clockFindings(offsetsMs: ReadonlyMap<number, number>): Observation[] {
  const medianMs = [...offsetsMs.values()].sort((a, b) => a - b)[(offsetsMs.size - 1) >> 1] ?? 0
  return [...offsetsMs].flatMap(([id, offsetMs]) => {
    const skewMs = Math.abs(offsetMs - medianMs)
    if (skewMs < THRESHOLDS.clockSkewMs.warning) return []
    return finding({
      ...aboutBroker(id),
      cause: 'clock-skew',
      title: `The clock of broker ${id} is ${formatDuration(skewMs)} ${offsetMs > medianMs ? 'ahead' : 'behind'}`,
      evidence: [`It differs from the median of ${offsetsMs.size} brokers. Timestamps and retention depend on it.`],
      next: `Synchronize the clocks with NTP (${toolsFor('timeSync')}).`
    })
  })
}
