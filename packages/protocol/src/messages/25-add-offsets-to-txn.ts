// Tables of the AddOffsetsToTxn request and response.
import { api, int16, int32, int64, type Message, message, string } from '../schema/index.ts'

/** A transaction is about to commit offsets of this group. */
export const addOffsetsToTxnRequest = message({
  name: 'AddOffsetsToTxnRequest',
  versions: '0-4',
  flexible: '3+',
  fields: [string('transactionalId'), int64('producerId', { clamped: true }), int16('producerEpoch'), string('groupId')]
})
export type AddOffsetsToTxnRequest = Message<typeof addOffsetsToTxnRequest>

export const addOffsetsToTxnResponse = message({
  name: 'AddOffsetsToTxnResponse',
  versions: '0-4',
  flexible: '3+',
  fields: [int32('throttleTimeMs'), int16('errorCode')]
})
export type AddOffsetsToTxnResponse = Message<typeof addOffsetsToTxnResponse>

export const addOffsetsToTxnApi = api({
  key: 25,
  name: 'AddOffsetsToTxn',
  request: addOffsetsToTxnRequest,
  response: addOffsetsToTxnResponse
})
