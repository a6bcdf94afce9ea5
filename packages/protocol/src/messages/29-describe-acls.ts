// Tables of the DescribeAcls request and response.
import { api, array, int8, int16, int32, type Message, message, string } from '../schema/index.ts'
import { ACL_FILTER } from './acl-filter.ts'

export const describeAclsRequest = message({
  name: 'DescribeAclsRequest',
  versions: '1-3',
  flexible: '2+',
  fields: ACL_FILTER
})
export type DescribeAclsRequest = Message<typeof describeAclsRequest>

export const describeAclsResponse = message({
  name: 'DescribeAclsResponse',
  versions: '1-3',
  flexible: '2+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    array('resources', [
      int8('resourceType'),
      string('resourceName'),
      int8('patternType', { since: 1, fallback: 3 }),
      array('acls', [string('principal'), string('host'), int8('operation'), int8('permissionType')])
    ])
  ]
})
export type DescribeAclsResponse = Message<typeof describeAclsResponse>

export const describeAclsApi = api({
  key: 29,
  name: 'DescribeAcls',
  request: describeAclsRequest,
  response: describeAclsResponse
})
