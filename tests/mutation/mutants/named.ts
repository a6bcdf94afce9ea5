// The named mutants: known faults that random seeds, or the test in `killedBy`, must find. The ids r1, r2, … and
// f1, f2, … each revert a fix.
import type { Mutant, NamedMutant } from './mutant.ts'
import { BLOCKING_MUTANTS } from './named-blocking.ts'
import { COORDINATOR_MUTANTS } from './named-coordinators.ts'
import { FATE_MUTANTS } from './named-fates.ts'
import { INDEPENDENT_MUTANTS } from './named-independent.ts'
import { MIRROR_RECORD_MUTANTS } from './named-mirror-records.ts'
import { MIRROR_RESOURCE_MUTANTS } from './named-mirror-resources.ts'
import { PRODUCER_MUTANTS } from './named-producers.ts'
import { RECOVERY_MUTANTS } from './named-recovery.ts'
import { REPLICA_MUTANTS } from './named-replicas.ts'
import { PLANTED_CLUSTER_BUGS } from './planted-cluster.ts'
import { PLANTED_LOG_BUGS } from './planted-log.ts'
import { PLANTED_RAFT_BUGS } from './planted-raft.ts'
import { nodesOf, textOf } from './syntax.ts'

export const NAMED_MUTANTS: readonly NamedMutant[] = [
  ...PLANTED_LOG_BUGS,
  ...PLANTED_RAFT_BUGS,
  ...PLANTED_CLUSTER_BUGS,
  ...INDEPENDENT_MUTANTS,
  ...COORDINATOR_MUTANTS,
  ...FATE_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...PRODUCER_MUTANTS,
  ...BLOCKING_MUTANTS,
  ...REPLICA_MUTANTS,
  ...MIRROR_RECORD_MUTANTS,
  ...MIRROR_RESOURCE_MUTANTS,
  {
    id: 'lost1',
    name: 'a broker keeps running without its directory',
    file: 'replica/log-dirs/disk-watch.ts',
    within: '#checkLosses',
    text: 'failure !== null',
    replacement: 'false'
  },
  {
    id: 'lost2',
    name: 'a corrupt log wins while another log is offline',
    file: 'controller/log-election.ts',
    within: 'findSurvivor',
    text: 'election.isUncleanAllowed',
    replacement: 'true'
  },
  {
    id: 'r1',
    name: 'a withdrawn follower reports its own log start',
    file: 'replica/replication/follower-fetch-state.ts',
    within: '#withdrawalRequest',
    text: 'WITHDRAWN_LOG_START',
    replacement: 'log.logStartOffset'
  },
  {
    id: 'r2',
    name: 'an empty follower skips reused offsets',
    file: 'replica/replication/follower-session.ts',
    within: '#evaluate',
    text: 'this.#maySkipReusedOffsets(leader, requested)',
    replacement: 'false'
  },
  {
    id: 'r3',
    name: 'no new leader epoch when a replica is removed',
    file: 'controller/cluster-commands.ts',
    within: '#next',
    text: 'fenceRemovedReplicas(partition, next)',
    replacement: 'next'
  },
  {
    id: 'r4',
    name: 'stale empty logs take part in elections',
    file: 'controller/log-election.ts',
    within: 'candidatesOf',
    text: 'withoutStale(ranked, partition)',
    replacement: 'ranked'
  },
  {
    id: 'r5',
    name: 'a fetch on an abandoned connection is accepted',
    file: 'replica/replication/follower-sessions.ts',
    within: 'fetch',
    text: 'connectionId < existing.connectionId',
    replacement: 'false'
  },
  {
    id: 'm1',
    name: 'the first replica that restarts is elected',
    file: 'controller/log-election.ts',
    within: 'findComplete',
    text: 'eligible.length < needed && (isAnyOffline || !haveAllReported(partition, election))',
    replacement: 'false'
  },
  {
    id: 'm2',
    name: 'an election ignores that a replica is unverified',
    file: 'controller/log-election.ts',
    within: 'candidatesOf',
    text: "isDoubtful ? { ...candidate, condition: 'intact' } : candidate",
    replacement: 'candidate'
  },
  {
    id: 'm3',
    name: 'a longer log outside the ELR is ignored',
    file: 'controller/log-election.ts',
    within: 'findComplete',
    text: 'extendsLog(other, best, partition)',
    replacement: 'false'
  },
  {
    id: 'm4',
    name: 'the leader commits while a replica is eligible',
    file: 'replica/isr-tracker.ts',
    within: 'ackedOffset',
    text: 'this.#hasEligible',
    replacement: 'false'
  },
  {
    id: 'm5',
    name: 'the proposed ISR does not count',
    file: 'replica/isr-tracker.ts',
    within: '#isInMaximalIsr',
    text: 'this.#proposed?.isr.some(member => member.brokerId === brokerId) ?? false',
    replacement: 'false'
  },
  {
    id: 'm6',
    name: 'a follower joins the ISR below the start of the leader epoch',
    file: 'replica/isr-tracker.ts',
    within: '#updateJoining',
    text: 'follower.endOffset >= this.#options.startOffset',
    replacement: 'true'
  },
  {
    id: 'm7',
    name: 'AlterPartition ignores the broker epoch',
    file: 'controller/cluster-commands.ts',
    within: 'alterPartition',
    text: 'epoch === -1 || image.brokers.get(nodeId)?.epoch === epoch',
    replacement: 'true'
  },
  {
    id: 'm8',
    name: 'AlterPartition ignores a stale partition epoch',
    file: 'controller/alter-partition.ts',
    within: 'alterPartition',
    text: 'partitionEpoch < partition.partitionEpoch',
    replacement: 'false'
  },
  {
    id: 'm9',
    name: 'a corrupt replica is reset while it is electable',
    file: 'replica/corruption.ts',
    within: 'nextRepairStep',
    text: 'isr.includes(nodeId) || eligible.includes(nodeId)',
    replacement: 'false'
  },
  {
    id: 'm10',
    name: 'a follower joins the ISR with an old log start',
    file: 'replica/isr-tracker.ts',
    within: 'hasCommitted',
    text: 'follower.logStartOffset >= logStartOffset',
    replacement: 'true'
  },
  {
    id: 'm11',
    name: 'a follower truncates below its high watermark',
    file: 'replica/replication/follower-fetch-state.ts',
    within: '#truncateDiverged',
    text: '!predatesUncleanElection && target < replica.highWatermark',
    replacement: 'false'
  },
  {
    id: 'f1',
    name: 'a clean shutdown of an earlier registration counts',
    file: 'server/startup/clean-restart.ts',
    within: 'isCleanRestart',
    text: 'marker === markerOf(epoch)',
    replacement: 'true'
  },
  {
    id: 'f2',
    name: 'a second restart verifies a shortened log',
    file: 'server/startup/clean-restart.ts',
    within: 'provenEpoch',
    text: '!isVerified(replica)',
    replacement: 'false'
  },
  {
    id: 'f3',
    name: 'a restore records no log directories',
    file: 'restore/restored-metadata.ts',
    within: 'planRestore',
    text: 'replicas.map(directoryIdOf)',
    replacement: "replicas.map(() => '')"
  },
  {
    id: 'f4',
    name: "a follower that ends at the leader's log start keeps its producer state",
    file: 'replica/replication/follower-fetch-state.ts',
    within: 'accept',
    text: '!this.#isMatched && this.#mayHideDivergence(response)',
    replacement: 'false',
    cluster: ['delete-records', 'tails']
  },
  {
    id: 'f25',
    name: 'a follower trusts its own metadata on whether it has left the ISR',
    cluster: ['delete-records', 'tails'],
    file: 'replica/replication/follower-fetch-state.ts',
    within: '#mayHideDivergence',
    text: 'isInIsr && !isOutsideIsr',
    replacement: 'isInIsr'
  },
  {
    id: 'f5',
    name: 'the high watermark waits for a follower that is far behind',
    file: 'replica/isr-tracker.ts',
    within: '#updateJoining',
    text: 'nowMs < follower.almostCaughtUpUntilMs',
    replacement: 'true'
  },
  {
    id: 'f6',
    name: 'a response that is still arriving is abandoned',
    file: 'replica/replication/fetcher.ts',
    within: '#checkTimeout',
    text: 'this.#link.receivedBytes !== this.#receivedBytes',
    replacement: 'false'
  },
  {
    id: 'f7',
    name: 'a broker that sends no responses is not fenced',
    file: 'controller/broker-liveness.ts',
    within: 'isSessionExpired',
    text: 'this.#isUnreachable(nodeId, nowMs)',
    replacement: 'false'
  },
  {
    id: 'bal1',
    name: 'a restart starts a round of balancing',
    file: 'controller/balance/commands.ts',
    within: 'joinRecords',
    text: 'image.brokers.has(nodeId)',
    replacement: 'false'
  },
  {
    id: 'bal2',
    name: 'the balancer ignores the pause switch',
    file: 'controller/balance/survey.ts',
    within: 'surveyBalance',
    text: 'isBalanceEnabled(image, settings)',
    replacement: 'true'
  },
  {
    id: 'bal3',
    name: 'the balancer starts moves while a broker is down',
    file: 'controller/balance/balancer.ts',
    within: '#mayStart',
    text: 'downIds.length > 0',
    replacement: 'false'
  },
  {
    id: 'bal4',
    name: 'the balancer moves pinned partitions',
    file: 'controller/balance/move-queue.ts',
    within: '#mayMove',
    text: 'partition.isMovable === true',
    replacement: 'true'
  },
  {
    id: 'bal5',
    name: 'a reassignment by a user does not pin the partition',
    file: 'controller/cluster-commands.ts',
    within: '#reassigned',
    text: '!isExplicit',
    replacement: 'true'
  },
  {
    id: 'bal6',
    name: 'a move to a leaving or full broker continues',
    file: 'controller/balance/balancer.ts',
    within: '#decide',
    text: 'this.#mustCancel(move, budget)',
    replacement: 'false'
  },
  {
    id: 'bal7',
    name: 'the balancer ignores racks',
    file: 'controller/balance/move-queue.ts',
    within: 'plan',
    text: '[...image.brokers.values()]',
    replacement: '[...image.brokers.values()].map(broker => ({ ...broker, rack: null }))'
  },
  {
    id: 'bal8',
    name: 'a round of balancing ends before its moves have started',
    file: 'controller/balance/balancer.ts',
    within: '#decide',
    text: 'queue?.isEmptyPlan === true',
    replacement: 'true'
  },
  {
    id: 'bal9',
    name: 'the balancer ignores sizes',
    file: 'controller/balance/move-queue.ts',
    within: 'plan',
    text: 'balancesBytes && { sizeBytes }',
    replacement: 'false'
  },
  {
    id: 'bal10',
    name: "the balancer's moves are not throttled",
    file: 'controller/balance/settings.ts',
    within: 'reassignmentThrottle',
    text: 'image.balance.moves.length > 0',
    replacement: 'false'
  },
  {
    id: 'bal11',
    name: 'the throttle doubles without observing the moves',
    file: 'controller/balance/balancer.ts',
    within: '#throttleFactor',
    text: 'nowMs - window.startMs < CATCH_UP.windowMs',
    replacement: 'false',
    cluster: ['balance']
  },
  {
    id: 'v1',
    name: 'a learner that has just failed becomes a voter',
    file: 'controller/membership.ts',
    within: '#promoteLearners',
    text: 'this.#isPromotable(each)',
    replacement: 'false',
    cluster: ['membership']
  },
  {
    id: 'f8',
    name: 'a leader that its followers cannot reach keeps its partition',
    file: 'replica/replication/stuck-leaders.ts',
    within: '#reason',
    text: 'live.filter(isFetching).length + 1 < minInSync',
    replacement: 'false'
  },
  {
    id: 'f9',
    name: 'records that an unclean election gives up are not saved',
    file: 'replica/replication/follower-fetch-state.ts',
    within: '#saveDiscarded',
    text: '!this.#predatesUncleanElection',
    replacement: 'true'
  },
  {
    id: 'f10',
    name: 'a follower that cannot append stays in the ISR',
    file: 'replica/isr-tracker.ts',
    within: 'markStuck',
    text: 'follower !== undefined',
    replacement: 'false'
  },
  {
    id: 'f11',
    name: 'the directory of a replica that was removed and added is not recorded',
    file: 'replica/replica-lifecycle.ts',
    within: 'update',
    text: 'isUnrecorded && partition.leaderEpoch !== before.partitions[index]?.leaderEpoch',
    replacement: 'false'
  },
  {
    id: 'f12',
    name: 'a follower whose fsync hangs stays in the ISR',
    file: 'replica/replication/follower-session.ts',
    within: '#checkUnconfirmed',
    text: 'ahead.length + 1 >= minInSync',
    replacement: 'false'
  },
  {
    id: 'f13',
    name: 'a controller whose fsync hangs stays the controller',
    cluster: ['disk-pressure'],
    file: 'controller/membership.ts',
    within: '#checkStall',
    text: 'blockedChecks % STALL.transferChecks === 0',
    replacement: 'false'
  },
  {
    id: 'f14',
    name: 'a removed replica is deleted with records that an unclean election has lost',
    cluster: ['unclean', 'reassign'],
    file: 'replica/replica-remover.ts',
    within: 'removalReasonOf',
    text: '!predatesUncleanElection(disk, path, partition.uncleanEpoch)',
    replacement: 'true'
  },
  {
    id: 'f15',
    name: 'a corrupt leader keeps its partition although an intact replica is eligible',
    file: 'replica/replication/stuck-leaders.ts',
    within: '#reason',
    text: 'replica.needsRepair',
    replacement: 'false'
  },
  {
    id: 'f16',
    name: 'an empty follower keeps the producer state of lost records',
    file: 'replica/replication/follower-fetch-state.ts',
    within: 'constructor',
    text: 'this.#hasStaleProducers',
    replacement: 'false'
  },
  {
    id: 'push1',
    name: 'a follower acknowledges pushed records before their fsync',
    file: 'replica/replication/push-subscription.ts',
    within: 'acknowledge',
    text: 'this.#fetchState.durableEndOffset',
    replacement: 'this.#fetchState.replica.log.logEndOffset'
  },
  {
    id: 'push2',
    name: 'a follower continues a push stream after a batch that it has not appended',
    file: 'replica/replication/push-subscription.ts',
    within: 'receive',
    text: "this.end(step === 'later')",
    replacement: ';'
  },
  {
    id: 'push3',
    name: 'a follower with batches in flight counts as lagging',
    file: 'replica/replication/push-stream.ts',
    within: 'acknowledge',
    text: 'this.#milestone.ms',
    replacement: '0'
  },
  {
    id: 'push4',
    name: 'a push stream outlives the next fetch',
    file: 'replica/replication/follower-session.ts',
    within: 'onRequest',
    text: 'this.#stream?.end()',
    replacement: ';'
  },
  {
    id: 'push5',
    name: 'a push stream hides a new log start',
    file: 'replica/replication/push-stream.ts',
    within: '#message',
    text: 'requested.logStartOffset < replica.sharedLogStart',
    replacement: 'false'
  },
  {
    id: 'j1',
    name: 'a rotation skips the fsync of a segment whose records are durable only in the journal',
    file: 'storage-log/src/flush/flusher.ts',
    within: 'flushSegment',
    text: 'segment.isSynced',
    replacement: 'segment.isSynced || this.#durable > 0'
  },
  {
    id: 'j2',
    name: 'a journal file is reused before its paced segment fsyncs have ended',
    file: 'storage-log/src/journal/journal.ts',
    within: '#rotate',
    text: '!this.#pacer.isDone',
    replacement: 'false'
  },
  {
    id: 'j3',
    name: 'the tail cache serves an overwritten entry',
    file: 'storage-log/src/segment/tail-cache.ts',
    within: '#has',
    text: 'address >= this.#endAddress - this.#ring.length',
    replacement: 'address >= 0'
  },
  {
    id: 'f17',
    name: 'a leader without partition 0 deletes the records of a compacted topic',
    file: 'handlers/index.ts',
    within: 'dataHandlers',
    text: 'isOnlyCompacted(partitions.find(topic, index)?.settings)',
    replacement: 'isOnlyCompacted(partitions.find(topic, 0)?.settings)'
  },
  {
    id: 'f18',
    name: 'a follower keeps a stored empty leader epoch that a later one has replaced',
    file: 'storage-log/src/epoch-cache.ts',
    within: 'removeEmpty',
    text: 'this.#savedEpoch > (this.#epochs[retainedCount - 1] ?? -1)',
    replacement: 'this.#epochs[retainedCount] <= this.#savedEpoch'
  },
  {
    id: 'f19',
    name: 'a follower appends pushed batches while its disk is stalled',
    file: 'replica/replication/push-subscription.ts',
    within: 'receive',
    text: 'replica.directory.isStalled',
    replacement: 'false'
  },
  {
    id: 'f20',
    name: 'a reassignment to named brokers pins only the partitions that it moves',
    file: 'admin/src/cluster/reassignments.ts',
    within: 'unchangedTargets',
    text: '!movedNames.has(partitionName(each))',
    replacement: 'false'
  },
  {
    id: 'f21',
    name: '--unclean discards the records of a broker that restarts during its drain',
    file: 'admin/src/cluster/decommission.ts',
    within: 'decommissionBrokers',
    text: 'options.isUnclean && offlinePartitionsOn(state, id).length > 0',
    replacement: 'options.isUnclean'
  },
  {
    id: 'f22',
    name: 'a decommission of several brokers succeeds although one has joined again',
    cluster: ['balance'],
    file: 'admin/src/cluster/decommission.ts',
    within: 'requireNotRejoined',
    text: 'rejoined === undefined',
    replacement: 'true'
  },
  {
    id: 'f23',
    name: 'a rolled-back, emptied log without a leader epoch wins an election',
    file: 'controller/log-election.ts',
    within: 'doubtAbout',
    text: "'contested'",
    replacement: 'undefined',
    cluster: ['unclean', 'delete-records', 'rollback']
  },
  {
    id: 'f24',
    name: 'a log that was offline at a clean shutdown is not recovered',
    cluster: ['open-errors', 'crashes'],
    file: 'replica/replica-opener.ts',
    within: 'open',
    text: '(undeleted ?? checkpoint).recoveryPoint !== undefined',
    replacement: 'true'
  }
]

/** Finds the entry's code in its file. Throws unless it occurs exactly once. */
export function locateMutant({ replacement, ...named }: NamedMutant, source: string): Mutant {
  const { id, file, within, text } = named
  const matches = nodesOf(file, source).filter(each => each.within === within && textOf(each.node, source) === text)
  // Without a semicolon, a statement has the same range as its expression. The outermost node is the one meant.
  const [match, ...others] = matches.filter(({ parent }) => parent === null || !matches.includes(parent))
  if (match === undefined || others.length > 0) {
    const problem = match === undefined ? 'does not occur' : 'occurs more than once'
    throw new Error(
      `mutant ${id}: \`${text}\` ${problem} in ${within} of ${file}; update its entry in tests/mutation/mutants`
    )
  }
  const { type, start, end } = match.node
  if (type.endsWith('Declaration')) throw new Error(`mutant ${id}: replace the value, not the whole declaration`)
  return {
    ...named,
    start,
    end,
    change: { kind: type.endsWith('Statement') ? 'statement' : 'expression', replacement }
  }
}
