// Message schemas of CreateTopics (19), DeleteTopics (20), DeleteRecords (21) and CreatePartitions (37).
import {
  api,
  array,
  boolean,
  int8,
  int16,
  int32,
  int64,
  type Message,
  message,
  responseTo,
  string,
  uuid
} from '../schema/index.ts'

/**
 * From version 4, −1 partitions or replicas selects the broker's default. Versions 0 and 1 are supported for old
 * kafka-go clients.
 */
export const createTopicsRequest = message({
  name: 'CreateTopicsRequest',
  versions: '0-7',
  flexible: '5+',
  fields: [
    array('topics', [
      string('name'),
      int32('numPartitions'),
      int16('replicationFactor'),
      array('assignments', [int32('partitionIndex'), array('brokerIds', 'int32')]),
      array('configs', [string('name'), string('value', { nullable: '0+' })])
    ]),
    int32('timeoutMs', { fallback: 60000 }),
    boolean('validateOnly', { since: 1, fallback: false })
  ]
})
export type CreateTopicsRequest = Message<typeof createTopicsRequest>

/** Includes the new topic's configuration from version 5, and its id from version 7. */
export const createTopicsResponse = responseTo(createTopicsRequest, [
  int32('throttleTimeMs', { since: 2, fallback: 0, ignorable: true }),
  array('topics', [
    string('name'),
    uuid('topicId', { since: 7, ignorable: true }),
    int16('errorCode'),
    string('errorMessage', { since: 1, nullable: '0+', ignorable: true }),
    int16('topicConfigErrorCode', { since: 5, tag: 0, ignorable: true }),
    int32('numPartitions', { since: 5, fallback: -1, ignorable: true }),
    int16('replicationFactor', { since: 5, fallback: -1, ignorable: true }),
    array(
      'configs',
      [
        string('name'),
        string('value', { nullable: '0+' }),
        boolean('readOnly'),
        int8('configSource', { fallback: -1, ignorable: true }),
        boolean('isSensitive')
      ],
      { since: 5, nullable: '0+', ignorable: true }
    )
  ])
])
export type CreateTopicsResponse = Message<typeof createTopicsResponse>

export const createTopicsApi = api(19, createTopicsRequest, createTopicsResponse)

/** Identifies topics by name up to version 5, and by name or id from version 6. */
export const deleteTopicsRequest = message({
  name: 'DeleteTopicsRequest',
  versions: '0-6',
  flexible: '4+',
  fields: [
    array('topics', [string('name', { nullable: '0+', fallback: null }), uuid('topicId')], { since: 6 }),
    array('topicNames', 'string', { until: 5, ignorable: true }),
    int32('timeoutMs')
  ]
})
export type DeleteTopicsRequest = Message<typeof deleteTopicsRequest>

/** A topic deleted by an unknown id has a null name. */
export const deleteTopicsResponse = responseTo(deleteTopicsRequest, [
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  array('responses', [
    string('name', { nullable: '6+' }),
    uuid('topicId', { since: 6, ignorable: true }),
    int16('errorCode'),
    string('errorMessage', { since: 5, nullable: '0+', fallback: null, ignorable: true })
  ])
])
export type DeleteTopicsResponse = Message<typeof deleteTopicsResponse>

export const deleteTopicsApi = api(20, deleteTopicsRequest, deleteTopicsResponse)

/** Advances log start offsets. −1 means the high watermark. A huge offset is clamped, then rejected by the handler. */
export const deleteRecordsRequest = message({
  name: 'DeleteRecordsRequest',
  versions: '0-2',
  flexible: '2+',
  fields: [
    array('topics', [
      string('name'),
      array('partitions', [int32('partitionIndex'), int64('offset', { clamped: true })])
    ]),
    int32('timeoutMs')
  ]
})
export type DeleteRecordsRequest = Message<typeof deleteRecordsRequest>

/** Returns the new log start offsets. */
export const deleteRecordsResponse = responseTo(deleteRecordsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('topics', [
    string('name'),
    array('partitions', [int32('partitionIndex'), int64('lowWatermark'), int16('errorCode')])
  ])
])
export type DeleteRecordsResponse = Message<typeof deleteRecordsResponse>

export const deleteRecordsApi = api(21, deleteRecordsRequest, deleteRecordsResponse)

/** `count` is the new total. Null assignments leave the placement to the broker. */
export const createPartitionsRequest = message({
  name: 'CreatePartitionsRequest',
  versions: '0-3',
  flexible: '2+',
  fields: [
    array('topics', [
      string('name'),
      int32('count'),
      array('assignments', [array('brokerIds', 'int32')], { nullable: '0+' })
    ]),
    int32('timeoutMs'),
    boolean('validateOnly')
  ]
})
export type CreatePartitionsRequest = Message<typeof createPartitionsRequest>

/** One result per topic. */
export const createPartitionsResponse = responseTo(createPartitionsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('results', [string('name'), int16('errorCode'), string('errorMessage', { nullable: '0+', fallback: null })])
])
export type CreatePartitionsResponse = Message<typeof createPartitionsResponse>

export const createPartitionsApi = api(37, createPartitionsRequest, createPartitionsResponse)
