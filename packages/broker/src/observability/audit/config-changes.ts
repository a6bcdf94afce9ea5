// Describes the changes of topic, broker and group settings. Never includes the value of a secret.
import type { EventDetail } from '@streambus/diagnosis/history'
import {
  type AlterConfigsResponse,
  alterConfigsApi,
  incrementalAlterConfigsApi,
  SET_IF_UNSET_OPERATION
} from '@streambus/protocol'
import type { ConfigResource } from '../../metadata/records.ts'
import {
  type AuditedApi,
  auditedApi,
  type ChangeContext,
  type ChangeFacts,
  type ChangeResult,
  changed,
  factsOf
} from './change-describer.ts'

/** Kafka's config resource types. */
const CONFIG_RESOURCE_TYPES: ReadonlyMap<number, ConfigResource> = new Map([
  [2, 'topic'],
  [4, 'broker'],
  [32, 'group']
])
const CONFIG_CHANGES = ['=', ' deleted', ' with ', ' without ']
const DELETE = 1
const APPEND = 2
const SUBTRACT = 3
const HIDDEN = '(hidden)'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

interface ConfigChange {
  readonly name: string
  readonly value: string | null
  readonly configOperation?: number
}

function resourceText({ resourceType, resourceName }: Resource): string {
  const type = CONFIG_RESOURCE_TYPES.get(resourceType) ?? `resource of type ${resourceType}`
  return resourceName === '' ? `every ${type}` : `${type} ${resourceName}`
}

export function configText({ name, value, configOperation = 0 }: ConfigChange, { isShown }: ChangeContext): string {
  const change =
    configOperation === SET_IF_UNSET_OPERATION ? ', if unset, set to ' : (CONFIG_CHANGES[configOperation] ?? ' ? ')
  if (configOperation === DELETE) return `${name}${change}`
  return `${name}${change}${isShown(name) ? (value ?? 'nothing') : HIDDEN}`
}

export function settingDetail(
  name: string,
  [oldValue, newValue]: readonly [string | null, string | null],
  { isShown }: ChangeContext
): EventDetail {
  const shown = (value: string | null): string | null => (value === null || isShown(name) ? value : HIDDEN)
  return changed(name, shown(oldValue), shown(newValue))
}

/** The override after a change; null if there is none. */
function newOverride({ value, configOperation = 0 }: ConfigChange, oldValue: string | null): string | null {
  if (configOperation === DELETE) return null
  if (configOperation !== APPEND && configOperation !== SUBTRACT) return value
  const itemsOf = (list: string | null): string[] => list?.split(',').flatMap(item => item.trim() || []) ?? []
  const given = new Set(itemsOf(value))
  if (configOperation === APPEND) return [...new Set([...itemsOf(oldValue), ...given])].join(',')
  return itemsOf(oldValue)
    .filter(item => !given.has(item))
    .join(',')
}

/** The inherited settings that one request has needed so far. Computing them takes about 0.5 ms. */
type Inherited = Map<string, ReadonlyMap<string, string | null> | undefined>

/** Compares the changes of one resource with its current settings. */
class SettingChanges {
  readonly overrides: ReadonlyMap<string, string>
  readonly #type: ConfigResource | undefined
  readonly #name: string
  readonly #context: ChangeContext
  readonly #inherited: Inherited

  constructor({ resourceType, resourceName }: Resource, context: ChangeContext, inherited: Inherited) {
    this.#inherited = inherited
    this.#type = CONFIG_RESOURCE_TYPES.get(resourceType)
    this.#name = resourceName
    this.#context = context
    this.overrides = this.#type === undefined ? new Map() : context.image.configsOf(this.#type, resourceName)
  }

  /** Undefined if the changes leave the overrides as they are. */
  facts(changes: readonly ConfigChange[]): ChangeFacts | undefined {
    const type = this.#type
    const name = this.#name
    if (type === undefined) return undefined
    const details = changes.flatMap(change => {
      const override = this.overrides.get(change.name) ?? null
      if (override !== null && change.configOperation === SET_IF_UNSET_OPERATION) return []
      const oldValue = override ?? this.#inheritedSettings(type)?.get(change.name) ?? null
      const newValue = newOverride(change, oldValue)
      // Omitting an unchanged secret would let a client test its guesses against the history.
      const isUnchanged = newValue === override && (override === null || this.#context.isShown(change.name))
      return isUnchanged ? [] : settingDetail(change.name, [oldValue, newValue], this.#context)
    })
    if (details.length === 0) return undefined
    const action = name === '' ? `configuration of every ${type} changed` : 'configuration changed'
    return { ...factsOf(name === '' ? 'cluster' : type, name, action), details, isConfig: true }
  }

  #inheritedSettings(type: ConfigResource): ReadonlyMap<string, string | null> | undefined {
    // All groups inherit the same settings.
    const key = type === 'group' ? type : `${type} ${this.#name}`
    if (!this.#inherited.has(key)) this.#inherited.set(key, this.#context.current?.inheritedSettings(type, this.#name))
    return this.#inherited.get(key)
  }
}

const configResults = ({ responses }: AlterConfigsResponse): Iterable<ChangeResult> =>
  responses.map(response => [resourceText(response), response.errorCode])

export const CONFIG_CHANGE_APIS: readonly AuditedApi[] = [
  auditedApi(
    incrementalAlterConfigsApi,
    function* ({ resources }, context) {
      const inherited: Inherited = new Map()
      for (const { configs, ...resource } of resources) {
        const name = resourceText(resource)
        const settings = new SettingChanges(resource, context, inherited)
        for (const config of configs) yield [name, `${name}: ${configText(config, context)}`, settings.facts([config])]
      }
    },
    configResults
  ),
  auditedApi(
    alterConfigsApi,
    function* ({ resources }, context) {
      const inherited: Inherited = new Map()
      for (const { configs, ...resource } of resources) {
        const name = resourceText(resource)
        const settings = new SettingChanges(resource, context, inherited)
        const keptNames = new Set(configs.map(config => config.name))
        const removals = [...settings.overrides.keys()].flatMap(key =>
          keptNames.has(key) ? [] : { name: key, value: null }
        )
        yield [name, `${name}: all configuration overrides replaced`, settings.facts(removals)]
        for (const config of configs) yield [name, `${name}: ${configText(config, context)}`, settings.facts([config])]
      }
    },
    configResults
  )
]
