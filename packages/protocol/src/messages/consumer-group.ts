// Message schemas of ConsumerGroupHeartbeat (68) and ConsumerGroupDescribe (69).
import {
  api,
  array,
  boolean,
  int8,
  int16,
  int32,
  type Message,
  message,
  responseTo,
  string,
  struct,
  uuid
} from '../schema/index.ts'

/**
 * Member epoch 0 joins, −1 leaves, and −2 is a static member's temporary leave. Null fields are unchanged (KIP-848).
 */
export const consumerGroupHeartbeatRequest = message({
  name: 'ConsumerGroupHeartbeatRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [
    string('groupId'),
    string('memberId'),
    int32('memberEpoch'),
    string('instanceId', { nullable: '0+', fallback: null }),
    string('rackId', { nullable: '0+', fallback: null }),
    int32('rebalanceTimeoutMs', { fallback: -1 }),
    array('subscribedTopicNames', 'string', { nullable: '0+', fallback: null }),
    string('subscribedTopicRegex', { since: 1, nullable: '0+', fallback: null }),
    string('serverAssignor', { nullable: '0+', fallback: null }),
    array('topicPartitions', [uuid('topicId'), array('partitions', 'int32')], { nullable: '0+', fallback: null })
  ]
})
export type ConsumerGroupHeartbeatRequest = Message<typeof consumerGroupHeartbeatRequest>

/** The assignment is null when it has not changed. */
export const consumerGroupHeartbeatResponse = responseTo(consumerGroupHeartbeatRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', fallback: null }),
  string('memberId', { nullable: '0+', fallback: null }),
  int32('memberEpoch'),
  int32('heartbeatIntervalMs'),
  struct('assignment', [array('topicPartitions', [uuid('topicId'), array('partitions', 'int32')])], {
    nullable: '0+',
    fallback: null
  })
])
export type ConsumerGroupHeartbeatResponse = Message<typeof consumerGroupHeartbeatResponse>

export const consumerGroupHeartbeatApi = api(68, consumerGroupHeartbeatRequest, consumerGroupHeartbeatResponse)

/** Describes groups of the consumer protocol (KIP-848). */
export const consumerGroupDescribeRequest = message({
  name: 'ConsumerGroupDescribeRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [array('groupIds', 'string'), boolean('includeAuthorizedOperations')]
})
export type ConsumerGroupDescribeRequest = Message<typeof consumerGroupDescribeRequest>

/** Member type: −1 unknown, 0 classic, 1 consumer. */
export const consumerGroupDescribeResponse = responseTo(consumerGroupDescribeRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('groups', [
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', fallback: null }),
    string('groupId'),
    string('groupState'),
    int32('groupEpoch'),
    int32('assignmentEpoch'),
    string('assignorName'),
    array('members', [
      string('memberId'),
      string('instanceId', { nullable: '0+', fallback: null }),
      string('rackId', { nullable: '0+', fallback: null }),
      int32('memberEpoch'),
      string('clientId'),
      string('clientHost'),
      array('subscribedTopicNames', 'string'),
      string('subscribedTopicRegex', { nullable: '0+', fallback: null }),
      struct('assignment', [
        array('topicPartitions', [uuid('topicId'), string('topicName'), array('partitions', 'int32')])
      ]),
      struct('targetAssignment', [
        array('topicPartitions', [uuid('topicId'), string('topicName'), array('partitions', 'int32')])
      ]),
      int8('memberType', { since: 1, fallback: -1, ignorable: true })
    ]),
    int32('authorizedOperations', { fallback: -2147483648 })
  ])
])
export type ConsumerGroupDescribeResponse = Message<typeof consumerGroupDescribeResponse>

export const consumerGroupDescribeApi = api(69, consumerGroupDescribeRequest, consumerGroupDescribeResponse)
