// Handles ApiVersions v0–4: tells clients which APIs, versions and features this broker supports. A higher version is
// answered by the pipeline in v0 (KIP-511). v3: client software name and version. Features: metadata.version is
// the inter-broker protocol version; group.version 1 is the consumer protocol (KIP-848), share.version 1 share
// groups (KIP-932), transaction.version 2 the protocol of KIP-890.
import { type ApiVersionsRequest, type ApiVersionsResponse, apiVersionsApi, Errors } from '@streambus/protocol'
import { FEATURES, levelOf, type Versions } from './features.ts'
import type { Handler } from './handler.ts'
import type { AdvertisedRange } from './registry.ts'

/** Kafka's rule for client software name and version (KIP-511). */
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?$/

/** Older clients fail on a feature whose minimum is 0 (KAFKA-17011). */
const MINIMUM_ZERO_VERSION = 4

export interface ApiVersionsDependencies {
  /** The registry's own list: what is not handled is not advertised. */
  readonly ranges: () => readonly AdvertisedRange[]
  readonly versions: () => Versions
  /** Rises with every change of features: clients believe the highest that they have seen. */
  readonly featuresEpoch: () => number
}

export function apiVersionsHandler({
  ranges,
  versions,
  featuresEpoch
}: ApiVersionsDependencies): Handler<ApiVersionsRequest, ApiVersionsResponse> {
  return {
    api: apiVersionsApi,
    handle(request, context) {
      const isNamed = SOFTWARE.test(request.clientSoftwareName) && SOFTWARE.test(request.clientSoftwareVersion)
      if (context.apiVersion >= 3 && !isNamed) return { errorCode: Errors.INVALID_REQUEST.code, apiKeys: [] }
      if (context.apiVersion >= 3) {
        context.session.software = { name: request.clientSoftwareName, version: request.clientSoftwareVersion }
      }
      const apiKeys = [...ranges()]
      if (context.apiVersion < 3) return { errorCode: Errors.NONE.code, apiKeys }
      const isZeroKnown = context.apiVersion >= MINIMUM_ZERO_VERSION
      const levels = FEATURES.map(feature => ({ name: feature.name, level: levelOf(feature, versions()) }))
      return {
        errorCode: Errors.NONE.code,
        apiKeys,
        supportedFeatures: isZeroKnown ? FEATURES : FEATURES.filter(({ minVersion }) => minVersion > 0),
        finalizedFeaturesEpoch: featuresEpoch(),
        finalizedFeatures: levels
          .filter(({ level }) => level > 0)
          .map(({ name, level }) => ({ name, maxVersionLevel: level, minVersionLevel: level }))
      }
    }
  }
}
