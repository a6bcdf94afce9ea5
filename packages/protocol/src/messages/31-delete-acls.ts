// Tables of the DeleteAcls request and response.
import { api, array, int8, int16, int32, type Message, message, string } from '../schema/index.ts'
import { ACL_FILTER } from './acl-filter.ts'

export const deleteAclsRequest = message({
  name: 'DeleteAclsRequest',
  versions: '1-3',
  flexible: '2+',
  fields: [array('filters', ACL_FILTER)]
})
export type DeleteAclsRequest = Message<typeof deleteAclsRequest>

export const deleteAclsResponse = message({
  name: 'DeleteAclsResponse',
  versions: '1-3',
  flexible: '2+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    array('filterResults', [
      int16('errorCode'),
      string('errorMessage', { nullable: '0+' }),
      array('matchingAcls', [
        int16('errorCode'),
        string('errorMessage', { nullable: '0+' }),
        int8('resourceType'),
        string('resourceName'),
        int8('patternType', { since: 1, fallback: 3 }),
        string('principal'),
        string('host'),
        int8('operation'),
        int8('permissionType')
      ])
    ])
  ]
})
export type DeleteAclsResponse = Message<typeof deleteAclsResponse>

export const deleteAclsApi = api({
  key: 31,
  name: 'DeleteAcls',
  request: deleteAclsRequest,
  response: deleteAclsResponse
})
