// Describes and alters the configs of topics, groups and brokers.
import { check } from '@streambus/client'
import {
  type DescribeConfigsResponse,
  describeConfigsApi,
  type IncrementalAlterConfigsResponse,
  incrementalAlterConfigsApi,
  listConfigResourcesApi
} from '@streambus/protocol'
import type { ClusterClient, Connection } from '@streambus/wire-client'
import { retryingSender, type Sender } from './sender.ts'

export const ConfigResourceType = { topic: 2, broker: 4, group: 32 } as const

export interface ConfigResource {
  readonly type: (typeof ConfigResourceType)[keyof typeof ConfigResourceType]
  /** Name of a topic or group, broker id, or '' for the default of all brokers. */
  readonly name: string
}

/** AlterConfigOp.OpType of Kafka. */
const SET = 0
const DELETE = 1

export interface ConfigChange {
  readonly name: string
  /** Null deletes the override. */
  readonly value: string | null
}

export interface ConfigUpdate extends ConfigResource {
  readonly changes: readonly ConfigChange[]
}

export type ConfigEntry = DescribeConfigsResponse['results'][number]['configs'][number]

/** Describes a resource for messages: `topic orders`, `group billing`, `broker 1`, `all brokers`. */
export function configResourceText({ type, name }: ConfigResource): string {
  if (type === ConfigResourceType.topic) return `topic ${name}`
  if (type === ConfigResourceType.group) return `group ${name}`
  return name === '' ? 'all brokers' : `broker ${name}`
}

/** All settings of one resource. Throws BrokerError. */
export async function describeConfigs(
  cluster: ClusterClient,
  resource: ConfigResource
): Promise<readonly ConfigEntry[]> {
  const resources = [{ resourceType: resource.type, resourceName: resource.name, configurationKeys: null }]
  const { results } = await cluster.retry(async () =>
    (await connectionFor(cluster, resource)).send(describeConfigsApi, { resources })
  )
  for (const result of results) check(configResourceText(resource), result)
  return results.flatMap(result => result.configs)
}

const NO_EFFECT = /^No effect:|has no effect in StreamBus/

/** The settings in `names` that the broker describes as having no effect. */
export async function settingsWithoutEffect(
  cluster: ClusterClient,
  resource: ConfigResource,
  names: readonly string[]
): Promise<string[]> {
  const resources = [{ resourceType: resource.type, resourceName: resource.name, configurationKeys: names }]
  const connection = await connectionFor(cluster, resource)
  const { results } = await connection.send(describeConfigsApi, { resources, includeDocumentation: true })
  const configs = results.flatMap(result => result.configs)
  return configs.filter(({ documentation }) => NO_EFFECT.test(documentation ?? '')).map(({ name }) => name)
}

/** Changes the given configs and leaves the others as they are (KIP-339). Returns one result per resource. */
export async function incrementalAlterConfigs(
  sender: Sender,
  updates: readonly ConfigUpdate[],
  validateOnly: boolean
): Promise<IncrementalAlterConfigsResponse['responses']> {
  const resources = updates.map(({ type: resourceType, name: resourceName, changes }) => ({
    resourceType,
    resourceName,
    configs: changes.map(({ name, value }) => ({ name, value, configOperation: value === null ? DELETE : SET }))
  }))
  return (await sender.send(incrementalAlterConfigsApi, { resources, validateOnly })).responses
}

/** Changes the configs of one resource, on the broker that is responsible for it. Throws BrokerError. */
export async function alterConfigs(
  cluster: ClusterClient,
  resource: ConfigUpdate,
  validateOnly: boolean
): Promise<void> {
  const sender = retryingSender(cluster, () => connectionFor(cluster, resource))
  const responses = await incrementalAlterConfigs(sender, [resource], validateOnly)
  for (const response of responses) check(configResourceText(resource), response)
}

/** Selects the broker for a config request. A broker's settings can be read only from that broker. */
function connectionFor(cluster: ClusterClient, { type, name }: ConfigResource): Promise<Connection> {
  if (type === ConfigResourceType.broker && name !== '') return cluster.node(Number(name))
  return cluster.controller()
}

/** Kafka's ConfigSource values. */
const SOURCE_NAMES: ReadonlyMap<number, string> = new Map([
  [1, 'topic'],
  [2, 'broker'],
  [3, 'all brokers'],
  [4, 'file, environment or flag'],
  [5, 'default'],
  [6, 'broker logger'],
  [8, 'group']
])

/** Per-broker, cluster-wide and static broker settings. */
const BROKER_SOURCES: ReadonlySet<number> = new Set([2, 3, 4])

/** The display name of a ConfigSource. */
export function sourceName(source: number): string {
  return SOURCE_NAMES.get(source) ?? `source ${source}`
}

/** Whether a topic or group overrides the setting. */
export function isOverride({ configSource }: ConfigEntry): boolean {
  return configSource === OVERRIDE_SOURCES.topic || configSource === OVERRIDE_SOURCES.group
}

/** Whether a broker's setting differs from the built-in default. */
export function isBrokerOverride({ configSource }: ConfigEntry): boolean {
  return BROKER_SOURCES.has(configSource)
}

/** The ConfigSource of a value that is set on the resource itself. For `broker`, that is the cluster-wide default. */
const OVERRIDE_SOURCES = { topic: 1, broker: 3, group: 8 } as const
export type ConfigKind = keyof typeof ConfigResourceType

export interface ConfigValue {
  /** Null if the config is sensitive or unset. */
  readonly value: string | null
  readonly isOwn: boolean
  /** True if the config is not set at any level, so that its built-in default applies. */
  readonly isBuiltIn: boolean
}

export type Configs = ReadonlyMap<string, ConfigValue>

/** Matches replication throttle configs. Reassignment tools manage them, so they are not exported or pruned. */
export const THROTTLE_CONFIG = /\.replication\.throttled\./
const DEFAULT_SOURCE = 5
export const RESOURCES_PER_REQUEST = 200

export function configsOf(
  kind: ConfigKind,
  entries: readonly { readonly name: string; readonly value: string | null; readonly configSource: number }[]
): Configs {
  const overrideSource = OVERRIDE_SOURCES[kind]
  return new Map(
    entries.map(({ name, value, configSource }) => {
      return [name, { value, isOwn: configSource === overrideSource, isBuiltIn: configSource === DEFAULT_SOURCE }]
    })
  )
}

/** Calls `onError` for a resource that cannot be described, and omits it. The broker default has the name ''. */
export async function readConfigs(
  sender: Sender,
  kind: ConfigKind,
  names: readonly string[],
  onError: (name: string, error: Error) => void
): Promise<Map<string, Configs>> {
  const configsByName = new Map<string, Configs>()
  for (let start = 0; start < names.length; start += RESOURCES_PER_REQUEST) {
    const resources = names.slice(start, start + RESOURCES_PER_REQUEST).map(resourceName => {
      return { resourceType: ConfigResourceType[kind], resourceName, configurationKeys: null }
    })
    for (const result of (await sender.send(describeConfigsApi, { resources })).results) {
      const name = result.resourceName
      try {
        check(`config of ${kind} ${name || 'default'}`, result)
        configsByName.set(name, configsOf(kind, result.configs))
      } catch (error) {
        onError(name, error as Error)
      }
    }
  }
  return configsByName
}

/** The groups that have a config; null if the broker cannot list them, as before Kafka 4.1. */
export async function configuredGroups(sender: Sender): Promise<string[] | null> {
  if (((await sender.versionOf(listConfigResourcesApi)) ?? 0) < 1) return null
  const response = await sender.send(listConfigResourcesApi, { resourceTypes: [ConfigResourceType.group] })
  check('listing group configs', response)
  return response.configResources.map(({ resourceName }) => resourceName)
}
