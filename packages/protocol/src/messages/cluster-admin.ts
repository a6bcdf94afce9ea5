// Message schemas of ElectLeaders (43), UpdateFeatures (57), DescribeCluster (60) and UnregisterBroker (64).
import { api, array, boolean, int8, int16, int32, type Message, message, responseTo, string } from '../schema/index.ts'

/** Null `topicPartitions` selects all partitions. `electionType` 0 is a preferred election, and 1 an unclean one. */
export const electLeadersRequest = message({
  name: 'ElectLeadersRequest',
  versions: '0-2',
  flexible: '2+',
  fields: [
    int8('electionType', { since: 1 }),
    array('topicPartitions', [string('topic'), array('partitions', 'int32')], { nullable: '0+' }),
    int32('timeoutMs', { fallback: 60_000 })
  ]
})
export type ElectLeadersRequest = Message<typeof electLeadersRequest>

export const electLeadersResponse = responseTo(electLeadersRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode', { since: 1 }),
  array('replicaElectionResults', [
    string('topic'),
    array('partitionResult', [int32('partitionId'), int16('errorCode'), string('errorMessage', { nullable: '0+' })])
  ])
])
export type ElectLeadersResponse = Message<typeof electLeadersResponse>

export const electLeadersApi = api(43, electLeadersRequest, electLeadersResponse)

/** Level 0 disables a feature. `upgradeType`: 1 upgrade, 2 safe downgrade, 3 unsafe downgrade. */
export const updateFeaturesRequest = message({
  name: 'UpdateFeaturesRequest',
  versions: '0-2',
  flexible: '0+',
  fields: [
    int32('timeoutMs', { fallback: 60_000 }),
    array('featureUpdates', [
      string('feature'),
      int16('maxVersionLevel'),
      boolean('allowDowngrade', { until: 0 }),
      int8('upgradeType', { since: 1, fallback: 1 })
    ]),
    boolean('validateOnly', { since: 1 })
  ]
})
export type UpdateFeaturesRequest = Message<typeof updateFeaturesRequest>

/** The update is atomic: either all features change, or none does. */
export const updateFeaturesResponse = responseTo(updateFeaturesRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  array('results', [string('feature'), int16('errorCode'), string('errorMessage', { nullable: '0+' })], {
    until: 1,
    ignorable: true
  })
])
export type UpdateFeaturesResponse = Message<typeof updateFeaturesResponse>

export const updateFeaturesApi = api(57, updateFeaturesRequest, updateFeaturesResponse)

/** Endpoint types: 1 brokers, 2 controllers (KIP-919). */
export const describeClusterRequest = message({
  name: 'DescribeClusterRequest',
  versions: '0-2',
  flexible: '0+',
  fields: [
    boolean('includeClusterAuthorizedOperations'),
    int8('endpointType', { since: 1, fallback: 1 }),
    boolean('includeFencedBrokers', { since: 2 })
  ]
})
export type DescribeClusterRequest = Message<typeof describeClusterRequest>

/** Lists the brokers. `controllerId` is −1 if the controller is unknown. */
export const describeClusterResponse = responseTo(describeClusterRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', fallback: null }),
  int8('endpointType', { since: 1, fallback: 1 }),
  string('clusterId'),
  int32('controllerId', { fallback: -1 }),
  array('brokers', [
    int32('brokerId'),
    string('host'),
    int32('port'),
    string('rack', { nullable: '0+', fallback: null }),
    boolean('isFenced', { since: 2 })
  ]),
  int32('clusterAuthorizedOperations', { fallback: -2147483648 })
])
export type DescribeClusterResponse = Message<typeof describeClusterResponse>

export const describeClusterApi = api(60, describeClusterRequest, describeClusterResponse)

export const unregisterBrokerRequest = message({
  name: 'UnregisterBrokerRequest',
  versions: '0',
  flexible: '0+',
  fields: [int32('brokerId')]
})
export type UnregisterBrokerRequest = Message<typeof unregisterBrokerRequest>

export const unregisterBrokerResponse = responseTo(unregisterBrokerRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' })
])
export type UnregisterBrokerResponse = Message<typeof unregisterBrokerResponse>

export const unregisterBrokerApi = api(64, unregisterBrokerRequest, unregisterBrokerResponse)
