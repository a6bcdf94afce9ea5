// Message schemas of AcquireJobPermits (1018). It is not a Kafka API: a queue worker with a rate limit sends it to its
// group's coordinator, and starts one job for each permit.
import { api, int32, type Message, message, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

/**
 * Requests up to `count` permits, such that the group gets at most `limit` permits in any period of `windowMs`.
 * Permits that were requested with a shorter window count only for that window.
 * A count of 0 only checks that the cluster supports rate limits; the group need not exist.
 */
const request = message({
  name: 'AcquireJobPermitsRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('groupId'), int32('count'), int32('limit'), int32('windowMs')]
})
export type AcquireJobPermitsRequest = Message<typeof request>

/** If no permit was granted, `waitMs` is the time until an earlier one leaves the window. */
const response = responseTo(request, [...RESULT, int32('count'), int32('waitMs')])

export const acquireJobPermitsApi = api(1018, request, response)
