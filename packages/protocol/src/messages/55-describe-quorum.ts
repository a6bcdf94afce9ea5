// Tables of the DescribeQuorum request and response.
import { api, array, int16, int32, int64, type Message, message, string, uint16, uuid } from '../schema/index.ts'

export const describeQuorumRequest = message({
  name: 'DescribeQuorumRequest',
  versions: '0-2',
  flexible: '0+',
  fields: [array('topics', [string('topicName'), array('partitions', [int32('partitionIndex')])])]
})
export type DescribeQuorumRequest = Message<typeof describeQuorumRequest>

const REPLICA_STATE = [
  int32('replicaId'),
  uuid('replicaDirectoryId', { since: 2 }),
  int64('logEndOffset'),
  int64('lastFetchTimestamp', { since: 1, fallback: -1, ignorable: true }),
  int64('lastCaughtUpTimestamp', { since: 1, fallback: -1, ignorable: true })
] as const

/** v1 adds the last fetch and caught-up times (KIP-836). v2 adds directory ids, messages and endpoints (KIP-853). */
export const describeQuorumResponse = message({
  name: 'DescribeQuorumResponse',
  versions: '0-2',
  flexible: '0+',
  fields: [
    int16('errorCode'),
    string('errorMessage', { since: 2, nullable: '2+', ignorable: true }),
    array('topics', [
      string('topicName'),
      array('partitions', [
        int32('partitionIndex'),
        int16('errorCode'),
        string('errorMessage', { since: 2, nullable: '2+', ignorable: true }),
        int32('leaderId'),
        int32('leaderEpoch'),
        int64('highWatermark'),
        array('currentVoters', [...REPLICA_STATE]),
        array('observers', [...REPLICA_STATE])
      ])
    ]),
    array(
      'nodes',
      [int32('nodeId'), array('listeners', [string('name'), string('host'), uint16('port')], { since: 2 })],
      { since: 2 }
    )
  ]
})
export type DescribeQuorumResponse = Message<typeof describeQuorumResponse>

export const describeQuorumApi = api({
  key: 55,
  name: 'DescribeQuorum',
  request: describeQuorumRequest,
  response: describeQuorumResponse
})
