import type { ErrorName } from '@streambus/protocol'
import { describe } from 'vitest'
import { alterInSync, type IsrChangeRequest } from '../../../src/controller/alter-partition.ts'
import {
  type Cluster,
  complete,
  EPOCHS,
  EVERY_TRANSITION,
  electorateOf,
  MIN_ISRS,
  minIsr,
  REPLICAS,
  statesOf,
  type Transition
} from './partitions.ts'
import { among, BOOLEANS, except, isSameSet, isSubset, product, subsets, testAll } from './properties.ts'

/** Broker 4 is not a replica. */
const BROKERS = [...REPLICAS, 4]

interface Case extends Transition {
  readonly request: IsrChangeRequest
  readonly cluster: Cluster
  readonly error: ErrorName | null
}

function* cases(requests: readonly IsrChangeRequest[], clusters: readonly Cluster[]): Generator<Case> {
  for (const cluster of clusters) {
    const electorate = electorateOf(cluster)
    for (const before of statesOf(REPLICAS)) {
      for (const request of requests) {
        const result = alterInSync(before, request, electorate)
        const isError = typeof result === 'string'
        yield { before, request, cluster, error: isError ? result : null, after: isError ? before : result }
      }
    }
  }
}

function requestsWith(leaderEpoch: readonly number[], partitionEpoch: readonly number[]): IsrChangeRequest[] {
  return product({ nodeId: BROKERS, isr: subsets(BROKERS), leaderEpoch, partitionEpoch })
}

const isResignation = ({ request }: Case): boolean => !request.isr.includes(request.nodeId)
const isAcceptedProposal = (each: Case): boolean => each.error === null && !isResignation(each)
const isAcceptedResignation = (each: Case): boolean => each.error === null && isResignation(each)

describe('alterInSync with the current epochs', () => {
  const available = subsets(REPLICAS).map(ids => [...ids, 4])
  const clusters = product<Cluster>({ available, full: [[], [1]], minInSync: MIN_ISRS, comparesLogs: BOOLEANS })
  testAll<Case>(() => cases(requestsWith([EPOCHS.leaderEpoch], [EPOCHS.partitionEpoch]), clusters), {
    ...EVERY_TRANSITION,
    'a proposal is accepted exactly if it is from the leader and names only available replicas': {
      when: each => !isResignation(each),
      holds: ({ before, request, cluster, error }) =>
        (error === null) ===
        (request.nodeId === before.leader && isSubset(request.isr, among(REPLICAS, cluster.available)))
    },
    'an accepted proposal becomes the ISR': {
      when: isAcceptedProposal,
      holds: ({ after, request }) => isSameSet(after.isr, request.isr)
    },
    'other complete replicas stay eligible exactly while the ISR is too small to commit': {
      when: isAcceptedProposal,
      holds: ({ before, after, cluster }) =>
        isSameSet(
          after.eligible ?? [],
          after.isr.length < minIsr(cluster.minInSync, after) ? except(complete(before), after.isr) : []
        )
    },
    'a proposal changes the leader exactly if its disk is full and another ISR member has space': {
      when: isAcceptedProposal,
      holds: ({ before, after, cluster: { full = [] } }) =>
        (after.leader !== before.leader) === (full.includes(before.leader) && except(after.isr, full).length > 0)
    },
    'a replica that has resigned is not electable, and proposals from before are stale': {
      when: isAcceptedResignation,
      holds: ({ before, after, request }) =>
        !complete(after).includes(request.nodeId) && after.partitionEpoch > before.partitionEpoch
    },
    'only a replica that knows the ISR can resign, and it makes no replica complete': {
      when: isAcceptedResignation,
      holds: ({ before, after, request: { nodeId, isr } }) =>
        REPLICAS.includes(nodeId) &&
        isSameSet(isr, except(before.isr, [nodeId])) &&
        isSubset(complete(after), complete(before))
    },
    'with log comparison, a resignation affects no other replica, and elects none from outside the ISR': {
      when: each => isAcceptedResignation(each) && each.cluster.comparesLogs,
      holds: ({ before, after, request }) =>
        isSameSet(after.isr, request.isr) && isSameSet(complete(after), except(complete(before), [request.nodeId]))
    },
    'a leader that resigns is succeeded by an available replica': {
      when: each =>
        isAcceptedResignation(each) &&
        each.request.nodeId === each.before.leader &&
        isSubset(each.before.isr, each.cluster.available),
      holds: ({ after, cluster }) => cluster.available.includes(after.leader)
    },
    'a replica can resign whenever another ISR member is available': {
      when: ({ before, request: { nodeId, isr }, cluster }) =>
        REPLICAS.includes(nodeId) &&
        isSameSet(isr, except(before.isr, [nodeId])) &&
        among(isr, cluster.available).length > 0,
      holds: ({ error }) => error === null
    },
    'without log comparison, the only ISR member can resign in favor of an available eligible replica': {
      when: ({ before, request, cluster }) =>
        !cluster.comparesLogs &&
        request.isr.length === 0 &&
        isSameSet(before.isr, [request.nodeId]) &&
        among(before.eligible ?? [], cluster.available).length > 0,
      holds: ({ error }) => error === null
    }
  })
})

describe('alterInSync with other epochs', () => {
  const around = (epoch: number): number[] => [epoch - 1, epoch, epoch + 1]
  const requests = requestsWith(around(EPOCHS.leaderEpoch), around(EPOCHS.partitionEpoch))
  const isAhead = ({ request, before }: Case): boolean =>
    request.leaderEpoch > before.leaderEpoch || request.partitionEpoch > before.partitionEpoch
  testAll<Case>(() => cases(requests, [{ available: BROKERS, minInSync: 2, comparesLogs: true }]), {
    'no request is accepted': {
      when: ({ request, before }) =>
        request.leaderEpoch !== before.leaderEpoch || request.partitionEpoch !== before.partitionEpoch,
      holds: ({ error }) => error !== null
    },
    'exactly the requests with a newer epoch are sent to another controller': {
      holds: each => (each.error === 'NOT_CONTROLLER') === isAhead(each)
    },
    'a deposed leader is fenced': {
      when: each => !isAhead(each) && each.request.leaderEpoch < each.before.leaderEpoch,
      holds: ({ error }) => error === 'FENCED_LEADER_EPOCH'
    }
  })
})
