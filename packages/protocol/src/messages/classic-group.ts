// Message schemas of JoinGroup (11), Heartbeat (12), LeaveGroup (13) and SyncGroup (14).
import { api, array, boolean, bytes, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

/** The metadata is opaque to the broker. Version 0 uses the session timeout as the rebalance timeout. */
export const joinGroupRequest = message({
  name: 'JoinGroupRequest',
  versions: '0-9',
  flexible: '6+',
  fields: [
    string('groupId'),
    int32('sessionTimeoutMs'),
    int32('rebalanceTimeoutMs', { since: 1, fallback: -1, ignorable: true }),
    string('memberId'),
    string('groupInstanceId', { since: 5, nullable: '0+', fallback: null }),
    string('protocolType'),
    array('protocols', [string('name'), bytes('metadata')]),
    string('reason', { since: 8, nullable: '0+', fallback: null, ignorable: true })
  ]
})
export type JoinGroupRequest = Message<typeof joinGroupRequest>

/** Only the group leader receives the member list. */
export const joinGroupResponse = responseTo(joinGroupRequest, [
  int32('throttleTimeMs', { since: 2, fallback: 0, ignorable: true }),
  int16('errorCode'),
  int32('generationId', { fallback: -1 }),
  string('protocolType', { since: 7, nullable: '0+', fallback: null, ignorable: true }),
  string('protocolName', { nullable: '7+' }),
  string('leader'),
  boolean('skipAssignment', { since: 9, fallback: false }),
  string('memberId'),
  array('members', [
    string('memberId'),
    string('groupInstanceId', { since: 5, nullable: '0+', fallback: null, ignorable: true }),
    bytes('metadata')
  ])
])
export type JoinGroupResponse = Message<typeof joinGroupResponse>

export const joinGroupApi = api(11, joinGroupRequest, joinGroupResponse)

export const heartbeatRequest = message({
  name: 'HeartbeatRequest',
  versions: '0-4',
  flexible: '4+',
  fields: [
    string('groupId'),
    int32('generationId'),
    string('memberId'),
    string('groupInstanceId', { since: 3, nullable: '0+', fallback: null })
  ]
})
export type HeartbeatRequest = Message<typeof heartbeatRequest>

/** REBALANCE_IN_PROGRESS: the member has to join again. */
export const heartbeatResponse = responseTo(heartbeatRequest, [
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  int16('errorCode')
])
export type HeartbeatResponse = Message<typeof heartbeatResponse>

export const heartbeatApi = api(12, heartbeatRequest, heartbeatResponse)

/** Removes one member up to version 2. From version 3 it removes several, by member id or instance id. */
export const leaveGroupRequest = message({
  name: 'LeaveGroupRequest',
  versions: '0-5',
  flexible: '4+',
  fields: [
    string('groupId'),
    string('memberId', { until: 2 }),
    array(
      'members',
      [
        string('memberId'),
        string('groupInstanceId', { nullable: '0+', fallback: null }),
        string('reason', { since: 5, nullable: '0+', fallback: null, ignorable: true })
      ],
      { since: 3 }
    )
  ]
})
export type LeaveGroupRequest = Message<typeof leaveGroupRequest>

/** An error for each member from version 3. */
export const leaveGroupResponse = responseTo(leaveGroupRequest, [
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  int16('errorCode'),
  array('members', [string('memberId'), string('groupInstanceId', { nullable: '0+' }), int16('errorCode')], {
    since: 3
  })
])
export type LeaveGroupResponse = Message<typeof leaveGroupResponse>

export const leaveGroupApi = api(13, leaveGroupRequest, leaveGroupResponse)

/** The leader sends the assignments of all members; the other members send an empty list. */
export const syncGroupRequest = message({
  name: 'SyncGroupRequest',
  versions: '0-5',
  flexible: '4+',
  fields: [
    string('groupId'),
    int32('generationId'),
    string('memberId'),
    string('groupInstanceId', { since: 3, nullable: '0+', fallback: null }),
    string('protocolType', { since: 5, nullable: '0+', fallback: null, ignorable: true }),
    string('protocolName', { since: 5, nullable: '0+', fallback: null, ignorable: true }),
    array('assignments', [string('memberId'), bytes('assignment')])
  ]
})
export type SyncGroupRequest = Message<typeof syncGroupRequest>

/** The member's assignment, opaque to the broker. */
export const syncGroupResponse = responseTo(syncGroupRequest, [
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  int16('errorCode'),
  string('protocolType', { since: 5, nullable: '0+', fallback: null, ignorable: true }),
  string('protocolName', { since: 5, nullable: '0+', fallback: null, ignorable: true }),
  bytes('assignment')
])
export type SyncGroupResponse = Message<typeof syncGroupResponse>

export const syncGroupApi = api(14, syncGroupRequest, syncGroupResponse)
