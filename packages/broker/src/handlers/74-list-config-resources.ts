// Handles ListConfigResources v0–1: lists topics, brokers, and groups that have settings of their own. v0 lists client
// metrics subscriptions, of which there are none; v1 any types (KIP-1142).

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, listConfigResourcesApi } from '@streambus/protocol'
import { ResourceTypes } from './config-resource.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const KNOWN_TYPES: ReadonlySet<number> = new Set(Object.values(ResourceTypes))

/** Known types that this broker has no resources of are empty; unknown ones are an error, as in Kafka. */
export function listConfigResourcesHandler({ image }: Services<'image'>): HandlerOf<typeof listConfigResourcesApi> {
  return handler(listConfigResourcesApi, ({ resourceTypes }, { apiVersion, access }) => {
    if (!access.isAllowed('DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME)) {
      return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, configResources: [] }
    }
    if (apiVersion === 0) return { errorCode: Errors.NONE.code, configResources: [] }
    const requested = new Set(resourceTypes.length === 0 ? KNOWN_TYPES : resourceTypes)
    for (const type of requested) {
      if (!KNOWN_TYPES.has(type)) return { errorCode: Errors.UNSUPPORTED_VERSION.code, configResources: [] }
    }
    const resourcesOf = (resourceType: number, names: () => Iterable<string | number>) =>
      requested.has(resourceType) ? Array.from(names(), name => ({ resourceName: String(name), resourceType })) : []
    const configResources = [
      ...resourcesOf(ResourceTypes.TOPIC, () => Array.from(image.topics(), ({ name }) => name)),
      ...resourcesOf(ResourceTypes.BROKER, () => image.brokers.keys()),
      ...resourcesOf(ResourceTypes.GROUP, () => image.configuredGroups())
    ]
    return { errorCode: Errors.NONE.code, configResources }
  })
}
