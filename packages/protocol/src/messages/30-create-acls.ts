// Tables of the CreateAcls request and response.
import { api, array, int8, int16, int32, type Message, message, string } from '../schema/index.ts'

export const createAclsRequest = message({
  name: 'CreateAclsRequest',
  versions: '1-3',
  flexible: '2+',
  fields: [
    array('creations', [
      int8('resourceType'),
      string('resourceName'),
      int8('resourcePatternType', { since: 1, fallback: 3 }),
      string('principal'),
      string('host'),
      int8('operation'),
      int8('permissionType')
    ])
  ]
})
export type CreateAclsRequest = Message<typeof createAclsRequest>

export const createAclsResponse = message({
  name: 'CreateAclsResponse',
  versions: '1-3',
  flexible: '2+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    array('results', [int16('errorCode'), string('errorMessage', { nullable: '0+' })])
  ]
})
export type CreateAclsResponse = Message<typeof createAclsResponse>

export const createAclsApi = api({
  key: 30,
  name: 'CreateAcls',
  request: createAclsRequest,
  response: createAclsResponse
})
