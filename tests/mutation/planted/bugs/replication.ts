// Planted bugs in replication, each of which a simulated cluster must notice.
import type { Bug } from '../bug.ts'

const CONVERGENCE = 'packages/broker/test/replica/replication/convergence.test.ts'
const HANDOVER = 'tests/sim/cluster/handover.test.ts'
const ISR_TRACKER = 'packages/broker/test/replica/replication/isr-tracker.test.ts'
const SESSIONS = 'packages/broker/test/replica/replication/follower-session.test.ts'
const SIMULATION = 'tests/sim/cluster/planted.test.ts'

function bug(id: string, name: string, file: string, edit: Bug['edits'][number]): Bug {
  return { id, name, file: `packages/broker/src/${file}`, edits: [edit], test: SIMULATION }
}

/** Needs events that chance brings together too rarely. */
function rareBug(test: string, ...what: Parameters<typeof bug>): Bug {
  return { ...bug(...what), test }
}

/** Records that count as replicated and are not, and logs that go apart. */
export const REPLICATION_BUGS: readonly Bug[] = [
  bug('p3', 'a smaller in-sync set counts before the controller has answered', 'replica/isr-tracker.ts', [
    'if (isJoining || this.#roles.isr.includes(brokerId)) return true',
    'if (isJoining || (this.#proposed === null && this.#roles.isr.includes(brokerId))) return true'
  ]),
  bug('p4', 'a larger in-sync set counts only after the controller has answered', 'replica/isr-tracker.ts', [
    'if (isJoining || this.#roles.isr.includes(brokerId)) return true',
    'if (this.#roles.isr.includes(brokerId) || this.#proposed !== null) return this.#roles.isr.includes(brokerId)'
  ]),
  bug('p6', 'a late answer of an earlier leader is appended', 'replica/replication/fetcher.ts', [
    'this.#followed.delete(topicId, index)',
    ''
  ]),
  rareBug(
    CONVERGENCE,
    'p9b',
    'a leader looks at the end of an epoch, and not whether it is the same one',
    'replica/replication/follower-session.ts',
    ['return epoch < requested.lastFetchedEpoch || endOffset', 'return endOffset']
  ),
  rareBug(
    CONVERGENCE,
    'p11',
    'a former leader keeps an epoch in which it wrote nothing',
    'replica/replication/follower-fetch-state.ts',
    ['replica.log.removeEmptyEpochs()', '']
  ),
  rareBug(
    ISR_TRACKER,
    'p12',
    'a change of the in-sync set without an answer counts as refused',
    'replica/isr-tracker.ts',
    [
      'if (this.#proposed === proposal) this.#nextProposalMs = this.#host.clock.monotonicMs() + RETRY_MS',
      'if (this.#proposed === proposal) this.#proposed = null'
    ]
  ),
  rareBug(
    ISR_TRACKER,
    'p13',
    'a follower that has less than what is committed stays in sync',
    'replica/isr-tracker.ts',
    ['|| (follower.endOffset >= 0 && follower.endOffset < highWatermark)', '']
  ),
  rareBug(
    SESSIONS,
    'p14',
    'what a broker had before its restart counts for it afterwards',
    'replica/replication/follower-sessions.ts',
    ["if (existing !== undefined && brokerEpoch < existing.brokerEpoch) return errorResponse('STALE_BROKER_EPOCH')", '']
  ),
  rareBug(HANDOVER, 'p15', 'a handover does not wait for the successor', 'replica/replication/prepare-handover.ts', [
    '!successorIds.some(isCopying)',
    'true'
  ])
]
