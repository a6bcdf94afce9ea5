// Message schemas of DescribeClientQuotas (48) and AlterClientQuotas (49).
import {
  api,
  array,
  boolean,
  float64,
  int8,
  int16,
  int32,
  type Message,
  message,
  responseTo,
  string
} from '../schema/index.ts'

export const describeClientQuotasRequest = message({
  name: 'DescribeClientQuotasRequest',
  versions: '0-1',
  flexible: '1+',
  fields: [
    array('components', [string('entityType'), int8('matchType'), string('match', { nullable: '0+' })]),
    boolean('strict')
  ]
})
export type DescribeClientQuotasRequest = Message<typeof describeClientQuotasRequest>

export const describeClientQuotasResponse = responseTo(describeClientQuotasRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  array(
    'entries',
    [
      array('entity', [string('entityType'), string('entityName', { nullable: '0+' })]),
      array('values', [string('key'), float64('value')])
    ],
    { nullable: '0+' }
  )
])
export type DescribeClientQuotasResponse = Message<typeof describeClientQuotasResponse>

export const describeClientQuotasApi = api(48, describeClientQuotasRequest, describeClientQuotasResponse)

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

export const alterClientQuotasResponse = responseTo(alterClientQuotasRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('entries', [
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    array('entity', [string('entityType'), string('entityName', { nullable: '0+' })])
  ])
])
export type AlterClientQuotasResponse = Message<typeof alterClientQuotasResponse>

export const alterClientQuotasApi = api(49, alterClientQuotasRequest, alterClientQuotasResponse)
