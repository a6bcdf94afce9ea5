// Tables of the DescribeProducers request and response.
import { api, array, int16, int32, int64, type Message, message, string } from '../schema/index.ts'

/** Requests the active producers of partitions from their leader. */
export const describeProducersRequest = message({
  name: 'DescribeProducersRequest',
  versions: '0',
  flexible: '0+',
  fields: [array('topics', [string('name'), array('partitionIndexes', 'int32')])]
})
export type DescribeProducersRequest = Message<typeof describeProducersRequest>

/** Offset −1: the producer has no transaction open in this partition. */
export const describeProducersResponse = message({
  name: 'DescribeProducersResponse',
  versions: '0',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs'),
    array('topics', [
      string('name'),
      array('partitions', [
        int32('partitionIndex'),
        int16('errorCode'),
        string('errorMessage', { nullable: '0+', fallback: null }),
        array('activeProducers', [
          int64('producerId'),
          int32('producerEpoch'),
          int32('lastSequence', { fallback: -1 }),
          int64('lastTimestamp', { fallback: -1 }),
          int32('coordinatorEpoch'),
          int64('currentTxnStartOffset', { fallback: -1 })
        ])
      ])
    ])
  ]
})
export type DescribeProducersResponse = Message<typeof describeProducersResponse>

export const describeProducersApi = api({
  key: 61,
  name: 'DescribeProducers',
  request: describeProducersRequest,
  response: describeProducersResponse
})
