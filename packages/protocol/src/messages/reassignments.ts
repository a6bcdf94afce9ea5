// Message schemas of AlterPartitionReassignments (45) and ListPartitionReassignments (46).
import { api, array, boolean, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

/** Null replicas cancel the partition's reassignment. */
export const alterPartitionReassignmentsRequest = message({
  name: 'AlterPartitionReassignmentsRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [
    int32('timeoutMs', { fallback: 60_000 }),
    boolean('allowReplicationFactorChange', { since: 1, fallback: true }),
    array('topics', [
      string('name'),
      array('partitions', [int32('partitionIndex'), array('replicas', 'int32', { nullable: '0+', fallback: null })])
    ])
  ]
})
export type AlterPartitionReassignmentsRequest = Message<typeof alterPartitionReassignmentsRequest>

export const alterPartitionReassignmentsResponse = responseTo(alterPartitionReassignmentsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  boolean('allowReplicationFactorChange', { since: 1, fallback: true, ignorable: true }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  array('responses', [
    string('name'),
    array('partitions', [int32('partitionIndex'), int16('errorCode'), string('errorMessage', { nullable: '0+' })])
  ])
])
export type AlterPartitionReassignmentsResponse = Message<typeof alterPartitionReassignmentsResponse>

export const alterPartitionReassignmentsApi = api(
  45,
  alterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse
)

/** Null `topics` selects all reassignments in progress. */
export const listPartitionReassignmentsRequest = message({
  name: 'ListPartitionReassignmentsRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    int32('timeoutMs', { fallback: 60_000 }),
    array('topics', [string('name'), array('partitionIndexes', 'int32')], { nullable: '0+', fallback: null })
  ]
})
export type ListPartitionReassignmentsRequest = Message<typeof listPartitionReassignmentsRequest>

export const listPartitionReassignmentsResponse = responseTo(listPartitionReassignmentsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  array('topics', [
    string('name'),
    array('partitions', [
      int32('partitionIndex'),
      array('replicas', 'int32'),
      array('addingReplicas', 'int32'),
      array('removingReplicas', 'int32')
    ])
  ])
])
export type ListPartitionReassignmentsResponse = Message<typeof listPartitionReassignmentsResponse>

export const listPartitionReassignmentsApi = api(
  46,
  listPartitionReassignmentsRequest,
  listPartitionReassignmentsResponse
)
