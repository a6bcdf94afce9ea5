// Handles ListConfigResources v0–1: lists topics, brokers, and groups that have settings of their own. v0 lists client
// metrics subscriptions, of which there are none; v1 any types (KIP-1142).

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, listConfigResourcesApi } from '@streambus/protocol'
import { ResourceTypes } from './config-resource.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const KNOWN_TYPES: ReadonlySet<number> = new Set(Object.values(ResourceTypes))

/** As in Kafka, a known resource type without resources gives an empty list, and an unknown type is an error. */
export function listConfigResourcesHandler({ image }: Services<'image'>): HandlerOf<typeof listConfigResourcesApi> {
  return handler(listConfigResourcesApi, ({ resourceTypes }, { apiVersion, access }) => {
    if (!access.isAllowed('DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME)) {
      return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, configResources: [] }
    }
    if (apiVersion === 0) return { errorCode: Errors.NONE.code, configResources: [] }
    const requestedTypes = new Set(resourceTypes.length === 0 ? KNOWN_TYPES : resourceTypes)
    for (const type of requestedTypes) {
      if (!KNOWN_TYPES.has(type)) return { errorCode: Errors.UNSUPPORTED_VERSION.code, configResources: [] }
    }
    const resourcesOf = (resourceType: number, names: () => Iterable<string | number>) =>
      requestedTypes.has(resourceType)
        ? Array.from(names(), name => ({ resourceName: String(name), resourceType }))
        : []
    const configResources = [
      ...resourcesOf(ResourceTypes.TOPIC, () => Array.from(image.topics(), ({ name }) => name)),
      ...resourcesOf(ResourceTypes.BROKER, () => image.brokers.keys()),
      ...resourcesOf(ResourceTypes.GROUP, () => image.configuredGroups())
    ]
    return { errorCode: Errors.NONE.code, configResources }
  })
}
