import { describe } from 'vitest'
import { elect } from '../../../src/controller/election.ts'
import {
  type Cluster,
  completeReplicas,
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
import { among, BOOLEANS, except, isSameSet, product, subsets, testAll } from './properties.ts'

interface Case extends Transition {
  readonly cluster: Required<Cluster>
  /** The ISR members that are available. */
  readonly survivors: readonly number[]
  /** The controller leaves the choice among replicas outside the ISR to `electByLogs`. */
  readonly needsLogs: boolean
}

function* cases(): Generator<Case> {
  const clusters = product<Required<Cluster>>({
    available: subsets(REPLICAS),
    full: subsets(REPLICAS),
    minInSync: MIN_ISRS,
    comparesLogs: BOOLEANS,
    isUncleanAllowed: BOOLEANS
  })
  for (const before of [[1], [1, 2], REPLICAS].flatMap(statesOf)) {
    for (const cluster of clusters) {
      const needsLogs = cluster.comparesLogs && before.replicas.length > 1
      const survivors = among(before.isr, cluster.available)
      yield { before, cluster, survivors, needsLogs, after: elect(before, electionContextOf(cluster)) }
    }
  }
}

describe('elect', () => {
  testAll<Case>(cases, {
    ...EVERY_TRANSITION,
    ...NO_NEW_COMPLETE_REPLICA,
    'the available ISR members stay, and one of them leads': {
      when: ({ survivors }) => survivors.length > 0,
      holds: ({ after, survivors }) => isSameSet(after.isr, survivors) && survivors.includes(after.leader)
    },
    'an unavailable broker is never in the ISR': {
      holds: ({ after, cluster }) => except(after.isr, cluster.available).length === 0
    },
    'a healthy leader keeps its role and its epoch': {
      when: ({ before, survivors, cluster }) => except(survivors, cluster.full).includes(before.leader),
      holds: ({ before, after }) => after.leader === before.leader && after.leaderEpoch === before.leaderEpoch
    },
    'a broker with a full disk leads only if no ISR member has space': {
      when: ({ after, cluster }) => cluster.full.includes(after.leader),
      holds: ({ survivors, cluster }) => except(survivors, cluster.full).length === 0
    },
    'with log comparison, no replica outside the ISR is elected, and every complete replica stays complete': {
      when: ({ needsLogs }) => needsLogs,
      holds: ({ before, after, survivors }) =>
        isSameSet(after.isr, survivors) && isSameSet(completeReplicas(after), completeReplicas(before))
    },
    'without log comparison, an available complete replica is elected cleanly': {
      when: ({ before, cluster, needsLogs }) =>
        !needsLogs && among(completeReplicas(before), cluster.available).length > 0,
      holds: each => each.after.leader !== -1 && !isUnclean(each)
    },
    'without log comparison, complete replicas stay eligible exactly while the ISR is too small to commit': {
      when: each => !each.cluster.comparesLogs && !isUnclean(each),
      holds: ({ before, after, cluster }) =>
        isSameSet(
          completeReplicas(after),
          after.isr.length < minIsr(cluster.minInSync, after) ? completeReplicas(before) : after.isr
        )
    },
    'an unclean election must be allowed, is recorded, and leaves only the winner complete': {
      when: isUnclean,
      holds: ({ after, cluster }) =>
        cluster.isUncleanAllowed &&
        after.uncleanEpoch === after.leaderEpoch &&
        isSameSet(completeReplicas(after), [after.leader])
    },
    'if unclean elections are allowed, any available replica suffices': {
      when: ({ before, cluster, needsLogs }) =>
        !needsLogs && cluster.isUncleanAllowed && among(before.replicas, cluster.available).length > 0,
      holds: ({ after }) => after.leader !== -1
    },
    'a second election changes nothing': {
      holds: ({ after, cluster }) => elect(after, electionContextOf(cluster)) === after
    }
  })
})
