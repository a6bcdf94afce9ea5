// Message schemas of DescribeShareGroupOffsets (90), AlterShareGroupOffsets (91) and DeleteShareGroupOffsets (92).
import {
  api,
  array,
  boolean,
  int16,
  int32,
  int64,
  type Message,
  message,
  responseTo,
  string,
  uuid
} from '../schema/index.ts'

/** Null `topics` selects every partition for which the group has state. */
const describeShareGroupOffsetsRequest = message({
  name: 'DescribeShareGroupOffsetsRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [
    array('groups', [
      string('groupId'),
      array('topics', [string('topicName'), array('partitions', 'int32')], { nullable: '0+' })
    ])
  ]
})
export type DescribeShareGroupOffsetsRequest = Message<typeof describeShareGroupOffsetsRequest>

/** The start offset and the lag are −1 when they are unknown. */
const describeShareGroupOffsetsResponse = responseTo(describeShareGroupOffsetsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('groups', [
    string('groupId'),
    array('topics', [
      string('topicName'),
      uuid('topicId'),
      array('partitions', [
        int32('partitionIndex'),
        int64('startOffset'),
        int32('leaderEpoch'),
        int64('lag', { since: 1, fallback: -1, ignorable: true }),
        int16('errorCode'),
        string('errorMessage', { nullable: '0+', fallback: null }),
        // A StreamBus extension: how many records above the start offset the group has completed.
        int64('completedCount', { tag: 10_000, fallback: 0 })
      ])
    ]),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', fallback: null })
  ])
])
export type DescribeShareGroupOffsetsResponse = Message<typeof describeShareGroupOffsetsResponse>

export const describeShareGroupOffsetsApi = api(90, describeShareGroupOffsetsRequest, describeShareGroupOffsetsResponse)

/** Sets the start offsets of a share group that has no members. */
const alterShareGroupOffsetsRequest = message({
  name: 'AlterShareGroupOffsetsRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    string('groupId'),
    array('topics', [
      string('topicName'),
      array('partitions', [int32('partitionIndex'), int64('startOffset', { clamped: true })])
    ]),
    // A StreamBus extension: skips the topics for which the group has state.
    boolean('ifUnset', { tag: 10_000, fallback: false })
  ]
})
export type AlterShareGroupOffsetsRequest = Message<typeof alterShareGroupOffsetsRequest>

/** An error for the group, or one result per partition. */
const alterShareGroupOffsetsResponse = responseTo(alterShareGroupOffsetsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', fallback: null }),
  array('responses', [
    string('topicName'),
    uuid('topicId'),
    array('partitions', [
      int32('partitionIndex'),
      int16('errorCode'),
      string('errorMessage', { nullable: '0+', fallback: null })
    ])
  ])
])
export type AlterShareGroupOffsetsResponse = Message<typeof alterShareGroupOffsetsResponse>

export const alterShareGroupOffsetsApi = api(91, alterShareGroupOffsetsRequest, alterShareGroupOffsetsResponse)

/** Deletes the state of whole topics from a share group that has no members. */
const deleteShareGroupOffsetsRequest = message({
  name: 'DeleteShareGroupOffsetsRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('groupId'), array('topics', [string('topicName')])]
})
export type DeleteShareGroupOffsetsRequest = Message<typeof deleteShareGroupOffsetsRequest>

/** An error for the group, or one result per topic. */
const deleteShareGroupOffsetsResponse = responseTo(deleteShareGroupOffsetsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', fallback: null }),
  array('responses', [
    string('topicName'),
    uuid('topicId'),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', fallback: null })
  ])
])
export type DeleteShareGroupOffsetsResponse = Message<typeof deleteShareGroupOffsetsResponse>

export const deleteShareGroupOffsetsApi = api(92, deleteShareGroupOffsetsRequest, deleteShareGroupOffsetsResponse)
