// Finds out which topic, group or broker a request to show or change settings refers to.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type ErrorName, Errors } from '@streambus/protocol'
import type { ApiError } from '../controller/controller.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { ConfigResource } from '../metadata/records.ts'
import { nameProblem } from '../metadata/topic-names.ts'
import type { Access } from '../security/access.ts'
import { errorFields, invalidRequestError } from './errors.ts'

/** Kafka's `ConfigResource.Type` codes. */
export const ResourceTypes = { TOPIC: 2, BROKER: 4, BROKER_LOGGER: 8, CLIENT_METRICS: 16, GROUP: 32 } as const

/** The resource that a request names: a topic, a group or this broker. Broker "" is the cluster-wide default. */
export interface ConfigTarget {
  readonly resource: ConfigResource
  readonly name: string
}

export interface NamedResource {
  readonly resourceType: number
  readonly resourceName: string
}

export interface ResolveOptions {
  readonly image: MetadataImage
  readonly nodeId: number
  readonly access: Access
  /** The operation to authorize. */
  readonly operation: 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS'
}

/** Resolves and authorizes the requested resource. Returns an error if this broker cannot serve it. */
export function resolveResource(request: NamedResource, options: ResolveOptions): ConfigTarget | ApiError {
  const { resourceType, resourceName: name } = request
  const { image, nodeId } = options
  const denial = authorizationError(request, options)
  if (denial !== null) return denial
  if (resourceType === ResourceTypes.TOPIC) {
    if (image.topicByName(name) !== undefined) return { resource: 'topic', name }
    if (name === '') return invalidRequestError('a topic name is required: topics have no default resource')
    const problem = nameProblem(name)
    if (problem !== null) return { errorCode: Errors.INVALID_TOPIC_EXCEPTION.code, errorMessage: problem }
    return { errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION.code, errorMessage: `topic ${name} does not exist` }
  }
  if (resourceType === ResourceTypes.BROKER) {
    if (name === '' || name === String(nodeId)) return { resource: 'broker', name }
    return invalidRequestError(
      `broker "${name}": this is broker ${nodeId}; use "${nodeId}", or "" for the cluster-wide defaults`
    )
  }
  if (resourceType === ResourceTypes.GROUP) {
    if (name !== '') return { resource: 'group', name }
    return invalidRequestError(
      'a group id is required: to change the default for all groups, change the broker settings'
    )
  }
  return invalidRequestError(
    `resource type ${resourceType} is not supported; only topics (2), brokers (4) and groups (32) are`
  )
}

/** The ACL resource type for each config resource type. All other types are authorized on the cluster. */
const ACL_RESOURCES: ReadonlyMap<number, { readonly type: 'TOPIC' | 'GROUP'; readonly error: ErrorName }> = new Map([
  [ResourceTypes.TOPIC, { type: 'TOPIC', error: 'TOPIC_AUTHORIZATION_FAILED' }],
  [ResourceTypes.GROUP, { type: 'GROUP', error: 'GROUP_AUTHORIZATION_FAILED' }]
])

/** Runs before the resource is looked up, so that a denial does not reveal whether it exists. */
function authorizationError(
  { resourceType, resourceName }: NamedResource,
  { access, operation }: ResolveOptions
): ApiError | null {
  const acl = ACL_RESOURCES.get(resourceType)
  const isAllowed =
    acl === undefined
      ? access.isAllowed(operation, 'CLUSTER', CLUSTER_NAME)
      : access.isAllowed(operation, acl.type, resourceName)
  if (isAllowed) return null
  return errorFields(acl?.error ?? 'CLUSTER_AUTHORIZATION_FAILED', 'Authorization failed.')
}

/** The keys of the resources that appear more than once. The result of altering them would depend on the order. */
export function repeatedResources(resources: readonly NamedResource[]): ReadonlySet<string> {
  const seenKeys = new Set<string>()
  const duplicateKeys = new Set<string>()
  for (const resource of resources) {
    const key = resourceKey(resource)
    if (seenKeys.has(key)) duplicateKeys.add(key)
    seenKeys.add(key)
  }
  return duplicateKeys
}

export function resourceKey({ resourceType, resourceName }: NamedResource): string {
  return `${resourceType}/${resourceName}`
}
