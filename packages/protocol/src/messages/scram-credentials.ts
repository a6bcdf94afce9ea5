// Message schemas of DescribeUserScramCredentials (50) and AlterUserScramCredentials (51).
import { api, array, bytes, int8, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

export const describeUserScramCredentialsRequest = message({
  name: 'DescribeUserScramCredentialsRequest',
  versions: '0',
  flexible: '0+',
  fields: [array('users', [string('name')], { nullable: '0+' })]
})
export type DescribeUserScramCredentialsRequest = Message<typeof describeUserScramCredentialsRequest>

export const describeUserScramCredentialsResponse = responseTo(describeUserScramCredentialsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  array('results', [
    string('user'),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    array('credentialInfos', [int8('mechanism'), int32('iterations')])
  ])
])
export type DescribeUserScramCredentialsResponse = Message<typeof describeUserScramCredentialsResponse>

export const describeUserScramCredentialsApi = api(
  50,
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse
)

/** The client sends the salted password, never the plaintext. */
export const alterUserScramCredentialsRequest = message({
  name: 'AlterUserScramCredentialsRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    array('deletions', [string('name'), int8('mechanism')]),
    array('upsertions', [
      string('name'),
      int8('mechanism'),
      int32('iterations'),
      bytes('salt'),
      bytes('saltedPassword')
    ])
  ]
})
export type AlterUserScramCredentialsRequest = Message<typeof alterUserScramCredentialsRequest>

export const alterUserScramCredentialsResponse = responseTo(alterUserScramCredentialsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('results', [string('user'), int16('errorCode'), string('errorMessage', { nullable: '0+' })])
])
export type AlterUserScramCredentialsResponse = Message<typeof alterUserScramCredentialsResponse>

export const alterUserScramCredentialsApi = api(51, alterUserScramCredentialsRequest, alterUserScramCredentialsResponse)
