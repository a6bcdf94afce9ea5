// The named mutants of topic recovery: restoring a topic (i) and undeleting one (u).
import type { NamedMutant } from './mutant.ts'

export const RECOVERY_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'i1',
    name: 'imported batches keep their producer ids',
    file: 'replica/mirrored/imported-batches.ts',
    within: 'importedProducerId',
    text: 'producerId + FIRST_IMPORTED_PRODUCER_ID',
    replacement: 'producerId'
  },
  {
    id: 'i2',
    name: 'an import is acknowledged before it is committed',
    file: 'handlers/1013-append-batches.ts',
    within: 'waitForCommit',
    text: 'leader.isAllCommitted',
    replacement: 'true'
  },
  {
    id: 'i3',
    name: 'an import skips the batches of a failed request',
    file: 'handlers/1013-append-batches.ts',
    within: 'validateWrite',
    text: 'expectedOffset > log.logEndOffset',
    replacement: 'false'
  },
  {
    id: 'i4',
    name: 'a restore aborts a commit that has no marker yet',
    file: 'replica/leadership.ts',
    within: 'endImportedTransactions',
    text: 'committedIds.has(producerId)',
    replacement: 'false'
  },
  {
    id: 'i5',
    name: 'a restore leaves the log start at 0',
    file: 'handlers/1013-append-batches.ts',
    within: 'raiseLogStart',
    text: 'offset <= 0',
    replacement: 'true'
  },
  {
    id: 'i6',
    name: 'clients can read a hidden topic',
    file: 'replica/replica-manager.ts',
    within: 'leader',
    text: 'isHidden(entry.image)',
    replacement: 'false'
  },
  {
    id: 'u1',
    name: 'an undeletion makes a lagging replica eligible',
    file: 'controller/topic-deletion.ts',
    within: 'undeletedPartition',
    text: 'completeReplicas(before).includes(nodeId)',
    replacement: 'true'
  },
  {
    id: 'u2',
    name: 'an undeleted topic aborts a committed transaction',
    file: 'controller/topic-deletion.ts',
    within: 'undeletionRecords',
    text: '[...outcomes.values()].filter(({ isCommit }) => isCommit)',
    replacement: '[]'
  },
  {
    id: 'u3',
    name: 'a transaction hangs after an undeletion',
    file: 'replica/hosted-partition.ts',
    within: 'applyRole',
    text: 'isLeader && roles.undeletions !== undefined',
    replacement: 'false'
  },
  {
    id: 'u4',
    name: 'a broker that missed a deletion does not retain the directory',
    file: 'replica/retained-replicas.ts',
    within: '#collectOne',
    text: '!isNeeded(image, topicId) && !image.wasDeleted(topicId)',
    replacement: 'true'
  },
  {
    id: 'u5',
    name: 'a stale leader appends the next transaction to the open one',
    file: 'coordinator/transaction/interrupted.ts',
    within: 'mustFenceProducer',
    text: 'if (otherIds.some(id => image.brokers.get(id)?.isFenced)) return true',
    replacement: 'if (otherIds.some(id => image.brokers.get(id)?.isFenced)) return false',
    cluster: ['undelete', 'transactions']
  },
  {
    id: 'u6',
    name: 'a stale leader begins a transaction in a deleted topic',
    file: 'coordinator/transaction/interrupted.ts',
    within: 'checkLeader',
    text: 'image.retained.byId(topicId) !== undefined',
    replacement: 'false',
    cluster: ['undelete']
  },
  {
    id: 'u7',
    name: 'a purge passes offsets to a re-created topic',
    file: 'coordinator/group/offsets/retained-offsets.ts',
    within: '#ownerId',
    text: 'this.#image.retained.offsetOwners',
    replacement: 'this.#image.retained.named(topic).length > 0 ? this.#image.retained.offsetOwners : undefined'
  },
  {
    id: 'u8',
    name: 'a commit races with the deletion of its topic',
    file: 'coordinator/group/offsets/offset-metadata-manager.ts',
    within: 'commit',
    text: 'retained.hasLostName(topic, topicId)',
    replacement: 'false'
  },
  {
    id: 'u9',
    name: 'a backup can end before a missed commit marker',
    file: 'replica/interrupted-transactions.ts',
    within: 'appendMissedMarkers',
    text: 'marker.isCommit',
    replacement: 'false'
  },
  {
    id: 'u10',
    name: 'a transaction hangs while a restore reserves the name of its topic',
    file: 'coordinator/transaction/interrupted.ts',
    within: 'visibleTopic',
    text: 'isHidden(topic)',
    replacement: 'false'
  },
  {
    id: 'u11',
    name: 'a group coordinator that missed an undeletion reports no offset',
    file: 'coordinator/group/group-coordinator.ts',
    within: 'fetchOffsets',
    text: 'requestedPartitions?.some(mayBeUndeleted) ?? true',
    replacement: 'false'
  }
]
