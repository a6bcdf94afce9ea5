// Message schemas of DescribeConfigs (32), AlterConfigs (33), IncrementalAlterConfigs (44) and ListConfigResources
// (74).
import { api, array, boolean, int8, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

/** Null keys mean all of them. Resource types: 2 topic, 4 broker, 8 broker logger, 16 client metrics, 32 group. */
export const describeConfigsRequest = message({
  name: 'DescribeConfigsRequest',
  versions: '1-4',
  flexible: '4+',
  fields: [
    array('resources', [
      int8('resourceType'),
      string('resourceName'),
      array('configurationKeys', 'string', { nullable: '0+' })
    ]),
    boolean('includeSynonyms', { fallback: false }),
    boolean('includeDocumentation', { since: 3, fallback: false })
  ]
})
export type DescribeConfigsRequest = Message<typeof describeConfigsRequest>

/** A sensitive value is null. Sources and types are numbers of Kafka's own enumerations. */
export const describeConfigsResponse = responseTo(describeConfigsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('results', [
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    int8('resourceType'),
    string('resourceName'),
    array('configs', [
      string('name'),
      string('value', { nullable: '0+' }),
      boolean('readOnly'),
      int8('configSource', { fallback: -1, ignorable: true }),
      boolean('isSensitive'),
      array('synonyms', [string('name'), string('value', { nullable: '0+' }), int8('source')], { ignorable: true }),
      int8('configType', { since: 3, fallback: 0, ignorable: true }),
      string('documentation', { since: 3, nullable: '0+', ignorable: true })
    ])
  ])
])
export type DescribeConfigsResponse = Message<typeof describeConfigsResponse>

export const describeConfigsApi = api(32, describeConfigsRequest, describeConfigsResponse)

/** Replaces all dynamic configuration of a resource: what is not listed goes back to its default. */
export const alterConfigsRequest = message({
  name: 'AlterConfigsRequest',
  versions: '0-2',
  flexible: '2+',
  fields: [
    array('resources', [
      int8('resourceType'),
      string('resourceName'),
      array('configs', [string('name'), string('value', { nullable: '0+' })])
    ]),
    boolean('validateOnly')
  ]
})
export type AlterConfigsRequest = Message<typeof alterConfigsRequest>

/** One result per resource. */
export const alterConfigsResponse = responseTo(alterConfigsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('responses', [
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    int8('resourceType'),
    string('resourceName')
  ])
])
export type AlterConfigsResponse = Message<typeof alterConfigsResponse>

export const alterConfigsApi = api(33, alterConfigsRequest, alterConfigsResponse)

/** Changes single keys. Operations: 0 set, 1 delete, 2 append, 3 subtract (KIP-339). */
export const incrementalAlterConfigsRequest = message({
  name: 'IncrementalAlterConfigsRequest',
  versions: '0-1',
  flexible: '1+',
  fields: [
    array('resources', [
      int8('resourceType'),
      string('resourceName'),
      array('configs', [string('name'), int8('configOperation'), string('value', { nullable: '0+' })])
    ]),
    boolean('validateOnly')
  ]
})
export type IncrementalAlterConfigsRequest = Message<typeof incrementalAlterConfigsRequest>

/** One result per resource. */
export const incrementalAlterConfigsResponse = responseTo(incrementalAlterConfigsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('responses', [
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    int8('resourceType'),
    string('resourceName')
  ])
])
export type IncrementalAlterConfigsResponse = Message<typeof incrementalAlterConfigsResponse>

export const incrementalAlterConfigsApi = api(44, incrementalAlterConfigsRequest, incrementalAlterConfigsResponse)

/** Version 0 lists only client metrics resources. Version 1 filters by type; an empty list selects all (KIP-1142). */
export const listConfigResourcesRequest = message({
  name: 'ListConfigResourcesRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [array('resourceTypes', 'int8', { since: 1 })]
})
export type ListConfigResourcesRequest = Message<typeof listConfigResourcesRequest>

/** Version 0 omits the resource type, which is always 16 (client metrics). */
export const listConfigResourcesResponse = responseTo(listConfigResourcesRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  array('configResources', [string('resourceName'), int8('resourceType', { since: 1, fallback: 16, ignorable: true })])
])
export type ListConfigResourcesResponse = Message<typeof listConfigResourcesResponse>

export const listConfigResourcesApi = api(74, listConfigResourcesRequest, listConfigResourcesResponse)

/** A `configOperation` that only StreamBus has: it sets a value unless the resource already has its own. */
export const SET_IF_UNSET_OPERATION = 100
