// Planted bugs in how brokers work together, each of which simulations of a whole cluster must notice.
import type { Bug } from '../bug.ts'

function bug(id: string, name: string, file: string, edit: Bug['edits'][number]): Bug {
  return { id, name, file: `packages/${file}`, edits: [edit], test: 'tests/sim/cluster/planted.test.ts' }
}

/** Brokers that lose, repeat or mistake what others have told them. */
export const CLUSTER_BUGS: readonly Bug[] = [
  // The simulation rarely loses this one response, so a unit test detects the bug.
  {
    id: 'c1',
    name: 'startup fails when the response to its registration is lost',
    file: 'packages/broker/src/cluster/controller-client.ts',
    edits: [
      ['if (!(error instanceof ProposalRefused)) throw error\n        this.#options.beforeRetry()', 'throw error']
    ],
    test: 'packages/broker/test/cluster/controller-client.test.ts'
  },
  bug('c2', 'new replicas get no directory id', 'broker/src/metadata/publisher.ts', [
    'void controller.assignDirectories(nodeId, partitions.takeAssignments())',
    ''
  ]),
  bug('c3', 'a replaced disk counts as the one before', 'broker/src/controller/broker-changes.ts', [
    "if (directory === '' || directoryIds.includes(directory)) return partition",
    'if (directory !== null) return partition'
  ]),
  bug('c4', 'a new leader has the epoch of the one before', 'broker/src/controller/election.ts', [
    'partition.leaderEpoch + (leader === partition.leader ? 0 : 1)',
    'partition.leaderEpoch'
  ]),
  bug('c5', 'a silent broker is waited for', 'broker/src/controller/broker-liveness.ts', [
    "if (contact === 'gone') return true",
    "if (nowMs >= 0) return contact === 'gone'"
  ]),
  bug('c6', 'a caught-up follower stays out of the ISR', 'broker/src/replica/isr-tracker.ts', [
    'if (leaving.length === 0 && joining.length === 0) return',
    'if (leaving.length === 0) return'
  ]),
  bug('c7', 'any replica that is there may lead', 'broker/src/controller/election.ts', [
    'leader : chooseLeader(replicas, candidates, context)',
    'leader : replicas.find(isAvailable)'
  ]),
  bug(
    'c8',
    'a transaction without an end is never aborted',
    'broker/src/coordinator/transaction/transaction-shard.ts',
    [
      "if (present?.state !== 'Ongoing') return nothing()\n    return this.#abort",
      "if (present?.state !== 'CompleteAbort') return nothing()\n    return this.#abort"
    ]
  ),
  bug('c9', 'a batch that comes again is none that was there', 'storage-log/src/producer/producer-state.ts', [
    'entry.findDuplicate(baseSequence, lastSequence)',
    '-1'
  ]),
  bug(
    'c10',
    'records count before a follower has synced them',
    'broker/src/replica/replication/follower-fetch-state.ts',
    [
      "settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset",
      "settings.flushPolicy !== 'os' ? log.logEndOffset : log.durableEndOffset"
    ]
  ),
  bug('c11', 'records are committed that one disk has', 'broker/src/replica/isr-tracker.ts', [
    'if (this.size < this.minInSync(minInsync) || this.#hasEligible) return -1',
    ''
  ]),
  bug('c12', 'a broker joins the in-sync set before it has caught up', 'broker/src/replica/isr-tracker.ts', [
    'follower.endOffset >= highWatermark && follower.logStartOffset >= logStartOffset',
    'follower.logStartOffset >= logStartOffset'
  ]),
  bug('c13', 'a leader does not look where the logs part', 'broker/src/replica/replication/follower-session.ts', [
    'return epoch < requested.lastFetchedEpoch || endOffset < requested.fetchOffset ? { epoch, endOffset } : null',
    'return endOffset < 0 ? { epoch, endOffset } : null'
  ]),
  bug(
    'c14',
    'a follower begins where it knows that all is committed',
    'broker/src/replica/replication/follower-fetch-state.ts',
    [
      'replica.log.removeEmptyEpochs()',
      'replica.log.removeEmptyEpochs()\n    replica.truncateTo(replica.highWatermark)'
    ]
  ),
  bug('c15', 'a leader counts on followers that have less', 'broker/src/replica/isr-tracker.ts', [
    'if (follower.endOffset < ackedOffset && this.#isInMaximalIsr(follower)) ackedOffset = follower.endOffset',
    ''
  ]),
  bug('c16', 'an answer does not wait until its records are committed', 'broker/src/replica/leadership.ts', [
    'if (appended.lastOffset < highWatermark) return waiter.committed()',
    'if (appended.lastOffset >= 0) return waiter.committed()'
  ]),
  bug('c17', 'new brokers never get a vote', 'broker/src/controller/membership.ts', [
    'return nextVoter({ voters, learners, isRegistered, isAlive, rackOf })',
    'return null'
  ]),
  bug('c18', 'whoever asked hears the answer before he has what it rests on', 'broker/src/cluster/command-route.ts', [
    'await reached(index)',
    ''
  ]),
  bug(
    'c19',
    'readers of committed records are not told what was aborted',
    'storage-log/src/producer/producer-state.ts',
    ['if (!marker.isAbort || firstOffset < 0) return null', 'if (marker.producerId >= 0) return null']
  ),
  bug('c20', 'readers of committed records see what is not decided', 'broker/src/replica/replica.ts', [
    "return isolation === 'committed' ? this.lastStableOffset : this.clientHighWatermark",
    'return this.clientHighWatermark'
  ])
]
