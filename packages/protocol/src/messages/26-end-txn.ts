// Tables of the EndTxn request and response.
import { api, boolean, int16, int32, int64, type Message, message, string } from '../schema/index.ts'

/** Commits or aborts a transaction. */
export const endTxnRequest = message({
  name: 'EndTxnRequest',
  versions: '0-5',
  flexible: '3+',
  fields: [
    string('transactionalId'),
    int64('producerId', { clamped: true }),
    int16('producerEpoch'),
    boolean('committed')
  ]
})
export type EndTxnRequest = Message<typeof endTxnRequest>

/** Success means that the outcome is final; markers may be pending. The id and epoch are for the next transaction. */
export const endTxnResponse = message({
  name: 'EndTxnResponse',
  versions: '0-5',
  flexible: '3+',
  fields: [
    int32('throttleTimeMs'),
    int16('errorCode'),
    int64('producerId', { since: 5, fallback: -1, ignorable: true }),
    int16('producerEpoch', { since: 5, fallback: -1, ignorable: true })
  ]
})
export type EndTxnResponse = Message<typeof endTxnResponse>

export const endTxnApi = api({
  key: 26,
  name: 'EndTxn',
  request: endTxnRequest,
  response: endTxnResponse
})
