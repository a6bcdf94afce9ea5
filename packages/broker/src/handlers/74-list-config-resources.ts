// Handles ListConfigResources v0–1: lists topics, brokers, and groups that have settings of their own. v0 lists client
// metrics subscriptions, of which there are none; v1 any types (KIP-1142).

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, type Input, type ListConfigResourcesResponse, listConfigResourcesApi } from '@streambus/protocol'
import { ResourceTypes } from './config-resource.ts'
import type { HandlerOf } from './handler.ts'
import type { Services } from './services.ts'

const KNOWN_TYPES: ReadonlySet<number> = new Set(Object.values(ResourceTypes))

type ResourceResponse = Input<ListConfigResourcesResponse>['configResources'][number]

/** Known types that this broker has no resources of are empty; unknown ones are an error, as in Kafka. */
export function listConfigResourcesHandler(services: Services<'image'>): HandlerOf<typeof listConfigResourcesApi> {
  const { image } = services
  return {
    api: listConfigResourcesApi,
    handle({ resourceTypes }, { apiVersion, access }) {
      if (!access.isAllowed('DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME)) {
        return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, configResources: [] }
      }
      if (apiVersion === 0) return { errorCode: Errors.NONE.code, configResources: [] }
      const requested = new Set(resourceTypes.length === 0 ? KNOWN_TYPES : resourceTypes)
      for (const type of requested) {
        if (!KNOWN_TYPES.has(type)) return { errorCode: Errors.UNSUPPORTED_VERSION.code, configResources: [] }
      }
      const configResources: ResourceResponse[] = []
      if (requested.has(ResourceTypes.TOPIC)) {
        for (const { name } of image.topics())
          configResources.push({ resourceName: name, resourceType: ResourceTypes.TOPIC })
      }
      if (requested.has(ResourceTypes.BROKER)) {
        for (const id of image.brokers.keys())
          configResources.push({ resourceName: String(id), resourceType: ResourceTypes.BROKER })
      }
      if (requested.has(ResourceTypes.GROUP)) {
        for (const name of image.configuredGroups())
          configResources.push({ resourceName: name, resourceType: ResourceTypes.GROUP })
      }
      return { errorCode: Errors.NONE.code, configResources }
    }
  }
}
