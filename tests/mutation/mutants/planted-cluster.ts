// The planted bugs in replication (repl), the controller and its clients (c), elections (e) and job queues (q).
// A bug names a scripted test if the seeds of the simulations find it too rarely.
import { bug, killedBy, type NamedMutant } from './mutant.ts'

const CLUSTER_COMMANDS = 'controller/cluster-commands.ts'
const FOLLOWER_FETCH_STATE = 'replica/replication/follower-fetch-state.ts'
const FOLLOWER_SESSION = 'replica/replication/follower-session.ts'
const FOLLOWER_SESSIONS = 'replica/replication/follower-sessions.ts'
const PRODUCER_STATE = 'storage-log/src/producer/producer-state.ts'
const SCHEDULE_STATE = 'coordinator/group/schedules/schedule-state.ts'
const SHARE_STATE_MANAGER = 'coordinator/group/share-state/share-state-manager.ts'
const SIMULATION = { file: 'tests/sim/cluster/planted.test.ts', title: 'the first seeds violate nothing' }
const QUEUE_SIMULATION = {
  file: 'tests/sim/cluster/workloads/queues/planted.test.ts',
  title: 'the chosen seeds violate nothing'
}

export const PLANTED_CLUSTER_BUGS: readonly NamedMutant[] = [
  ...killedBy(SIMULATION, [
    bug('repl3', 'a smaller ISR counts before the controller has responded', 'replica/isr-tracker.ts', {
      within: '#isInMaximalIsr',
      text: 'this.#roles.isr.includes(brokerId)',
      replacement: 'this.#proposed === null && this.#roles.isr.includes(brokerId)'
    }),
    bug('repl4', 'a larger ISR counts only after the controller has responded', 'replica/isr-tracker.ts', {
      within: '#isInMaximalIsr',
      text: 'if (isJoining || this.#roles.isr.includes(brokerId)) return true',
      replacement:
        'if (this.#roles.isr.includes(brokerId) || this.#proposed !== null) return this.#roles.isr.includes(brokerId)'
    }),
    bug('repl6', 'a late response from an earlier leader is appended', 'replica/replication/fetcher.ts', {
      within: 'remove',
      text: 'this.#followed.delete(topicId, index)',
      replacement: ''
    }),
    bug('c2', 'new replicas get no directory id', 'metadata/publisher.ts', {
      within: 'start',
      text: 'void controller.assignDirectories(nodeId, partitions.takeAssignments())',
      replacement: ''
    }),
    bug('c3', 'a replaced disk counts as the one before', 'controller/broker-changes.ts', {
      within: 'withoutLostDisk',
      text: "directory === '' || directoryIds.includes(directory)",
      replacement: 'directory !== null'
    }),
    bug('c4', 'a new leader has the epoch of the one before', 'controller/election.ts', {
      within: 'withChange',
      text: 'partition.leaderEpoch + (leader === partition.leader ? 0 : 1)',
      replacement: 'partition.leaderEpoch'
    }),
    bug('c5', 'a silent broker is waited for', 'controller/broker-liveness.ts', {
      within: 'isSessionExpired',
      text: "if (contact === 'gone') return true",
      replacement: "if (nowMs >= 0) return contact === 'gone'"
    }),
    bug('c6', 'a caught-up follower stays out of the ISR', 'replica/isr-tracker.ts', {
      within: '#maybeChangeIsr',
      text: 'leaving.length === 0 && joining.length === 0',
      replacement: 'leaving.length === 0'
    }),
    bug('c7', 'any replica that is there may lead', 'controller/election.ts', {
      within: 'elect',
      text: 'chooseLeader(replicas, candidates, context)',
      replacement: 'replicas.find(isAvailable)'
    }),
    bug('c8', 'a transaction without an end is never aborted', 'coordinator/transaction/transaction-shard.ts', {
      within: '#timeOut',
      text: "present?.state !== 'Ongoing'",
      replacement: "present?.state !== 'CompleteAbort'"
    }),
    bug('c9', 'a batch that comes again is none that was there', PRODUCER_STATE, {
      within: 'originalOffsetOf',
      text: 'entry.findDuplicate(baseSequence, lastSequence)',
      replacement: '-1'
    }),
    bug('c10', 'records count before a follower has synced them', FOLLOWER_FETCH_STATE, {
      within: 'durableEndOffset',
      text: "settings.flushPolicy === 'os'",
      replacement: "settings.flushPolicy !== 'os'"
    }),
    bug('c11', 'records are committed that one disk has', 'replica/isr-tracker.ts', {
      within: 'ackedOffset',
      text: 'if (this.size < this.minInSync(minInsync) || this.#hasEligible) return -1',
      replacement: ''
    }),
    bug('c12', 'a broker joins the ISR before it has caught up', 'replica/isr-tracker.ts', {
      within: 'hasCommitted',
      text: 'follower.endOffset >= highWatermark && follower.logStartOffset >= logStartOffset',
      replacement: 'follower.logStartOffset >= logStartOffset'
    }),
    bug('c13', 'a leader does not check where the logs diverge', FOLLOWER_SESSION, {
      within: '#divergence',
      text: 'epoch < requested.lastFetchedEpoch || endOffset < requested.fetchOffset',
      replacement: 'endOffset < 0'
    }),
    bug('c14', 'a follower begins where it knows that all is committed', FOLLOWER_FETCH_STATE, {
      within: 'constructor',
      text: 'replica.log.removeEmptyEpochs()',
      replacement: 'replica.log.removeEmptyEpochs(); replica.truncateTo(replica.highWatermark)'
    }),
    bug('c15', 'a leader counts on followers that have less', 'replica/isr-tracker.ts', {
      within: 'ackedOffset',
      text: 'follower.endOffset < ackedOffset',
      replacement: 'false'
    }),
    bug('c16', 'a response does not wait until its records are committed', 'replica/leadership.ts', {
      within: 'whenCommitted',
      text: 'appended.lastOffset < highWatermark',
      replacement: 'appended.lastOffset >= 0'
    }),
    bug('c17', 'new brokers never get a vote', 'controller/membership.ts', {
      within: '#nextVoter',
      text: 'nextVoter({ voters, learners, isRegistered, isAlive, rackOf })',
      replacement: 'null'
    }),
    bug('c18', 'a command returns before its broker has applied the result', 'cluster/command-route.ts', {
      within: '#execute',
      text: 'await reached(index)',
      replacement: ''
    }),
    bug('c19', 'read_committed consumers get no aborted transactions', PRODUCER_STATE, {
      within: 'applyMarker',
      text: '!marker.isAbort || firstOffset < 0',
      replacement: 'marker.producerId >= 0'
    }),
    bug('c20', 'read_committed consumers see open transactions', 'replica/replica.ts', {
      within: 'readableEndOffset',
      text: "isolation === 'committed' ? this.lastStableOffset : this.clientHighWatermark",
      replacement: 'this.clientHighWatermark'
    })
  ]),
  ...killedBy('packages/broker/test/replica/replication/convergence.test.ts', [
    bug('repl9b', 'a leader checks the end offset of an epoch, but not its number', FOLLOWER_SESSION, {
      within: '#divergence',
      text: 'epoch < requested.lastFetchedEpoch || endOffset < requested.fetchOffset',
      replacement: 'endOffset < requested.fetchOffset'
    }),
    bug('repl11', 'a former leader keeps an epoch in which it wrote nothing', FOLLOWER_FETCH_STATE, {
      within: 'constructor',
      text: 'replica.log.removeEmptyEpochs()',
      replacement: ''
    })
  ]),
  ...killedBy('packages/broker/test/replica/replication/isr-tracker.test.ts', [
    bug('repl12', 'an ISR change without a response counts as rejected', 'replica/isr-tracker.ts', {
      within: '#send',
      text: 'this.#nextProposalMs = this.#host.clock.monotonicMs() + RETRY_MS',
      replacement: 'this.#proposed = null'
    }),
    bug('repl13', 'a follower that lacks committed records stays in the ISR', 'replica/isr-tracker.ts', {
      within: '#maybeChangeIsr',
      text: 'follower.endOffset >= 0 && follower.endOffset < highWatermark',
      replacement: 'false'
    }),
    bug('e3', 'a leader commits while a fenced replica is still eligible', 'replica/isr-tracker.ts', {
      within: 'ackedOffset',
      text: 'this.size < this.minInSync(minInsync) || this.#hasEligible',
      replacement: 'this.size < this.minInSync(minInsync)'
    })
  ]),
  ...killedBy('packages/broker/test/replica/replication/follower-session.test.ts', [
    bug('repl14', 'the progress of a follower before its restart still counts afterwards', FOLLOWER_SESSIONS, {
      within: 'fetch',
      text: 'brokerEpoch < existing.brokerEpoch',
      replacement: 'false'
    })
  ]),
  ...killedBy('tests/sim/cluster/handover.test.ts', [
    bug('repl15', 'a handover does not wait for the successor', 'replica/replication/prepare-handover.ts', {
      within: 'prepareHandover',
      text: '!successorIds.some(isCopying)',
      replacement: 'true'
    })
  ]),
  ...killedBy('packages/broker/test/cluster/controller-client.test.ts', [
    bug('c1', 'startup fails when the response to its registration is lost', 'cluster/controller-client.ts', {
      within: '#retry',
      text: '!(error instanceof ProposalRefused)',
      replacement: 'true'
    })
  ]),
  ...killedBy('packages/broker/test/controller/log-election.test.ts', [
    bug('e1', 'the first replica that restarts is elected', 'controller/log-election.ts', {
      within: 'findComplete',
      text: 'eligible.length < needed',
      replacement: 'false'
    }),
    bug('e2', 'a longer log wins although it has diverged', 'controller/log-election.ts', {
      within: 'extendsLog',
      text: 'log.highWatermark >= other.endOffset',
      replacement: 'log'
    })
  ]),
  ...killedBy('tests/sim/cluster/elections.test.ts', [
    bug('e4', 'a clean restart verifies a log that a crash may have shortened', 'controller/broker-changes.ts', {
      within: 'applyBrokerRegistrationChange',
      text: 'withUnverified(elected, nodeId)',
      replacement: 'elected'
    })
  ]),
  ...killedBy('packages/broker/test/replica/replication/withdrawal.test.ts', [
    bug('e5', 'a corrupt follower joins the ISR while its log is reset', FOLLOWER_FETCH_STATE, {
      within: '#withdrawalRequest',
      text: 'WITHDRAWN_LOG_START',
      replacement: 'log.logStartOffset'
    })
  ]),
  ...killedBy('tests/sim/cluster/emptied-replicas.test.ts', [
    bug('e6', 'an empty follower skips the offsets that an unclean leader has reused', FOLLOWER_SESSION, {
      within: '#evaluate',
      text: 'this.#maySkipReusedOffsets(leader, requested)',
      replacement: 'false'
    }),
    bug('e7', 'a replica that is removed and added again joins the ISR with its old offset', CLUSTER_COMMANDS, {
      within: '#next',
      text: 'fenceRemovedReplicas(partition, next)',
      replacement: 'next'
    })
  ]),
  ...killedBy(QUEUE_SIMULATION, [
    bug('q1', 'an acknowledgement is confirmed before the state is committed', 'handlers/share/share-request.ts', {
      within: 'acknowledgePartition',
      text: 'return queue.closedBy ?? (await queue.commit()) ?? rejection',
      replacement: 'return queue.closedBy ?? rejection'
    }),
    bug('q2', 'jobs are delivered before their locks are committed', 'handlers/share/share-fetch-call.ts', {
      within: '#acquire',
      text: 'queue.commit().then(error => ({ id, result: error ?? result }))',
      replacement: 'Promise.resolve({ id, result })'
    }),
    bug('q4', 'a job is finished before its dead letter is durable', 'share/dead-letter-relay.ts', {
      within: '#run',
      text: 'sink.write(name, letters)',
      replacement: 'void sink.write(name, letters), letters.map(() => null)'
    }),
    bug('q5', 'a failover releases the locks of a key-ordered group', 'share/delivery-state.ts', {
      within: '#restoreRecord',
      text: 'if (isFirstOfKey && keepsLocks(this.#options.settings())) return this.renew(record)',
      replacement: ''
    }),
    bug('q6', 'a disconnect releases the locks of a key-ordered group', 'share/share-partition.ts', {
      within: 'releaseAll',
      text: '!this.#advance() || (isDisconnect && keepsLocks(this.#settings))',
      replacement: '!this.#advance()'
    }),
    bug('q7', 'a failover ends the delay of a job', 'coordinator/group/share-state/in-flight-record.ts', {
      within: 'decodePage',
      text: 'flags & IS_DELAYED ? sinceMs : 0',
      replacement: '0'
    }),
    bug('q8', 'a read_committed group gets aborted jobs', 'share/dispatcher.ts', {
      within: 'scan',
      text: 'settings().isReadCommitted',
      replacement: 'false'
    }),
    bug('q9', 'a new leader does not know the earlier job ids', 'job-ids/id-index.ts', {
      within: '#readNext',
      text: 'offsetForTimestamp(replica, oldestTimestamp)?.offset ?? replica.log.logEndOffset',
      replacement: 'replica.log.logEndOffset'
    }),
    bug('q11', 'a change of a schedule drops its pending occurrences', SCHEDULE_STATE, {
      within: 'changed',
      text: '{ ...update.value, ...fields, ...skips, isRemoved: definition === null, changedMs, nextMs }',
      replacement:
        '{ ...update.value, ...fields, isRemoved: definition === null, dueMs: [], ...NO_TARGET, changedMs, nextMs }'
    })
  ]),
  ...killedBy('packages/broker/test/coordinator/group/share-state/share-state-manager.test.ts', [
    bug('q3', 'the coordinator accepts writes from a replaced owner', SHARE_STATE_MANAGER, {
      within: 'write',
      text: 'state?.ownerId !== write.ownerId || write.sequence > state.sequence + 1',
      replacement: 'state === undefined'
    })
  ]),
  ...killedBy('packages/broker/test/coordinator/group/schedules/occurrence-appender.test.ts', [
    bug('q10', 'a retry adds an occurrence again', 'coordinator/group/schedules/occurrence-appender.ts', {
      within: '#appendMissing',
      text: 'request.dueMs.filter(ms => !added.has(ms))',
      replacement: 'request.dueMs'
    })
  ]),
  ...killedBy('packages/broker/test/share/record-control.test.ts', [
    bug('q12', 'a job is cancelled although a worker that lost its lock may run it', 'share/delivery-state.ts', {
      within: 'cancel',
      text: 'record === undefined || record.mayBeHeld',
      replacement: 'record === undefined'
    })
  ])
]
