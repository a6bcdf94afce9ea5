import { describe } from 'vitest'
import { alterPartition } from '../../../src/controller/alter-partition.ts'
import type { PartitionImage } from '../../../src/metadata/image.ts'
import { type CorruptReplica, nextRepairStep, type RepairStep } from '../../../src/replica/corruption.ts'
import { completeReplicas, EPOCHS, electionContextOf, MIN_ISRS, minIsr, REPLICAS, statesOf } from './partitions.ts'
import { BOOLEANS, except, product, testAll } from './properties.ts'

interface Case extends Required<CorruptReplica> {
  readonly partition: PartitionImage
  /** The ISR without this replica. */
  readonly others: readonly number[]
  readonly step: RepairStep
}

function* cases(): Generator<Case> {
  const replicas = product<Required<CorruptReplica>>({
    nodeId: [1, 2],
    repairState: ['not-fetched', 'fetching', 'withdrawing', 'withdrawn', 'resigned'],
    isUnreadable: BOOLEANS,
    unreadableEpoch: [EPOCHS.leaderEpoch - 1, EPOCHS.leaderEpoch - 2],
    minInSync: MIN_ISRS
  })
  for (const state of [[1, 2], REPLICAS].flatMap(statesOf)) {
    for (const partition of [state, ...[0, 1].map(age => ({ ...state, uncleanEpoch: EPOCHS.leaderEpoch - age }))]) {
      for (const replica of replicas) {
        yield {
          ...replica,
          partition,
          others: except(partition.isr, [replica.nodeId]),
          step: nextRepairStep(partition, replica)
        }
      }
    }
  }
}

/** An unclean election has chosen this replica when it was unreadable, and has thereby given up its records. */
const isGivenUp = ({ partition, nodeId, isUnreadable, unreadableEpoch = -1, others }: Case): boolean =>
  isUnreadable && partition.leader === nodeId && others.length === 0 && (partition.uncleanEpoch ?? -1) > unreadableEpoch
const isElectable = ({ partition, nodeId }: Case): boolean => completeReplicas(partition).includes(nodeId)
const isFollower = ({ partition, nodeId }: Case): boolean => partition.leader !== nodeId && partition.leader !== -1

describe('nextRepairStep', () => {
  testAll<Case>(cases, {
    'a replica is reset only if it is not electable, the leader does not count on it, and there is a leader to copy': {
      when: each => each.step === 'replace' && !isGivenUp(each),
      holds: each => !isElectable(each) && ['not-fetched', 'resigned'].includes(each.repairState) && isFollower(each)
    },
    'a replica whose records were given up is reset': { when: isGivenUp, holds: ({ step }) => step === 'replace' },
    'the last complete replica keeps its log, and yields only if it leads and is unreadable': {
      when: each => except(completeReplicas(each.partition), [each.nodeId]).length === 0 && !isGivenUp(each),
      holds: ({ step, isUnreadable, partition, nodeId }) =>
        step === (isUnreadable && partition.leader === nodeId ? 'yield' : 'keep')
    },
    'without another ISR member, a readable replica takes no step': {
      when: ({ others, isUnreadable }) => others.length === 0 && !isUnreadable,
      holds: ({ step }) => step === 'keep'
    },
    'a leader resigns if another ISR member can take over, or if it is unreadable and a replica is eligible': {
      when: each =>
        each.partition.leader === each.nodeId &&
        !isGivenUp(each) &&
        (each.others.length > 0 || (each.isUnreadable && completeReplicas(each.partition).length > 1)),
      holds: ({ step }) => step === 'resign'
    },
    'a follower that the leader counts on does not resign before the leader knows of its withdrawal': {
      when: each => isFollower(each) && ['fetching', 'withdrawing'].includes(each.repairState),
      holds: ({ step, repairState }) => step === 'keep' || (step === 'withdraw' && repairState === 'fetching')
    },
    'a counted follower waits exactly if the ISR needs it to commit, and a replica outside the ISR may return': {
      when: each => isFollower(each) && each.repairState === 'fetching',
      holds: ({ step, partition, nodeId, others, minInSync }) => {
        const isNeeded = partition.isr.includes(nodeId) && others.length < minIsr(minInSync, partition)
        return (step === 'keep') === (isNeeded && except(partition.replicas, partition.isr).length > 0)
      }
    },
    'a follower that has withdrawn, or has never fetched, is reset after at most one resignation': {
      when: each => isFollower(each) && ['not-fetched', 'withdrawn', 'resigned'].includes(each.repairState),
      holds: each => {
        const { step, partition, nodeId, others, minInSync, repairState } = each
        if (step !== 'resign') return step === 'replace'
        const context = electionContextOf({ available: REPLICAS, minInSync, comparesLogs: true })
        const next = alterPartition(partition, { nodeId, ...EPOCHS, isr: others }, context)
        const resigned: CorruptReplica = {
          ...each,
          repairState: repairState === 'not-fetched' ? repairState : 'resigned'
        }
        return typeof next !== 'string' && nextRepairStep(next, resigned) === 'replace'
      }
    }
  })
})
