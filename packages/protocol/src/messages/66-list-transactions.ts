// Tables of the ListTransactions request and response.
import { api, array, int16, int32, int64, type Message, message, string } from '../schema/index.ts'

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
export const listTransactionsResponse = message({
  name: 'ListTransactionsResponse',
  versions: '0-2',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs'),
    int16('errorCode'),
    array('unknownStateFilters', 'string'),
    array('transactionStates', [string('transactionalId'), int64('producerId'), string('transactionState')])
  ]
})
export type ListTransactionsResponse = Message<typeof listTransactionsResponse>

export const listTransactionsApi = api({
  key: 66,
  name: 'ListTransactions',
  request: listTransactionsRequest,
  response: listTransactionsResponse
})
