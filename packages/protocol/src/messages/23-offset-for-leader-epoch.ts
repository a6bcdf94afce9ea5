// Schemas of the OffsetForLeaderEpoch request and response.
import { api, array, int16, int32, int64, type Message, message, responseTo, string } from '../schema/index.ts'

/** Requests a leader epoch's end offset, to detect truncation. Replica id −1 is a consumer, −2 a debugging client. */
export const offsetForLeaderEpochRequest = message({
  name: 'OffsetForLeaderEpochRequest',
  versions: '2-4',
  flexible: '4+',
  fields: [
    int32('replicaId', { since: 3, fallback: -2, ignorable: true }),
    array('topics', [
      string('topic'),
      array('partitions', [
        int32('partition'),
        int32('currentLeaderEpoch', { fallback: -1, ignorable: true }),
        int32('leaderEpoch')
      ])
    ])
  ]
})
export type OffsetForLeaderEpochRequest = Message<typeof offsetForLeaderEpochRequest>

/** An epoch and end offset of −1, without an error, mean that the requested epoch is unknown. */
export const offsetForLeaderEpochResponse = responseTo(offsetForLeaderEpochRequest, [
  int32('throttleTimeMs', { fallback: 0, ignorable: true }),
  array('topics', [
    string('topic'),
    array('partitions', [
      int16('errorCode'),
      int32('partition'),
      int32('leaderEpoch', { fallback: -1, ignorable: true }),
      int64('endOffset', { fallback: -1 })
    ])
  ])
])
export type OffsetForLeaderEpochResponse = Message<typeof offsetForLeaderEpochResponse>

export const offsetForLeaderEpochApi = api(23, offsetForLeaderEpochRequest, offsetForLeaderEpochResponse)
