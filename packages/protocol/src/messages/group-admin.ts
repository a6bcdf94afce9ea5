// Message schemas of DescribeGroups (15), ListGroups (16), DeleteGroups (42) and OffsetDelete (47).
import { api, array, boolean, bytes, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

/** Describes classic groups only. */
export const describeGroupsRequest = message({
  name: 'DescribeGroupsRequest',
  versions: '0-6',
  flexible: '5+',
  fields: [array('groups', 'string'), boolean('includeAuthorizedOperations', { since: 3 })]
})
export type DescribeGroupsRequest = Message<typeof describeGroupsRequest>

/** A group that does not exist is in state Dead up to version 5, an error from 6. */
export const describeGroupsResponse = responseTo(describeGroupsRequest, [
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  array('groups', [
    int16('errorCode'),
    string('errorMessage', { since: 6, nullable: '0+', fallback: null }),
    string('groupId'),
    string('groupState'),
    string('protocolType'),
    string('protocolData'),
    array('members', [
      string('memberId'),
      string('groupInstanceId', { since: 4, nullable: '0+', fallback: null, ignorable: true }),
      string('clientId'),
      string('clientHost'),
      bytes('memberMetadata'),
      bytes('memberAssignment')
    ]),
    int32('authorizedOperations', { since: 3, fallback: -2147483648 })
  ])
])
export type DescribeGroupsResponse = Message<typeof describeGroupsResponse>

export const describeGroupsApi = api(15, describeGroupsRequest, describeGroupsResponse)

/** An empty filter matches all groups. */
export const listGroupsRequest = message({
  name: 'ListGroupsRequest',
  versions: '0-5',
  flexible: '3+',
  fields: [array('statesFilter', 'string', { since: 4 }), array('typesFilter', 'string', { since: 5 })]
})
export type ListGroupsRequest = Message<typeof listGroupsRequest>

/** Lists the groups that this broker coordinates. */
export const listGroupsResponse = responseTo(listGroupsRequest, [
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  int16('errorCode'),
  array('groups', [
    string('groupId'),
    string('protocolType'),
    string('groupState', { since: 4, ignorable: true }),
    string('groupType', { since: 5, ignorable: true })
  ])
])
export type ListGroupsResponse = Message<typeof listGroupsResponse>

export const listGroupsApi = api(16, listGroupsRequest, listGroupsResponse)

/** Deletes groups with their offsets. */
export const deleteGroupsRequest = message({
  name: 'DeleteGroupsRequest',
  versions: '0-3',
  flexible: '2+',
  fields: [array('groupsNames', 'string')]
})
export type DeleteGroupsRequest = Message<typeof deleteGroupsRequest>

/** An error for each group. Version 3 adds the error message. */
export const deleteGroupsResponse = responseTo(deleteGroupsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('results', [
    string('groupId'),
    int16('errorCode'),
    string('errorMessage', { since: 3, nullable: '3+', fallback: null, ignorable: true })
  ])
])
export type DeleteGroupsResponse = Message<typeof deleteGroupsResponse>

export const deleteGroupsApi = api(42, deleteGroupsRequest, deleteGroupsResponse)

/** Deletes offsets of partitions to which the group is not subscribed (KIP-496). */
export const offsetDeleteRequest = message({
  name: 'OffsetDeleteRequest',
  versions: '0',
  flexible: 'never',
  fields: [string('groupId'), array('topics', [string('name'), array('partitions', [int32('partitionIndex')])])]
})
export type OffsetDeleteRequest = Message<typeof offsetDeleteRequest>

/** An error for the group, or one for each partition. */
export const offsetDeleteResponse = responseTo(offsetDeleteRequest, [
  int16('errorCode'),
  int32('throttleTimeMs', { fallback: 0, ignorable: true }),
  array('topics', [string('name'), array('partitions', [int32('partitionIndex'), int16('errorCode')])])
])
export type OffsetDeleteResponse = Message<typeof offsetDeleteResponse>

export const offsetDeleteApi = api(47, offsetDeleteRequest, offsetDeleteResponse)
