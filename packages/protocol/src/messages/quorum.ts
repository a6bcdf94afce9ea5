// Message schemas of DescribeQuorum (55), AddRaftVoter (80) and RemoveRaftVoter (81).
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
  uint16,
  uuid
} from '../schema/index.ts'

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
export const describeQuorumResponse = responseTo(describeQuorumRequest, [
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
])
export type DescribeQuorumResponse = Message<typeof describeQuorumResponse>

export const describeQuorumApi = api(55, describeQuorumRequest, describeQuorumResponse)

/** If `ackWhenCommitted` is false, the response may be sent before the change is committed. */
export const addRaftVoterRequest = message({
  name: 'AddRaftVoterRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [
    string('clusterId', { nullable: '0+' }),
    int32('timeoutMs'),
    int32('voterId'),
    uuid('voterDirectoryId'),
    array('listeners', [string('name'), string('host'), uint16('port')]),
    boolean('ackWhenCommitted', { since: 1, fallback: true })
  ]
})
export type AddRaftVoterRequest = Message<typeof addRaftVoterRequest>

export const addRaftVoterResponse = responseTo(addRaftVoterRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', ignorable: true })
])
export type AddRaftVoterResponse = Message<typeof addRaftVoterResponse>

export const addRaftVoterApi = api(80, addRaftVoterRequest, addRaftVoterResponse)

export const removeRaftVoterRequest = message({
  name: 'RemoveRaftVoterRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('clusterId', { nullable: '0+' }), int32('voterId'), uuid('voterDirectoryId')]
})
export type RemoveRaftVoterRequest = Message<typeof removeRaftVoterRequest>

export const removeRaftVoterResponse = responseTo(removeRaftVoterRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', ignorable: true })
])
export type RemoveRaftVoterResponse = Message<typeof removeRaftVoterResponse>

export const removeRaftVoterApi = api(81, removeRaftVoterRequest, removeRaftVoterResponse)
