// Handles ApiVersions v0–5: tells clients which APIs, versions and features this broker supports. The pipeline responds
// to a higher version in v0 (KIP-511). v3: client software name and version. v5: checks that the client has reached the
// cluster and broker that it expects (KIP-1242). Features: metadata.version is the inter-broker protocol version;
// group.version 1 is the consumer protocol (KIP-848), share.version 2 share groups with dead-letter topics (KIP-932,
// KIP-1191), transaction.version 2 the protocol of KIP-890.
import { type ApiVersionsRequest, apiVersionsApi, Errors } from '@streambus/protocol'
import { FEATURES, levelOf } from './features.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { AdvertisedRange } from './registry.ts'
import type { Services } from './services.ts'

/** Kafka's rule for client software name and version (KIP-511). */
const SOFTWARE_PATTERN = /^[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?$/

/** Older clients fail on a feature whose minimum is 0 (KAFKA-17011). */
const MINIMUM_ZERO_VERSION = 4

const NO_NODE_ID = -1

/** Other clients get no tagged field that Kafka lacks, because some may fail on it in their first response. */
const OWN_SOFTWARE = 'streambus'

export interface ApiVersionsServices extends Services<'nodeId' | 'image' | 'versions'> {
  /** The version ranges of the registered handlers. */
  readonly ranges: () => readonly AdvertisedRange[]
  /** Increases with every change of features. Clients use the features with the highest epoch that they have seen. */
  readonly featuresEpoch: () => number
  readonly requestBytesMax: () => number
}

export function apiVersionsHandler(services: ApiVersionsServices): HandlerOf<typeof apiVersionsApi> {
  const { nodeId, image, ranges, versions, featuresEpoch, requestBytesMax } = services
  return handler(apiVersionsApi, (request, context) => {
    if (context.apiVersion >= 3 && !isValid(request)) return { errorCode: Errors.INVALID_REQUEST.code, apiKeys: [] }
    if (context.apiVersion >= 3) {
      context.session.software = { name: request.clientSoftwareName, version: request.clientSoftwareVersion }
    }
    // As in Kafka, the ids are checked only after SASL authentication, when the Java client repeats this request.
    const shouldCheckIds = request.clusterId !== null && context.session.authentication?.isPending !== true
    if (shouldCheckIds && (request.clusterId !== image.clusterId || request.nodeId !== nodeId)) {
      return { errorCode: Errors.REBOOTSTRAP_REQUIRED.code, apiKeys: [] }
    }
    const apiKeys = [...ranges()]
    if (context.apiVersion < 3) return { errorCode: Errors.NONE.code, apiKeys }
    const supportsLevelZero = context.apiVersion >= MINIMUM_ZERO_VERSION
    const levels = FEATURES.map(feature => ({ name: feature.name, level: levelOf(feature, versions()) }))
    return {
      errorCode: Errors.NONE.code,
      apiKeys,
      supportedFeatures: supportsLevelZero ? FEATURES : FEATURES.filter(({ minVersion }) => minVersion > 0),
      requestBytesMax: request.clientSoftwareName === OWN_SOFTWARE ? requestBytesMax() : 0,
      finalizedFeaturesEpoch: featuresEpoch(),
      finalizedFeatures: levels
        .filter(({ level }) => level > 0)
        .map(({ name, level }) => ({ name, maxVersionLevel: level, minVersionLevel: level }))
    }
  })
}

/** A valid request names the client software, and has either both a cluster id and a node id or neither. */
function isValid({ clientSoftwareName, clientSoftwareVersion, clusterId, nodeId }: ApiVersionsRequest): boolean {
  const hasValidSoftware = SOFTWARE_PATTERN.test(clientSoftwareName) && SOFTWARE_PATTERN.test(clientSoftwareVersion)
  return hasValidSoftware && (clusterId === null) === (nodeId === NO_NODE_ID)
}
