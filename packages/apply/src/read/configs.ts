// Reads the configs of topics, groups and the cluster-wide broker default.
import { check } from '@streambus/client'
import { describeConfigsApi, listConfigResourcesApi } from '@streambus/protocol'
import type { Target } from '../target.ts'

/** Kafka's resource type, and the ConfigSource of a value that is set on the resource itself. */
export const CONFIG_RESOURCES = {
  topic: { type: 2, ownSource: 1 },
  broker: { type: 4, ownSource: 3 },
  group: { type: 32, ownSource: 8 }
} as const

export type ConfigKind = keyof typeof CONFIG_RESOURCES

export interface ConfigValue {
  /** Null if it is sensitive or unset. */
  readonly value: string | null
  readonly isOwn: boolean
  /** Not configured at any level. */
  readonly isBuiltIn: boolean
}

export type Configs = ReadonlyMap<string, ConfigValue>

/** Reassignment tools set and remove these, so they are neither exported nor pruned. */
export const THROTTLE = /\.replication\.throttled\./
const DEFAULT_SOURCE = 5
const RESOURCES_PER_REQUEST = 200

export function configsOf(
  kind: ConfigKind,
  entries: readonly { readonly name: string; readonly value: string | null; readonly configSource: number }[]
): Configs {
  const { ownSource } = CONFIG_RESOURCES[kind]
  return new Map(
    entries.map(({ name, value, configSource }) => {
      return [name, { value, isOwn: configSource === ownSource, isBuiltIn: configSource === DEFAULT_SOURCE }]
    })
  )
}

/** Calls `onError` for a resource that cannot be described, and omits it. The broker default has the name ''. */
export async function readConfigs(
  target: Target,
  kind: ConfigKind,
  names: readonly string[],
  onError: (name: string, error: Error) => void
): Promise<Map<string, Configs>> {
  const all = new Map<string, Configs>()
  for (let start = 0; start < names.length; start += RESOURCES_PER_REQUEST) {
    const resources = names.slice(start, start + RESOURCES_PER_REQUEST).map(resourceName => {
      return { resourceType: CONFIG_RESOURCES[kind].type, resourceName, configurationKeys: null }
    })
    for (const result of (await target.send(describeConfigsApi, { resources })).results) {
      const name = result.resourceName
      try {
        check(`config of ${kind} ${name || 'default'}`, result)
        all.set(name, configsOf(kind, result.configs))
      } catch (error) {
        onError(name, error as Error)
      }
    }
  }
  return all
}

/** The groups that have a config; null if the broker cannot list them, as before Kafka 4.1. */
export async function configuredGroups(target: Target): Promise<string[] | null> {
  if (((await target.versionOf(listConfigResourcesApi)) ?? 0) < 1) return null
  const response = await target.send(listConfigResourcesApi, { resourceTypes: [CONFIG_RESOURCES.group.type] })
  check('listing group configs', response)
  return response.configResources.map(({ resourceName }) => resourceName)
}
