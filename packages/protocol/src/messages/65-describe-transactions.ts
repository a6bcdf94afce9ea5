// Tables of the DescribeTransactions request and response.
import { api, array, int16, int32, int64, type Message, message, string } from '../schema/index.ts'

/** Requests the state of transactional ids from their coordinator. */
export const describeTransactionsRequest = message({
  name: 'DescribeTransactionsRequest',
  versions: '0',
  flexible: '0+',
  fields: [array('transactionalIds', 'string')]
})
export type DescribeTransactionsRequest = Message<typeof describeTransactionsRequest>

/** The start time is −1 if no transaction is open. */
export const describeTransactionsResponse = message({
  name: 'DescribeTransactionsResponse',
  versions: '0',
  flexible: '0+',
  fields: [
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
  ]
})
export type DescribeTransactionsResponse = Message<typeof describeTransactionsResponse>

export const describeTransactionsApi = api({
  key: 65,
  name: 'DescribeTransactions',
  request: describeTransactionsRequest,
  response: describeTransactionsResponse
})
