// Message schemas of DescribeAcls (29), CreateAcls (30) and DeleteAcls (31).
import { api, array, fields, int8, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

/** The filter fields of DescribeAcls and DeleteAcls. Null matches any value. */
const ACL_FILTER = fields(
  int8('resourceTypeFilter'),
  string('resourceNameFilter', { nullable: '0+' }),
  int8('patternTypeFilter', { since: 1, fallback: 3 }),
  string('principalFilter', { nullable: '0+' }),
  string('hostFilter', { nullable: '0+' }),
  int8('operation'),
  int8('permissionType')
)

export const describeAclsRequest = message({
  name: 'DescribeAclsRequest',
  versions: '1-3',
  flexible: '2+',
  fields: ACL_FILTER
})
export type DescribeAclsRequest = Message<typeof describeAclsRequest>

export const describeAclsResponse = responseTo(describeAclsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  array('resources', [
    int8('resourceType'),
    string('resourceName'),
    int8('patternType', { since: 1, fallback: 3 }),
    array('acls', [string('principal'), string('host'), int8('operation'), int8('permissionType')])
  ])
])
export type DescribeAclsResponse = Message<typeof describeAclsResponse>

export const describeAclsApi = api(29, describeAclsRequest, describeAclsResponse)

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

export const createAclsResponse = responseTo(createAclsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('results', [int16('errorCode'), string('errorMessage', { nullable: '0+' })])
])
export type CreateAclsResponse = Message<typeof createAclsResponse>

export const createAclsApi = api(30, createAclsRequest, createAclsResponse)

export const deleteAclsRequest = message({
  name: 'DeleteAclsRequest',
  versions: '1-3',
  flexible: '2+',
  fields: [array('filters', ACL_FILTER)]
})
export type DeleteAclsRequest = Message<typeof deleteAclsRequest>

export const deleteAclsResponse = responseTo(deleteAclsRequest, [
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
])
export type DeleteAclsResponse = Message<typeof deleteAclsResponse>

export const deleteAclsApi = api(31, deleteAclsRequest, deleteAclsResponse)
