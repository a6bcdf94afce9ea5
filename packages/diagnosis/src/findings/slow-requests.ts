// Says where the time of slow requests went, and finds the broker that is slower than its peers.
import { formatDuration, toolsFor } from '@streambus/base/format'
import { holdMsOf } from './causes.ts'
import type { BrokerReach, CommitWait, RequestStage, SlowRequests } from './client-facts.ts'
import { aboutBroker, finding, type Observation, REPEATS_MIN } from './finding.ts'
import { sum } from './interval-counts.ts'

/** A broker is the slow one if this share of the slow writes waits for it. */
const WAIT_SHARE_MIN = 0.6
/** No broker stands out if a second one has this share of the first one's waits, as with 95 against 100. */
const RUNNER_UP_SHARE_MAX = 0.9
/** Longer than a round trip between continents. */
const ROUND_TRIP_MS_MAX = 350

/** What the time was spent on, and the next step while no other finding explains it. */
const STAGES: Readonly<Record<RequestStage, readonly [activity: string, next: string]>> = {
  throttle: ['throttled by a quota', "Reduce the client's traffic, or raise its quota (`streambus quota list`)."],
  queue: [
    'behind earlier requests of the same connection',
    'Let the client send fewer and larger requests, and use separate connections to produce and to fetch.'
  ],
  local: [
    'in the broker, on CPU or disk',
    "The cause is unknown. Check the brokers' CPU and disks, and the log event slow_request."
  ],
  commit: [
    'waiting for the fsync, the followers or the controller',
    'The cause is unknown. Check the disks and the network of all brokers. If this latency is normal here, raise slo.produce.latency.ms.'
  ]
}

const WAITS: Readonly<Record<CommitWait['role'], readonly [activity: string, next: string]>> = {
  follower: ['for it as a follower', 'its network, its disk and its CPU'],
  disk: ['for its own fsync', `its disk (${toolsFor('diskLoad')})`],
  links: ['for all its followers at once', 'the network between it and the other brokers']
}

export function slownessOf({ meanMs, usualMs, stage, stageShare }: SlowRequests): string {
  const usual = usualMs === null ? '' : ` instead of ${formatDuration(usualMs)}`
  const where = `${Math.round(100 * stageShare)} % of that ${STAGES[stage]?.[0] ?? stage}`
  return `took ${formatDuration(meanMs)} on average${usual}, and spent ${where}`
}

export function slownessRemedy({ stage }: SlowRequests): string {
  return (STAGES[stage] ?? STAGES.local)[1]
}

/**
 * Finds the brokers with a slow network, which a broker's own latencies show only if it replicates. `roundTripsMs` has
 * the time of a trivial request from broker `ownId` to each peer. If all peers seem slow, `ownId` is the slow one.
 */
export function roundTripFindings(ownId: number, roundTripsMs: ReadonlyMap<number, number>): Observation[] {
  const peers = [...roundTripsMs].filter(([id]) => id !== ownId)
  const slow = peers.filter(([, ms]) => ms >= ROUND_TRIP_MS_MAX)
  const isOwn = slow.length > 1 && slow.length === peers.length
  return slow.slice(0, isOwn ? 1 : undefined).map(([peer, ms]) => {
    const [id, other] = isOwn ? [ownId, 'another broker'] : [peer, `broker ${ownId}`]
    return finding({
      ...aboutBroker(id),
      cause: 'broker-slow',
      title: `Broker ${id} responds slowly`,
      evidence: [`A round trip between it and ${other} takes ${formatDuration(ms)}.`],
      next: `Check ${WAITS.links[1]}.`,
      holdMs: holdMsOf('broker-unresponsive')
    })
  })
}

/** At most one finding. Its brokers include the leaders whose writes wait, so that it explains their slow requests. */
export function slowBrokerFindings(brokers: readonly BrokerReach[]): Observation[] {
  const waits = brokers.flatMap(({ id, commitWaits }) => commitWaits.map(wait => ({ ...wait, leader: id })))
  const samplesOf = (list: readonly CommitWait[]): number => sum(list.map(({ samples }) => samples))
  const heaviestFirst = <Wait extends CommitWait>(groups: Map<unknown, Wait[]>): Wait[][] =>
    [...groups.values()].sort((a, b) => samplesOf(b) - samplesOf(a))
  const [slowest = [], runnerUp = []] = heaviestFirst(Map.groupBy(waits, ({ broker }) => broker))
  const total = sum(brokers.map(({ commitSamples }) => commitSamples))
  const share = samplesOf(slowest) / total
  const roles = heaviestFirst(Map.groupBy(slowest, ({ role }) => role))
  const main = roles[0]?.[0]
  if (main === undefined || total < REPEATS_MIN || share < WAIT_SHARE_MIN) return []
  if (samplesOf(runnerUp) >= RUNNER_UP_SHARE_MAX * samplesOf(slowest)) return []
  const textsOf = ({ role }: CommitWait) => WAITS[role] ?? WAITS.follower
  const id = main.broker
  const byRole = roles.map(list => {
    const leaders = list.map(({ leader }) => leader).join(' and ')
    return `Writes to broker ${leaders} wait ${textsOf(list[0] as CommitWait)[0]}.`
  })
  const isNetwork = slowest.some(({ role }) => role === 'links') && slowest.every(({ role }) => role !== 'disk')
  const isDisk = slowest.some(({ role }) => role === 'disk') && slowest.every(({ role }) => role !== 'links')
  const suspect = isNetwork ? WAITS.links : isDisk ? WAITS.disk : WAITS.follower
  return [
    finding({
      ...aboutBroker(id),
      cause: 'broker-slow',
      title: `Broker ${id} slows down writes`,
      evidence: [`${Math.round(100 * share)} % of the slow writes waited because of broker ${id}.`, ...byRole],
      next: `Check ${suspect[1]}.`,
      brokers: [...new Set([id, ...slowest.map(({ leader }) => leader)])],
      needsConsequence: true
    })
  ]
}
