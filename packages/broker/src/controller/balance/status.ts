// Describes the replica balancer's progress and the brokers' load to an operator. Works on any broker.
import type { BalanceStatus, BrokerLoad } from '@streambus/admin/changes'
import type { MetadataImage } from '../../metadata/image.ts'
import { pinnedPartitions } from './commands.ts'
import {
  BALANCE_SWITCH,
  type BalanceSettings,
  balanceThrottle,
  balanceVersionProblem,
  isBalanceEnabled
} from './settings.ts'
import { allPartitions, type BalanceSurvey, readSizes, type SizeSource, surveyBalance, totalBytes } from './survey.ts'

export type { BalanceStatus }

type Verdict = Pick<BalanceStatus, 'state' | 'reason' | 'message'>

export function balanceStatus(image: MetadataImage, settings: BalanceSettings): BalanceStatus {
  const survey = surveyBalance(image, settings)
  const isEnabled = isBalanceEnabled(image, settings)
  const isIdle = survey.task === null && survey.running.length === 0
  const remaining = isIdle && !image.balance.isPending ? { moves: 0, bytes: 0 } : image.balance.remaining
  const pinnedCount = [...image.topics()].reduce((sum, topic) => sum + pinnedPartitions(topic).length, 0)
  return {
    ...(isIdle ? idleVerdict(image, isEnabled, pinnedCount) : activeVerdict(image, survey)),
    isEnabled,
    runningMoves: survey.running.length,
    movesLeft: remaining?.moves ?? null,
    bytesLeft: remaining?.bytes ?? null,
    bytesPerSecond: balanceThrottle(image, settings),
    pinnedPartitions: pinnedCount,
    drainingPartitions: survey.drainingPartitions
  }
}

function idleVerdict(image: MetadataImage, isEnabled: boolean, pinnedCount: number): Verdict {
  if (!isEnabled) {
    const message = balanceVersionProblem(image) ?? `balancing is paused: set ${BALANCE_SWITCH}=true to resume it`
    return { state: 'paused', reason: null, message }
  }
  const pins = '; partitions that were assigned explicitly or before metadata.version 30 stay until they are unpinned'
  return { state: 'balanced', reason: null, message: `no moves are pending${pinnedCount > 0 ? pins : ''}` }
}

function activeVerdict(image: MetadataImage, survey: BalanceSurvey): Verdict {
  const { task, running, downIds, fullIds, otherReassignments } = survey
  const { remaining, moves, leavingIds, lowSpaceIds = [] } = image.balance
  const waiting = (reason: Verdict['reason'], message: string): Verdict => ({ state: 'waiting', reason, message })
  const goal = task === 'drain' ? `off broker ${leavingIds.join(', ')}` : 'to balance the brokers'
  const moving: Verdict = { state: 'moving', reason: null, message: `replicas are moving ${goal}` }
  if (downIds.length > 0) {
    const remedy = `start it or, if it will not return, run \`streambus cluster leave ${downIds[0]}\``
    return waiting('broker-down', `broker ${downIds[0]} is down: ${remedy}`)
  }
  if (running.length > 0) return moving
  if (otherReassignments > 0)
    return waiting('other-reassignments', 'other reassignments must complete first: see `streambus cluster status`')
  if (remaining === null) return waiting('planning', 'the controller plans the moves once no broker has just started')
  if (moves.length > 0) return moving
  if (fullIds.length > 0) return waiting('disk-full', `a disk of broker ${fullIds.join(', ')} is full: free some space`)
  if (lowSpaceIds.length > 0) {
    const problem = `the remaining replicas do not fit on the disk of broker ${lowSpaceIds.join(', ')}`
    return waiting('disk-full', `${problem}: free some space or add a broker; after raising a disk quota, restart it`)
  }
  const isUnderReplicated = [...image.topics()].some(({ partitions }) =>
    partitions.some(({ isr, replicas }) => isr.length < replicas.length)
  )
  return isUnderReplicated ? waiting('under-replicated', 'under-replicated partitions must catch up first') : moving
}

/** The load of each registered broker, by id. A replica that is being moved counts on both brokers. */
export async function brokerLoads(image: MetadataImage, source: SizeSource | null): Promise<BrokerLoad[]> {
  const sizeOf = source && (await readSizes(image, source, allPartitions(image)))
  const hosted = [...image.topics()].flatMap(({ id: topicId, partitions }) =>
    partitions.flatMap(({ index, leader, replicas }) =>
      replicas.map(brokerId => ({ topicId, index, leader, brokerId }))
    )
  )
  const replicasByBroker = Map.groupBy(hosted, ({ brokerId }) => brokerId)
  const loads = Array.from(image.brokers.values(), ({ nodeId: brokerId, rack }): BrokerLoad => {
    const replicas = replicasByBroker.get(brokerId) ?? []
    return {
      brokerId,
      rack,
      isLeaving: image.balance.leavingIds.includes(brokerId),
      replicas: replicas.length,
      leaders: replicas.filter(({ leader }) => leader === brokerId).length,
      sizeBytes: totalBytes(replicas.map(each => sizeOf?.(each, brokerId)))
    }
  })
  return loads.sort((a, b) => a.brokerId - b.brokerId)
}
