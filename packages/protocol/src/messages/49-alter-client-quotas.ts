// Tables of the AlterClientQuotas request and response.
import { api, array, boolean, float64, int16, int32, type Message, message, string } from '../schema/index.ts'

export const alterClientQuotasRequest = message({
  name: 'AlterClientQuotasRequest',
  versions: '0-1',
  flexible: '1+',
  fields: [
    array('entries', [
      array('entity', [string('entityType'), string('entityName', { nullable: '0+' })]),
      array('ops', [string('key'), float64('value'), boolean('remove')])
    ]),
    boolean('validateOnly')
  ]
})
export type AlterClientQuotasRequest = Message<typeof alterClientQuotasRequest>

export const alterClientQuotasResponse = message({
  name: 'AlterClientQuotasResponse',
  versions: '0-1',
  flexible: '1+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    array('entries', [
      int16('errorCode'),
      string('errorMessage', { nullable: '0+' }),
      array('entity', [string('entityType'), string('entityName', { nullable: '0+' })])
    ])
  ]
})
export type AlterClientQuotasResponse = Message<typeof alterClientQuotasResponse>

export const alterClientQuotasApi = api({
  key: 49,
  name: 'AlterClientQuotas',
  request: alterClientQuotasRequest,
  response: alterClientQuotasResponse
})
