// Message schemas of ShareGroupHeartbeat (76) and ShareGroupDescribe (77).
import {
  api,
  array,
  boolean,
  int16,
  int32,
  type Message,
  message,
  responseTo,
  string,
  struct,
  uuid
} from '../schema/index.ts'

/** Epoch 0 joins and −1 leaves. Null means unchanged since the last heartbeat (KIP-932). */
const shareGroupHeartbeatRequest = message({
  name: 'ShareGroupHeartbeatRequest',
  versions: '1',
  flexible: '0+',
  fields: [
    string('groupId'),
    string('memberId'),
    int32('memberEpoch'),
    string('rackId', { nullable: '0+', fallback: null }),
    array('subscribedTopicNames', 'string', { nullable: '0+', fallback: null })
  ]
})
export type ShareGroupHeartbeatRequest = Message<typeof shareGroupHeartbeatRequest>

/** The assignment is null when it has not changed. */
const shareGroupHeartbeatResponse = responseTo(shareGroupHeartbeatRequest, [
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
export type ShareGroupHeartbeatResponse = Message<typeof shareGroupHeartbeatResponse>

export const shareGroupHeartbeatApi = api(76, shareGroupHeartbeatRequest, shareGroupHeartbeatResponse)

/** Describes the members of share groups (KIP-932). */
const shareGroupDescribeRequest = message({
  name: 'ShareGroupDescribeRequest',
  versions: '1',
  flexible: '0+',
  fields: [array('groupIds', 'string'), boolean('includeAuthorizedOperations')]
})
export type ShareGroupDescribeRequest = Message<typeof shareGroupDescribeRequest>

/** One result per requested group. */
const shareGroupDescribeResponse = responseTo(shareGroupDescribeRequest, [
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
      string('rackId', { nullable: '0+', fallback: null }),
      int32('memberEpoch'),
      string('clientId'),
      string('clientHost'),
      array('subscribedTopicNames', 'string'),
      struct('assignment', [
        array('topicPartitions', [uuid('topicId'), string('topicName'), array('partitions', 'int32')])
      ])
    ]),
    int32('authorizedOperations', { fallback: -2147483648 })
  ])
])
export type ShareGroupDescribeResponse = Message<typeof shareGroupDescribeResponse>

export const shareGroupDescribeApi = api(77, shareGroupDescribeRequest, shareGroupDescribeResponse)
