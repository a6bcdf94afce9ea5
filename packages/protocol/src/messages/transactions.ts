// Message schemas of InitProducerId (22), AddPartitionsToTxn (24), AddOffsetsToTxn (25), EndTxn (26), WriteTxnMarkers
// (27) and TxnOffsetCommit (28).
import {
  api,
  array,
  boolean,
  int8,
  int16,
  int32,
  int64,
  type Message,
  message,
  responseTo,
  string,
  uuid
} from '../schema/index.ts'

/**
 * Requests a producer id. With a transactional id, the request also fences older producers. Version 3 resumes with a
 * known id and epoch (KIP-360).
 */
export const initProducerIdRequest = message({
  name: 'InitProducerIdRequest',
  versions: '0-5',
  flexible: '2+',
  fields: [
    string('transactionalId', { nullable: '0+' }),
    int32('transactionTimeoutMs'),
    int64('producerId', { since: 3, fallback: -1, clamped: true }),
    int16('producerEpoch', { since: 3, fallback: -1 })
  ]
})
export type InitProducerIdRequest = Message<typeof initProducerIdRequest>

/** The producer id and epoch are −1 on error. */
export const initProducerIdResponse = responseTo(initProducerIdRequest, [
  int32('throttleTimeMs', { fallback: 0, ignorable: true }),
  int16('errorCode'),
  int64('producerId', { fallback: -1 }),
  int16('producerEpoch')
])
export type InitProducerIdResponse = Message<typeof initProducerIdResponse>

export const initProducerIdApi = api(22, initProducerIdRequest, initProducerIdResponse)

/** Adds partitions to a transaction. Versions 4 and later have a different layout, and only brokers send them. */
export const addPartitionsToTxnRequest = message({
  name: 'AddPartitionsToTxnRequest',
  versions: '0-3',
  flexible: '3+',
  fields: [
    string('v3AndBelowTransactionalId'),
    int64('v3AndBelowProducerId', { clamped: true }),
    int16('v3AndBelowProducerEpoch'),
    array('v3AndBelowTopics', [string('name'), array('partitions', 'int32')])
  ]
})
export type AddPartitionsToTxnRequest = Message<typeof addPartitionsToTxnRequest>

/** An error for each partition: all are added or none. */
export const addPartitionsToTxnResponse = responseTo(addPartitionsToTxnRequest, [
  int32('throttleTimeMs'),
  array('resultsByTopicV3AndBelow', [
    string('name'),
    array('resultsByPartition', [int32('partitionIndex'), int16('partitionErrorCode')])
  ])
])
export type AddPartitionsToTxnResponse = Message<typeof addPartitionsToTxnResponse>

export const addPartitionsToTxnApi = api(24, addPartitionsToTxnRequest, addPartitionsToTxnResponse)

/** Adds a group to a transaction, before the producer commits that group's offsets. */
export const addOffsetsToTxnRequest = message({
  name: 'AddOffsetsToTxnRequest',
  versions: '0-4',
  flexible: '3+',
  fields: [string('transactionalId'), int64('producerId', { clamped: true }), int16('producerEpoch'), string('groupId')]
})
export type AddOffsetsToTxnRequest = Message<typeof addOffsetsToTxnRequest>

export const addOffsetsToTxnResponse = responseTo(addOffsetsToTxnRequest, [int32('throttleTimeMs'), int16('errorCode')])
export type AddOffsetsToTxnResponse = Message<typeof addOffsetsToTxnResponse>

export const addOffsetsToTxnApi = api(25, addOffsetsToTxnRequest, addOffsetsToTxnResponse)

/** Commits or aborts a transaction. */
export const endTxnRequest = message({
  name: 'EndTxnRequest',
  versions: '0-5',
  flexible: '3+',
  fields: [
    string('transactionalId'),
    int64('producerId', { clamped: true }),
    int16('producerEpoch'),
    boolean('committed')
  ]
})
export type EndTxnRequest = Message<typeof endTxnRequest>

/** Success means that the outcome is final; markers may be pending. The id and epoch are for the next transaction. */
export const endTxnResponse = responseTo(endTxnRequest, [
  int32('throttleTimeMs'),
  int16('errorCode'),
  int64('producerId', { since: 5, fallback: -1, ignorable: true }),
  int16('producerEpoch', { since: 5, fallback: -1, ignorable: true })
])
export type EndTxnResponse = Message<typeof endTxnResponse>

export const endTxnApi = api(26, endTxnRequest, endTxnResponse)

/** Writes commit or abort markers. Sent by coordinators, and by admin tools that abort a hanging transaction. */
export const writeTxnMarkersRequest = message({
  name: 'WriteTxnMarkersRequest',
  versions: '1-2',
  flexible: '1+',
  fields: [
    array('markers', [
      int64('producerId', { clamped: true }),
      int16('producerEpoch'),
      boolean('transactionResult'),
      array('topics', [string('name'), array('partitionIndexes', 'int32')]),
      int32('coordinatorEpoch'),
      int8('transactionVersion', { since: 2, fallback: 0, ignorable: true })
    ])
  ]
})
export type WriteTxnMarkersRequest = Message<typeof writeTxnMarkersRequest>

/** An error for each marker and partition. */
export const writeTxnMarkersResponse = responseTo(writeTxnMarkersRequest, [
  array('markers', [
    int64('producerId'),
    array('topics', [string('name'), array('partitions', [int32('partitionIndex'), int16('errorCode')])])
  ])
])
export type WriteTxnMarkersResponse = Message<typeof writeTxnMarkersResponse>

export const writeTxnMarkersApi = api(27, writeTxnMarkersRequest, writeTxnMarkersResponse)

/**
 * Offsets that are committed with their transaction. Version 3 names the member, so that zombies are fenced. From
 * version 6 topics are known by id only.
 */
export const txnOffsetCommitRequest = message({
  name: 'TxnOffsetCommitRequest',
  versions: '0-6',
  flexible: '3+',
  fields: [
    string('transactionalId'),
    string('groupId'),
    int64('producerId', { clamped: true }),
    int16('producerEpoch'),
    int32('generationIdOrMemberEpoch', { since: 3, fallback: -1 }),
    string('memberId', { since: 3, fallback: '' }),
    string('groupInstanceId', { since: 3, nullable: '3+', fallback: null }),
    array('topics', [
      string('name', { until: 5, ignorable: true }),
      uuid('topicId', { since: 6, ignorable: true }),
      array('partitions', [
        int32('partitionIndex'),
        int64('committedOffset', { clamped: true }),
        int32('committedLeaderEpoch', { since: 2, fallback: -1, ignorable: true }),
        string('committedMetadata', { nullable: '0+' })
      ])
    ])
  ]
})
export type TxnOffsetCommitRequest = Message<typeof txnOffsetCommitRequest>

/** An error for each partition. */
export const txnOffsetCommitResponse = responseTo(txnOffsetCommitRequest, [
  int32('throttleTimeMs'),
  array('topics', [
    string('name', { until: 5, ignorable: true }),
    uuid('topicId', { since: 6, ignorable: true }),
    array('partitions', [int32('partitionIndex'), int16('errorCode')])
  ])
])
export type TxnOffsetCommitResponse = Message<typeof txnOffsetCommitResponse>

export const txnOffsetCommitApi = api(28, txnOffsetCommitRequest, txnOffsetCommitResponse, { namesUntil: 5 })
