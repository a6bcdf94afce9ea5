import { isDeepStrictEqual } from 'node:util'
import type { ErrorName } from '@streambus/protocol'
import { describe } from 'vitest'
import { alterPartition, type IsrChangeRequest } from '../../../src/controller/alter-partition.ts'
import {
  type Cluster,
  completeReplicas,
  EPOCHS,
  EVERY_TRANSITION,
  electionContextOf,
  isUnclean,
  MIN_ISRS,
  minIsr,
  NO_NEW_COMPLETE_REPLICA,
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
    const context = electionContextOf(cluster)
    for (const before of statesOf(REPLICAS)) {
      for (const request of requests) {
        const result = alterPartition(before, request, context)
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

describe('alterPartition with the current epochs', () => {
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
          after.isr.length < minIsr(cluster.minInSync, after) ? except(completeReplicas(before), after.isr) : []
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
        !completeReplicas(after).includes(request.nodeId) && after.partitionEpoch > before.partitionEpoch
    },
    'only a replica that knows the ISR can resign, and it makes no replica complete': {
      when: isAcceptedResignation,
      holds: ({ before, after, request: { nodeId, isr } }) =>
        REPLICAS.includes(nodeId) &&
        isSameSet(isr, except(before.isr, [nodeId])) &&
        isSubset(completeReplicas(after), completeReplicas(before))
    },
    'with log comparison, a resignation affects no other replica, and elects none from outside the ISR': {
      when: each => isAcceptedResignation(each) && each.cluster.comparesLogs,
      holds: ({ before, after, request }) =>
        isSameSet(after.isr, request.isr) &&
        isSameSet(completeReplicas(after), except(completeReplicas(before), [request.nodeId]))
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

/** Proposals from broker 1 that include it. Whether it is the leader depends on the partition's state. */
function proposalsWith(options: readonly Partial<IsrChangeRequest>[]): IsrChangeRequest[] {
  const isrs = subsets(REPLICAS).filter(isr => isr.includes(1))
  return options.flatMap(each => isrs.map(isr => ({ nodeId: 1, isr, ...EPOCHS, ...each })))
}

const CLUSTERS = product<Cluster>({ available: subsets(REPLICAS), minInSync: MIN_ISRS, comparesLogs: BOOLEANS })
const isFromLeader = ({ before, request }: Case): boolean => request.nodeId === before.leader
const ONLY_FROM_LEADER = {
  "exactly the leader's request is accepted": { holds: (each: Case) => (each.error === null) === isFromLeader(each) }
}

describe('alterPartition for a retry', () => {
  const hasIneligible = ({ request, cluster }: Case): boolean => !isSubset(request.isr, cluster.available)
  testAll<Case>(() => cases(proposalsWith([{ isRetry: true }]), CLUSTERS), {
    ...EVERY_TRANSITION,
    ...ONLY_FROM_LEADER,
    'without an ineligible member, it has the effect of a first attempt': {
      when: each => isFromLeader(each) && !hasIneligible(each),
      holds: ({ before, after, request, cluster }) =>
        isDeepStrictEqual(after, alterPartition(before, { ...request, isRetry: false }, electionContextOf(cluster)))
    },
    'with an ineligible member, it changes only the partition epoch': {
      when: each => isFromLeader(each) && hasIneligible(each),
      holds: ({ before, after }) => isDeepStrictEqual(after, { ...before, partitionEpoch: before.partitionEpoch + 1 })
    },
    'the first attempt is then stale, even if the member has become available': {
      when: each => isFromLeader(each) && hasIneligible(each),
      holds: ({ after, request, cluster }) =>
        alterPartition(
          after,
          { ...request, isRetry: false },
          electionContextOf({ ...cluster, available: REPLICAS })
        ) === 'INVALID_UPDATE_VERSION'
    }
  })
})

describe('alterPartition for a leader that yields', () => {
  const clusters = CLUSTERS.map(cluster => ({ ...cluster, isUncleanAllowed: true }))
  const successorsOf = ({ before, cluster }: Case): number[] => among(except(before.isr, [1]), cluster.available)
  testAll<Case>(() => cases(proposalsWith([{ isYielding: true }]), clusters), {
    ...EVERY_TRANSITION,
    ...NO_NEW_COMPLETE_REPLICA,
    ...ONLY_FROM_LEADER,
    'the leader leaves the ISR, and the election is never unclean': {
      when: isFromLeader,
      holds: each => !each.after.isr.includes(1) && !isUnclean(each)
    },
    'another available ISR member takes over': {
      when: each => isFromLeader(each) && successorsOf(each).length > 0,
      holds: each => successorsOf(each).includes(each.after.leader)
    },
    'with log comparison, every complete replica stays electable': {
      when: each => isFromLeader(each) && each.cluster.comparesLogs,
      holds: ({ before, after }) => isSameSet(completeReplicas(after), completeReplicas(before))
    }
  })
})

describe("alterPartition with the leader's minimum ISR", () => {
  testAll<Case>(() => cases(proposalsWith([1, 2, 3].map(minInSync => ({ minInSync }))), CLUSTERS), {
    ...EVERY_TRANSITION,
    "that minimum, not the controller's, decides whether other replicas stay eligible": {
      when: isAcceptedProposal,
      holds: ({ before, after, request: { isr, minInSync = 0 } }) =>
        isSameSet(after.eligible ?? [], isr.length < minInSync ? except(completeReplicas(before), isr) : [])
    }
  })
})

describe('alterPartition with other epochs', () => {
  const around = (epoch: number): number[] => [epoch - 1, epoch, epoch + 1]
  const plain = requestsWith(around(EPOCHS.leaderEpoch), around(EPOCHS.partitionEpoch))
  const requests = plain.flatMap(each => [each, { ...each, isRetry: true }, { ...each, isYielding: true }])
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
