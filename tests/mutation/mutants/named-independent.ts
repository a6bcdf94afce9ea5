// Faults in all parts of a cluster, written without reading the simulator.
import type { NamedMutant } from './mutant.ts'

export const INDEPENDENT_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'b1',
    name: 'the high watermark ignores a pending ISR expansion',
    file: 'replica/isr-tracker.ts',
    within: '#isInMaximalIsr',
    text: 'this.#proposed?.isr.some(member => member.brokerId === brokerId) ?? false',
    replacement: 'false'
  },
  {
    id: 'b2',
    name: 'the leader counts its own records before their fsync',
    file: 'replica/leadership.ts',
    within: '#localOffset',
    text: "settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset",
    replacement: 'log.logEndOffset'
  },
  {
    id: 'b3',
    name: "truncation ignores the follower's own end of the epoch",
    file: 'replica/replication/follower-fetch-state.ts',
    within: '#truncateDiverged',
    text: 'localEpochEnd.endOffset < 0 ? log.logEndOffset : localEpochEnd.endOffset',
    replacement: 'log.logEndOffset'
  },
  {
    id: 'b4',
    name: 'the leader commits while the ELR is not empty',
    file: 'replica/isr-tracker.ts',
    within: 'ackedOffset',
    text: 'this.size < this.minInSync(minInsync) || this.#hasEligible',
    replacement: 'this.size < this.minInSync(minInsync)'
  },
  {
    id: 'b5',
    name: "a follower joins the ISR without the leader's log start",
    file: 'replica/isr-tracker.ts',
    within: 'hasCommitted',
    text: 'follower.endOffset >= highWatermark && follower.logStartOffset >= logStartOffset',
    replacement: 'follower.endOffset >= highWatermark'
  },
  {
    id: 'b6',
    name: 'AlterPartition accepts a stale partition epoch',
    file: 'controller/alter-partition.ts',
    within: 'alterPartition',
    text: "if (partitionEpoch < partition.partitionEpoch) return 'INVALID_UPDATE_VERSION'",
    replacement: ';'
  },
  {
    id: 'b7',
    name: 'AlterPartition ignores broker epochs',
    file: 'controller/cluster-commands.ts',
    within: 'alterPartition',
    text: 'context.isAvailable(nodeId) && (epoch === -1 || image.brokers.get(nodeId)?.epoch === epoch)',
    replacement: 'context.isAvailable(nodeId)'
  },
  {
    id: 'b8',
    name: 'an election with flush.policy=os compares only two logs',
    file: 'controller/log-election.ts',
    within: 'findComplete',
    text: 'Math.max(2, election.mayLoseUnflushed ? (partition.eligible?.length ?? 0) : 0)',
    replacement: '2'
  },
  {
    id: 'b9',
    name: 'an unclean election is not recorded',
    file: 'controller/log-election.ts',
    within: 'electByLogs',
    text: 'withUncleanElection(next, winner)',
    replacement: 'next'
  },
  {
    id: 'b10',
    name: 'removing a replica starts no leader epoch',
    file: 'controller/reassignment.ts',
    within: 'fenceRemovedReplicas',
    text: 'before.replicas.every(nodeId => after.replicas.includes(nodeId))',
    replacement: 'before.replicas.some(nodeId => after.replicas.includes(nodeId))'
  },
  {
    id: 'b14',
    name: 'a registered broker that is down is removed from the quorum',
    file: 'controller/cluster-reconciler.ts',
    within: '#removeDecommissioned',
    text: 'each.nodeId === nodeId && isAlive(each)',
    replacement: 'each.nodeId === nodeId',
    cluster: ['membership']
  },
  {
    id: 'b16',
    name: 'a missed marker takes its outcome from the last undeletion',
    file: 'replica/interrupted-transactions.ts',
    within: 'missedMarkers',
    text: 'undeletions.find(({ leaderEpoch }) => leaderEpoch > beganInEpoch)',
    replacement: 'undeletions.findLast(({ leaderEpoch }) => leaderEpoch > beganInEpoch)'
  },
  {
    id: 'b17',
    name: 'a stored transaction outcome has the bumped producer epoch',
    file: 'coordinator/transaction/interrupted.ts',
    within: 'outcomeRecords',
    text: 'transaction.producerEpoch - (version >= 2 ? 1 : 0)',
    replacement: 'transaction.producerEpoch'
  },
  {
    id: 'b18',
    name: 'an undeletion makes lagging replicas eligible',
    file: 'controller/topic-deletion.ts',
    within: 'undeletedPartition',
    text: 'before.replicas.filter(nodeId => completeReplicas(before).includes(nodeId))',
    replacement: 'before.replicas'
  },
  {
    id: 'b20',
    name: "moving a deleted topic's offset discards a pending transactional commit",
    file: 'coordinator/group/offsets/retained-offsets.ts',
    within: '#moveBatch',
    text: 'offset === undefined || this.#pending.has(groupId, topic, partition)',
    replacement: 'offset === undefined'
  },
  {
    id: 'b22',
    name: 'a loaded open transaction gets no timeout',
    file: 'coordinator/transaction/transaction-shard.ts',
    within: 'loaded',
    text: 'this.#onStateChange(transaction.transactionalId, transaction)',
    replacement: ';'
  },
  {
    id: 'b24',
    name: 'a partition that is pending revocation has no owner',
    file: 'coordinator/group/consumer/consumer-group.ts',
    within: 'replace',
    text: 'this.#acquire(newMember.pendingRevocation, newMember.memberEpoch)',
    replacement: ';'
  },
  {
    id: 'b25',
    name: 'a classic group accepts commits of an old generation',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'checkCommit',
    text: 'this.checkGeneration(epoch)',
    replacement: ';'
  },
  {
    id: 'b28',
    name: 'the share progress advances before all pages are written',
    cluster: ['queues'],
    file: 'share/state-writer.ts',
    within: '#buildWrite',
    text: 'table.changedPages === 0',
    replacement: 'pages.length > 0 || table.changedPages === 0'
  },
  {
    id: 'b30',
    name: 'the job id index is current at the high watermark',
    file: 'job-ids/id-index.ts',
    within: '#isBehind',
    text: 'this.#nextOffset < replica.log.logEndOffset',
    replacement: 'this.#nextOffset < replica.highWatermark'
  },
  {
    id: 'b31',
    name: 'a metadata change that is still being applied undoes a later failover',
    file: 'replica/topic-applier.ts',
    within: 'applyRoles',
    text: 'this.#updatingTopics.has(name)',
    replacement: 'false',
    cluster: ['wide']
  },
  {
    id: 'b32',
    name: "an election uses a log report from before the broker's restart",
    file: 'controller/log-survey.ts',
    within: 'surveyLogs',
    text: 'entry.brokerEpoch === image.brokers.get(nodeId)?.epoch',
    replacement: 'true',
    cluster: ['crashes', 'damage']
  },
  {
    id: 'b33',
    name: "a push acknowledgement counts with the leader's log start instead of the follower's",
    file: 'replica/replication/follower-session.ts',
    within: 'subscribe',
    text: 'requested.logStartOffset',
    replacement: 'leadership.replica.sharedLogStart',
    cluster: ['push', 'delete-records']
  },
  {
    id: 'b34',
    name: "a deleted topic's directory is renamed while only the journal has fsynced its last records",
    file: 'replica/retained-replicas.ts',
    within: '#collectOne',
    text: 'syncLastSegment(disk, path)',
    replacement: '',
    cluster: ['crashes', 'undelete']
  },
  {
    id: 'b35',
    name: "a producer's next transaction replaces the outcome of its interrupted one",
    file: 'coordinator/transaction/interrupted.ts',
    within: 'outcomeRecords',
    text: '!outcomes.has(producerId)',
    replacement: 'true',
    cluster: ['undelete']
  }
]
