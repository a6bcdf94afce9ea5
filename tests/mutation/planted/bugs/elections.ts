// Planted bugs in elections after a restart.
import type { Bug } from '../bug.ts'

const LOG_ELECTION = {
  file: 'packages/broker/src/controller/log-election.ts',
  test: 'packages/broker/test/controller/log-election.test.ts'
}
const SIMULATION = 'tests/sim/cluster/elections.test.ts'

/** A replica that has lost records becomes leader, or a complete one does not. */
export const ELECTION_BUGS: readonly Bug[] = [
  {
    id: 'e1',
    name: 'the first replica that restarts is elected',
    ...LOG_ELECTION,
    edits: [
      ['if (eligible.length < needed && (isAnyOffline || !haveAllReported(partition, election))) return undefined', '']
    ]
  },
  {
    id: 'e2',
    name: 'a longer log wins although it has diverged',
    ...LOG_ELECTION,
    edits: [['if (log.highWatermark >= other.endOffset) return true', 'if (log) return true']]
  },
  {
    id: 'e3',
    name: 'a leader commits while a fenced replica is still eligible',
    file: 'packages/broker/src/replica/isr-tracker.ts',
    test: 'packages/broker/test/replica/replication/isr-tracker.test.ts',
    edits: [[' || this.#hasEligible) return -1', ') return -1']]
  },
  {
    id: 'e4',
    name: 'a clean restart verifies a log that a crash may have shortened',
    file: 'packages/broker/src/controller/broker-changes.ts',
    test: SIMULATION,
    edits: [['next = withUnverified(elected, nodeId)', 'next = elected']]
  },
  {
    id: 'e5',
    name: 'a corrupt follower joins the ISR while its log is reset',
    file: 'packages/broker/src/replica/replication/follower-fetch-state.ts',
    test: 'packages/broker/test/replica/replication/withdrawal.test.ts',
    edits: [['logStartOffset: WITHDRAWN_LOG_START', 'logStartOffset: log.logStartOffset']]
  },
  {
    id: 'e6',
    name: 'an empty follower skips the offsets that an unclean leader has reused',
    file: 'packages/broker/src/replica/replication/follower-session.ts',
    test: 'tests/sim/cluster/emptied-replicas.test.ts',
    edits: [['this.#maySkipReusedOffsets(leader, requested)', 'false']]
  },
  {
    id: 'e7',
    name: 'a replica that is removed and added again joins the ISR with its old offset',
    file: 'packages/broker/src/controller/cluster-commands.ts',
    test: 'tests/sim/cluster/emptied-replicas.test.ts',
    edits: [['fenceRemovedReplicas(partition, next)', 'next']]
  }
]
