// Tables of the DescribeShareGroupOffsets request and response.
import { api, array, int16, int32, int64, type Message, message, string, uuid } from '../schema/index.ts'

/** Null `topics` selects every partition for which the group has state. */
export const describeShareGroupOffsetsRequest = message({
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
export const describeShareGroupOffsetsResponse = message({
  name: 'DescribeShareGroupOffsetsResponse',
  versions: '0-1',
  flexible: '0+',
  fields: [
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
          string('errorMessage', { nullable: '0+', fallback: null })
        ])
      ]),
      int16('errorCode'),
      string('errorMessage', { nullable: '0+', fallback: null })
    ])
  ]
})
export type DescribeShareGroupOffsetsResponse = Message<typeof describeShareGroupOffsetsResponse>

export const describeShareGroupOffsetsApi = api({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  request: describeShareGroupOffsetsRequest,
  response: describeShareGroupOffsetsResponse
})
