// Tables of the HoldCommits request and response. Not a Kafka API: `streambus backup --cluster` uses it.
import { api, array, boolean, int16, int32, type Message, message, string } from '../schema/index.ts'

/** Begins or releases a hold on the commit markers of one transaction coordinator. The client chooses `holdId`. */
export const holdCommitsRequest = message({
  name: 'HoldCommitsRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('holdId'), boolean('release')]
})
export type HoldCommitsRequest = Message<typeof holdCommitsRequest>

/** `shards`: the partitions of `__transaction_state` that this broker had loaded when the hold began. */
export const holdCommitsResponse = message({
  name: 'HoldCommitsResponse',
  versions: '0',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    array('shards', [int32('partitionIndex'), int32('leaderEpoch')])
  ]
})
export type HoldCommitsResponse = Message<typeof holdCommitsResponse>

export const holdCommitsApi = api({
  key: 1001,
  name: 'HoldCommits',
  request: holdCommitsRequest,
  response: holdCommitsResponse
})
