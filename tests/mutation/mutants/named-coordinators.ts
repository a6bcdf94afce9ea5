// The named mutants of the group and transaction coordinators (g), which the workloads of cluster-sim must find.
import type { NamedMutant } from './mutant.ts'

export const COORDINATOR_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'g1',
    name: 'a zombie of a classic group commits transactional offsets (KIP-447)',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'checkCommit',
    text: "epoch >= 0 || memberId !== '' || instanceId !== null",
    replacement: '!isTransactional && epoch >= 0'
  },
  {
    id: 'g2',
    name: 'a classic group accepts requests of an earlier generation',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'checkGeneration',
    text: 'generation === this.generation',
    replacement: 'true'
  },
  {
    id: 'g3',
    name: 'a static member continues beside its successor',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'checkCommit',
    text: 'this.memberFor(memberId, instanceId)',
    replacement: "this.memberFor(this.staticMemberId(instanceId ?? '') ?? memberId, instanceId)"
  },
  {
    id: 'g4',
    name: 'a new coordinator uses a generation again',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'fromRecord',
    text: 'value.generation',
    replacement: 'Math.max(0, value.generation - 2)'
  },
  {
    id: 'g5',
    name: 'a new coordinator forgets the members of a classic group',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'fromRecord',
    text: 'group.add(member, value.protocolType)',
    replacement: ';'
  },
  {
    id: 'g6',
    name: 'the sessions of classic members never expire',
    file: 'coordinator/group/classic/rebalance.ts',
    within: 'restartSessionTimeout',
    text: 'member.sessionTimeoutMs',
    replacement: '3_600_000'
  },
  {
    id: 'g7',
    name: 'a commit without a member is accepted for an active group',
    file: 'coordinator/group/classic/classic-group.ts',
    within: 'checkCommit',
    text: 'this.isEmpty',
    replacement: 'true'
  },
  {
    id: 'g8',
    name: 'a partition is assigned before its owner has revoked it',
    file: 'coordinator/group/consumer/reconcile.ts',
    within: 'diffOf',
    text: 'ownerEpoch(topicId, partition) === -1',
    replacement: 'true'
  },
  {
    id: 'g9',
    name: 'a commit with a stale member epoch is accepted',
    file: 'coordinator/group/consumer/consumer-group.ts',
    within: 'checkCommit',
    text: 'assignmentEpoch !== undefined && epoch >= assignmentEpoch',
    replacement: 'true'
  },
  {
    id: 'g10',
    name: 'a new coordinator forgets the assignments of a consumer group',
    cluster: ['groups', 'crashes'],
    file: 'coordinator/group/group-shard.ts',
    within: 'replay',
    text: 'return this.#replayConsumer(record, writtenMs)',
    replacement:
      "if (this.#isLoaded || record.kind !== 'current-assignment') return this.#replayConsumer(record, writtenMs); else return"
  },
  {
    id: 'g11',
    name: 'a new coordinator forgets a consumer group',
    file: 'coordinator/group/group-shard.ts',
    within: '#replayConsumer',
    text: 'record.value === null',
    replacement: 'record.value === null || !this.#isLoaded'
  },
  {
    id: 'g12',
    name: 'a new coordinator starts no session timeouts',
    file: 'coordinator/group/group-shard.ts',
    within: 'loaded',
    text: "group.type === 'consumer'",
    replacement: 'false'
  },
  {
    id: 'g13',
    name: 'the sessions of consumer group members never expire',
    file: 'coordinator/group/consumer/member-timeouts.ts',
    within: 'restartSessionTimeout',
    text: 'member.classic?.sessionTimeoutMs ?? this.#context.timing(groupId).sessionTimeoutMs',
    replacement: '3_600_000'
  },
  {
    id: 'g14',
    name: 'a member is not sent its new assignment',
    file: 'coordinator/group/consumer/consumer-group-manager.ts',
    within: 'heartbeat',
    text: '!isSame(before.assigned, member.assigned)',
    replacement: 'false'
  },
  {
    id: 'g15',
    name: 'a new coordinator keeps the first commit of a partition',
    file: 'coordinator/group/group-shard.ts',
    within: '#replayOffset',
    text: 'this.store.put(groupId, topic, partition, committedOffset)',
    replacement:
      'if (this.#isLoaded || before === undefined) this.store.put(groupId, topic, partition, committedOffset)'
  },
  {
    id: 'g16',
    name: 'offsets outlive their topic',
    cluster: ['groups', 'topics', 'old-version'],
    file: 'coordinator/group/offsets/orphaned-offsets.ts',
    within: 'topicsDeleted',
    text: 'return this.#writeTombstones()',
    replacement: 'return nothing()'
  },
  {
    id: 'g17',
    name: 'transactional offsets take effect before the commit',
    file: 'coordinator/group/group-shard.ts',
    within: 'replay',
    text: 'producerId >= 0',
    replacement: 'false'
  },
  {
    id: 'g18',
    name: 'the offsets of an aborted transaction take effect',
    file: 'coordinator/group/offsets/pending-offsets.ts',
    within: 'end',
    text: 'isCommit && !this.#isSuperseded(key, order)',
    replacement: '!this.#isSuperseded(key, order)'
  },
  {
    id: 'g19',
    name: 'the offsets of a committed transaction are dropped',
    file: 'coordinator/group/offsets/pending-offsets.ts',
    within: 'end',
    text: 'isCommit && !this.#isSuperseded(key, order)',
    replacement: 'false'
  },
  {
    id: 'g20',
    name: 'OffsetFetch ignores a pending transaction',
    file: 'coordinator/group/group-shard.ts',
    within: 'isUnstable',
    text: 'this.#pendingOffsets.has(groupId, topic, partition)',
    replacement: 'false'
  },
  {
    id: 'g21',
    name: 'OffsetFetch by id misses a deletion during the request',
    cluster: ['undelete'],
    file: 'handlers/09-offset-fetch.ts',
    within: 'fetchGroup',
    text: 'hasLostName(topic)',
    replacement: 'false'
  },
  {
    id: 'g22',
    name: 'a new producer does not fence the previous one',
    file: 'coordinator/transaction/transaction-shard.ts',
    within: 'init',
    text: 'producerEpoch + 1',
    replacement: 'producerEpoch',
    cluster: ['exactly-once']
  },
  {
    id: 'g23',
    name: 'a new coordinator does not complete a decided transaction',
    file: 'coordinator/transaction/transaction-shard.ts',
    within: 'loaded',
    text: 'this.decided(transaction)',
    replacement: ';'
  },
  {
    id: 'g24',
    name: 'a new coordinator never times out an open transaction',
    file: 'coordinator/transaction/transaction-shard.ts',
    within: 'loaded',
    text: "transaction.state === 'Ongoing'",
    replacement: 'false'
  },
  {
    id: 'g25',
    name: 'a transaction forgets its earlier partitions',
    file: 'coordinator/transaction/transaction-shard.ts',
    within: 'add',
    text: 'union(baseTxn.partitions, partitions)',
    replacement: 'partitions'
  },
  {
    id: 'g26',
    name: 'an abort is written as a commit',
    file: 'coordinator/transaction/marker-writer.ts',
    within: 'write',
    text: "state === 'PrepareCommit'",
    replacement: 'true'
  },
  {
    id: 'g27',
    name: 'a coordinator that misses the erasure of a topic keeps its offsets',
    file: 'controller/topic-deletion.ts',
    within: 'deletionRecords',
    text: 'offsetOwnerRecords(image, topic)',
    replacement: '[]',
    cluster: ['topics', 'groups', 'crashes']
  },
  {
    id: 'g28',
    name: "the cluster's downtime expires offsets",
    file: 'coordinator/group/offsets/offset-metadata-manager.ts',
    within: '#isExpired',
    text: 'timers.runningAgeMs(sinceMs)',
    replacement: 'timers.trustedAgeMs(sinceMs)',
    cluster: ['expiry']
  },
  {
    id: 'g29',
    name: 'a clock that was behind and is corrected expires offsets',
    file: 'cluster/cluster-clock.ts',
    within: '#restartUptimeAfterJump',
    text: 'offsetMs > this.#lastOffsetMs + SKEW_MS_MAX',
    replacement: 'false',
    cluster: ['expiry']
  }
]
