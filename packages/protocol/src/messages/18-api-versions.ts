// Schemas of the ApiVersions request and response.
import { api, array, boolean, int16, int32, int64, type Message, message, responseTo, string } from '../schema/index.ts'

/**
 * The first request of nearly every client. Version 3 names the client software (KIP-511). Version 5 may name the
 * cluster and the broker that the client expects at this address (KIP-1242).
 */
export const apiVersionsRequest = message({
  name: 'ApiVersionsRequest',
  versions: '0-5',
  flexible: '3+',
  fields: [
    string('clientSoftwareName', { since: 3, ignorable: true }),
    string('clientSoftwareVersion', { since: 3, ignorable: true }),
    string('clusterId', { since: 5, nullable: '5+', fallback: null, ignorable: true }),
    int32('nodeId', { since: 5, fallback: -1, ignorable: true })
  ]
})
export type ApiVersionsRequest = Message<typeof apiVersionsRequest>

/** Its response header is always v0. In version 3 a feature whose minimum is 0 must be left out (KAFKA-17011). */
export const apiVersionsResponse = responseTo(apiVersionsRequest, [
  int16('errorCode'),
  array('apiKeys', [int16('apiKey'), int16('minVersion'), int16('maxVersion')]),
  int32('throttleTimeMs', { since: 1, fallback: 0, ignorable: true }),
  array('supportedFeatures', [string('name'), int16('minVersion'), int16('maxVersion')], {
    since: 3,
    tag: 0,
    ignorable: true
  }),
  int64('finalizedFeaturesEpoch', { since: 3, tag: 1, fallback: -1, ignorable: true }),
  array('finalizedFeatures', [string('name'), int16('maxVersionLevel'), int16('minVersionLevel')], {
    since: 3,
    tag: 2,
    ignorable: true
  }),
  boolean('zkMigrationReady', { since: 3, tag: 3, fallback: false, ignorable: true }),
  // Not in Kafka: socket.request.max.bytes, or 0. Only a client whose software name is `streambus` gets it.
  int32('requestBytesMax', { since: 3, tag: 10_000, fallback: 0, ignorable: true })
])
export type ApiVersionsResponse = Message<typeof apiVersionsResponse>

export const apiVersionsApi = api(18, apiVersionsRequest, apiVersionsResponse)
