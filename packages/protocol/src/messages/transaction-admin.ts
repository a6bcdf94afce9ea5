// Message schemas of DescribeProducers (61), DescribeTransactions (65) and ListTransactions (66).
import { api, array, int16, int32, int64, type Message, message, responseTo, string } from '../schema/index.ts'

/** Requests the active producers of partitions from their leader. */
export const describeProducersRequest = message({
  name: 'DescribeProducersRequest',
  versions: '0',
  flexible: '0+',
  fields: [array('topics', [string('name'), array('partitionIndexes', 'int32')])]
})
export type DescribeProducersRequest = Message<typeof describeProducersRequest>

/** The transaction start offset is −1 if the producer has no open transaction in the partition. */
export const describeProducersResponse = responseTo(describeProducersRequest, [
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
])
export type DescribeProducersResponse = Message<typeof describeProducersResponse>

export const describeProducersApi = api(61, describeProducersRequest, describeProducersResponse)

/** Requests the state of transactional ids from their coordinator. */
export const describeTransactionsRequest = message({
  name: 'DescribeTransactionsRequest',
  versions: '0',
  flexible: '0+',
  fields: [array('transactionalIds', 'string')]
})
export type DescribeTransactionsRequest = Message<typeof describeTransactionsRequest>

/** The start time is −1 if no transaction is open. */
export const describeTransactionsResponse = responseTo(describeTransactionsRequest, [
  int32('throttleTimeMs'),
  array('transactionStates', [
    int16('errorCode'),
    string('transactionalId'),
    string('transactionState'),
    int32('transactionTimeoutMs'),
    int64('transactionStartTimeMs'),
    int64('producerId'),
    int16('producerEpoch'),
    array('topics', [string('topic'), array('partitions', 'int32')])
  ])
])
export type DescribeTransactionsResponse = Message<typeof describeTransactionsResponse>

export const describeTransactionsApi = api(65, describeTransactionsRequest, describeTransactionsResponse)

/** Lists the coordinator's transactional ids that match the filters. An empty filter matches all. */
export const listTransactionsRequest = message({
  name: 'ListTransactionsRequest',
  versions: '0-2',
  flexible: '0+',
  fields: [
    array('stateFilters', 'string'),
    array('producerIdFilters', 'int64'),
    int64('durationFilter', { since: 1, fallback: -1, clamped: true }),
    string('transactionalIdPattern', { since: 2, nullable: '2+', fallback: null })
  ]
})
export type ListTransactionsRequest = Message<typeof listTransactionsRequest>

/** Also lists the state filters that the coordinator does not recognize. */
export const listTransactionsResponse = responseTo(listTransactionsRequest, [
  int32('throttleTimeMs'),
  int16('errorCode'),
  array('unknownStateFilters', 'string'),
  array('transactionStates', [string('transactionalId'), int64('producerId'), string('transactionState')])
])
export type ListTransactionsResponse = Message<typeof listTransactionsResponse>

export const listTransactionsApi = api(66, listTransactionsRequest, listTransactionsResponse)
