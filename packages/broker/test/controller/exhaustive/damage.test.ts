import { describe } from 'vitest'
import { alterInSync } from '../../../src/controller/alter-partition.ts'
import type { PartitionImage } from '../../../src/metadata/image.ts'
import { type DamagedReplica, type DamageStep, damageStep } from '../../../src/replica/corruption.ts'
import { complete, EPOCHS, electorateOf, MIN_ISRS, minIsr, REPLICAS, statesOf } from './partitions.ts'
import { BOOLEANS, except, product, testAll } from './properties.ts'

interface Case extends Required<DamagedReplica> {
  readonly partition: PartitionImage
  /** The ISR without this replica. */
  readonly others: readonly number[]
  readonly step: DamageStep
}

function* cases(): Generator<Case> {
  const replicas = product<Required<DamagedReplica>>({
    nodeId: [1, 2],
    standing: ['silent', 'counted', 'withdrawing', 'withdrawn', 'resigned'],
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
          step: damageStep(partition, replica)
        }
      }
    }
  }
}

/** An unclean election has chosen this replica when it was unreadable, and has thereby given up its records. */
const isGivenUp = ({ partition, nodeId, isUnreadable, unreadableEpoch = -1, others }: Case): boolean =>
  isUnreadable && partition.leader === nodeId && others.length === 0 && (partition.uncleanEpoch ?? -1) > unreadableEpoch
const isElectable = ({ partition, nodeId }: Case): boolean => complete(partition).includes(nodeId)
const isFollower = ({ partition, nodeId }: Case): boolean => partition.leader !== nodeId && partition.leader !== -1

describe('damageStep', () => {
  testAll<Case>(cases, {
    'a replica is reset only if it is not electable, the leader does not count on it, and there is a leader to copy': {
      when: each => each.step === 'replace' && !isGivenUp(each),
      holds: each => !isElectable(each) && ['silent', 'resigned'].includes(each.standing) && isFollower(each)
    },
    'a replica whose records were given up is reset': { when: isGivenUp, holds: ({ step }) => step === 'replace' },
    'the last complete replica keeps its log, and yields only if it leads and is unreadable': {
      when: each => except(complete(each.partition), [each.nodeId]).length === 0 && !isGivenUp(each),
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
        (each.others.length > 0 || (each.isUnreadable && complete(each.partition).length > 1)),
      holds: ({ step }) => step === 'resign'
    },
    'a follower that the leader counts on does not resign before the leader knows of its withdrawal': {
      when: each => isFollower(each) && ['counted', 'withdrawing'].includes(each.standing),
      holds: ({ step, standing }) => step === 'keep' || (step === 'withdraw' && standing === 'counted')
    },
    'a counted follower waits exactly if the ISR needs it to commit, and a replica outside the ISR may return': {
      when: each => isFollower(each) && each.standing === 'counted',
      holds: ({ step, partition, nodeId, others, minInSync }) => {
        const isNeeded = partition.isr.includes(nodeId) && others.length < minIsr(minInSync, partition)
        return (step === 'keep') === (isNeeded && except(partition.replicas, partition.isr).length > 0)
      }
    },
    'a follower that has withdrawn, or has never fetched, is reset after at most one resignation': {
      when: each => isFollower(each) && ['silent', 'withdrawn', 'resigned'].includes(each.standing),
      holds: each => {
        const { step, partition, nodeId, others, minInSync, standing } = each
        if (step !== 'resign') return step === 'replace'
        const electorate = electorateOf({ available: REPLICAS, minInSync, comparesLogs: true })
        const next = alterInSync(partition, { nodeId, ...EPOCHS, isr: others }, electorate)
        const resigned: DamagedReplica = { ...each, standing: standing === 'silent' ? standing : 'resigned' }
        return typeof next !== 'string' && damageStep(next, resigned) === 'replace'
      }
    }
  })
})
