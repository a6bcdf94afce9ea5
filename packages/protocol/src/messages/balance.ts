// Message schemas of DescribeBalance (1025), AlterBalance (1026) and ApplyReplicaPlan (1027). They are not Kafka APIs.
import { api, array, boolean, int32, int64, type Message, message, responseTo, string } from '../schema/index.ts'
import { alterPartitionReassignmentsRequest, alterPartitionReassignmentsResponse } from './reassignments.ts'
import { RESULT } from './result-fields.ts'

const VERSIONS = { versions: '0', flexible: '0+' } as const

/** With `omitsSizes`, the broker need not request the replicas' sizes from the other brokers. */
const describeBalanceRequest = message({
  name: 'DescribeBalanceRequest',
  ...VERSIONS,
  fields: [boolean('omitsSizes', { tag: 0, fallback: false })]
})

/** The broker's `BalanceStatus` and `BrokerLoad` describe the fields. A number that is not known is −1. */
const describeBalanceResponse = responseTo(describeBalanceRequest, [
  ...RESULT,
  string('state', { fallback: '' }),
  string('reason', { nullable: '0+', fallback: null }),
  string('message', { fallback: '' }),
  boolean('isEnabled', { fallback: false }),
  int32('runningMoves', { fallback: -1 }),
  int32('movesLeft', { fallback: -1 }),
  int64('bytesLeft', { fallback: -1 }),
  int64('bytesPerSecond', { fallback: -1 }),
  int32('pinnedPartitions', { fallback: -1 }),
  int32('drainingPartitions', { fallback: -1 }),
  array('brokers', [
    int32('brokerId'),
    string('rack', { nullable: '0+' }),
    boolean('isLeaving'),
    int32('replicas'),
    int32('leaders'),
    int64('sizeBytes')
  ])
])

export const describeBalanceApi = api(1025, describeBalanceRequest, describeBalanceResponse)

/** `stayingBrokers` are no longer marked as leaving. Null `unpinnedTopics` selects all topics. */
const alterBalanceRequest = message({
  name: 'AlterBalanceRequest',
  ...VERSIONS,
  fields: [
    array('leavingBrokers', 'int32'),
    array('stayingBrokers', 'int32'),
    array('unpinnedTopics', 'string', { nullable: '0+' })
  ]
})
export type AlterBalanceRequest = Message<typeof alterBalanceRequest>

export const alterBalanceApi = api(1026, alterBalanceRequest, responseTo(alterBalanceRequest, [...RESULT]))

/** AlterPartitionReassignments for replicas that a planner has chosen, not a user. It does not pin the partitions. */
export const applyReplicaPlanApi = api(
  1027,
  message({ ...alterPartitionReassignmentsRequest.definition, name: 'ApplyReplicaPlanRequest' }),
  message({ ...alterPartitionReassignmentsResponse.definition, name: 'ApplyReplicaPlanResponse' })
)
