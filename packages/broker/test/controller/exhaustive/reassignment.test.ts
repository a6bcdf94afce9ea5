import { describe } from 'vitest'
import {
  cancelReassignment,
  fenceRemovedReplicas,
  finishReassignment,
  reassign
} from '../../../src/controller/reassignment.ts'
import type { PartitionImage } from '../../../src/metadata/image.ts'
import {
  type Cluster,
  completeReplicas,
  EVERY_TRANSITION,
  electionContextOf,
  minIsr,
  NO_NEW_COMPLETE_REPLICA,
  statesOf,
  type Transition
} from './partitions.ts'
import { among, BOOLEANS, except, isSameSet, isSubset, type Property, product, subsets, testAll } from './properties.ts'

const BROKERS = [1, 2, 3, 4]

/** An `abandoned` replica was added for an earlier target, and is in both `adding` and `removing`. */
const PARTS = ['kept', 'removing', 'adding', 'abandoned', 'none'] as const

const originalOf = ({ replicas, adding = [] }: PartitionImage): number[] => except(replicas, adding)
const targetOf = ({ replicas, removing = [] }: PartitionImage): number[] => except(replicas, removing)
const isMoving = ({ adding = [], removing = [] }: PartitionImage): boolean => adding.length + removing.length > 0

/** Every state with up to three original and three target replicas, except those that only swap broker ids. */
function states(): PartitionImage[] {
  const indexes = PARTS.map((_, index) => index)
  return product({ a: indexes, b: indexes, c: indexes, d: indexes })
    .filter(({ a, b, c, d }) => a <= b && b <= c && c <= d)
    .flatMap(({ a, b, c, d }) => {
      const having = (...parts: (typeof PARTS)[number][]): number[] =>
        BROKERS.filter((_, at) => parts.some(part => PARTS.indexOf(part) === [a, b, c, d][at]))
      const [adding, removing] = [having('adding', 'abandoned'), having('removing', 'abandoned')]
      const rank = ({ leader, isr, eligible = [] }: PartitionImage, id: number): number =>
        [[leader], isr, eligible, BROKERS].findIndex(ids => ids.includes(id))
      const isCanonical = (state: PartitionImage): boolean =>
        [a, b, c].every((part, at) => part !== [b, c, d][at] || rank(state, at + 1) <= rank(state, at + 2))
      return statesOf([...having('kept', 'adding'), ...removing])
        .filter(isCanonical)
        .map(state => ({ ...state, adding, removing }))
    })
    .filter(state => [originalOf(state), targetOf(state)].every(({ length }) => length >= 1 && length <= 3))
    .toSorted((a, b) => a.replicas.length - b.replicas.length)
}

interface Case extends Transition {
  readonly cluster: Cluster
  readonly target: readonly number[]
  readonly error?: string
}

/** The controller never leaves an unavailable broker in an ISR. Availability matters only for complete replicas. */
function* situations(): Generator<{ readonly before: PartitionImage; readonly cluster: Cluster }> {
  for (const before of states()) {
    const available = subsets(before.eligible ?? []).map(down => except(BROKERS, down))
    for (const cluster of product<Cluster>({ available, minInSync: [null, 1, 3], comparesLogs: BOOLEANS }))
      yield { before, cluster }
  }
}

const EVERY_REASSIGNMENT: Readonly<Record<string, Property<Case>>> = {
  ...EVERY_TRANSITION,
  ...NO_NEW_COMPLETE_REPLICA,
  'a complete replica is dropped only if a sufficient ISR remains': {
    when: ({ before, after }) => !isSubset(completeReplicas(before), after.replicas),
    holds: ({ after, cluster }) => after.isr.length >= minIsr(cluster.minInSync, after)
  },
  'the replicas that stay keep their place in the ISR, and the leader its role': {
    holds: ({ before, after }) =>
      isSubset(among(before.isr, after.replicas), after.isr) &&
      (!after.replicas.includes(before.leader) || after.leader === before.leader)
  }
}

const isFinished = ({ after, target }: Case): boolean => !isMoving(after) && String(after.replicas) === String(target)
const isReplaced = (each: Case): boolean => isFinished(each) && !isSameSet(each.target, originalOf(each.before))

const TOWARDS_TARGET: Readonly<Record<string, Property<Case>>> = {
  ...EVERY_REASSIGNMENT,
  'until it finishes, the original replicas and the target are both kept': {
    when: each => !isFinished(each),
    holds: ({ before, after, target }) =>
      isSameSet(originalOf(after), originalOf(before)) && isSameSet(targetOf(after), target)
  },
  'it finishes only with every new replica in a sufficient ISR': {
    when: isReplaced,
    holds: ({ before, after, target, cluster }) =>
      isSubset(except(target, originalOf(before)), after.isr) && after.isr.length >= minIsr(cluster.minInSync, after)
  },
  'it never trades an in-sync replica for one that is not': {
    when: each => isReplaced(each) && !isSubset(each.target, each.after.isr),
    holds: ({ before, after }) => after.isr.length >= among(originalOf(before), before.isr).length
  },
  'it finishes once the whole target is in sync': {
    when: ({ before, target }) => isSubset(target, before.isr),
    holds: isFinished
  }
}

describe('reassign', () => {
  const targets = subsets(BROKERS).filter(({ length }) => length >= 1 && length <= 3)
  testAll<Case>(function* () {
    for (const { before, cluster } of situations()) {
      for (const target of targets)
        yield { before, cluster, target, after: reassign(before, target, electionContextOf(cluster)) }
    }
  }, TOWARDS_TARGET)
})

describe('finishReassignment', () => {
  testAll<Case>(function* () {
    for (const { before, cluster } of situations()) {
      yield { before, cluster, target: targetOf(before), after: finishReassignment(before, electionContextOf(cluster)) }
    }
  }, TOWARDS_TARGET)
})

describe('cancelReassignment', () => {
  function* cases(): Generator<Case> {
    for (const { before, cluster } of situations()) {
      const result = cancelReassignment(before, electionContextOf(cluster))
      const outcome = typeof result === 'string' ? { error: result, after: before } : { after: result }
      yield { before, cluster, target: originalOf(before), ...outcome }
    }
  }
  testAll<Case>(cases, {
    ...EVERY_REASSIGNMENT,
    'it restores the original replicas': { when: ({ error }) => error === undefined, holds: isFinished },
    'it reports when there is no reassignment': {
      holds: ({ before, error }) => (error === 'NO_REASSIGNMENT_IN_PROGRESS') === !isMoving(before)
    },
    'it is accepted if no added replica is complete, or the original replicas have a sufficient ISR': {
      when: ({ before, target, cluster }) =>
        isMoving(before) &&
        (isSubset(completeReplicas(before), target) ||
          among(target, before.isr).length >= minIsr(cluster.minInSync, before)),
      holds: ({ error }) => error === undefined
    }
  })
})

describe('fenceRemovedReplicas', () => {
  function* cases(): Generator<Transition & { readonly unfenced: PartitionImage }> {
    const context = electionContextOf({ available: BROKERS, minInSync: 1, comparesLogs: true })
    for (const state of states()) {
      const logStarts = [0, 1].map(age => ({ logStart: { leaderEpoch: state.leaderEpoch - age, offset: 7 } }))
      for (const before of [state, ...logStarts.map(logStart => ({ ...state, ...logStart }))]) {
        for (const target of subsets(BROKERS).slice(1)) {
          const unfenced = reassign(before, target, context)
          yield { before, unfenced, after: fenceRemovedReplicas(before, unfenced) }
        }
      }
    }
  }
  const isPending = ({ logStart, leaderEpoch }: PartitionImage): boolean => logStart?.leaderEpoch === leaderEpoch
  testAll(cases, {
    'the leader epoch rises by one exactly if the leader changes or loses a replica': {
      holds: ({ before, after }) => {
        const hasLostReplica = after.leader !== -1 && !isSubset(before.replicas, after.replicas)
        return after.leaderEpoch === before.leaderEpoch + (hasLostReplica || after.leader !== before.leader ? 1 : 0)
      }
    },
    'a log start that the leader must apply stays pending, and an old one does not become so': {
      holds: ({ unfenced, after }) =>
        isPending(after) === isPending(unfenced) && after.logStart?.offset === unfenced.logStart?.offset
    }
  })
})
