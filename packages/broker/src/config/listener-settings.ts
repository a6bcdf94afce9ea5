// Resolves the security settings of a listener from all their spellings: global, per listener and per mechanism.
import type { ClusterConfig } from './cluster-settings.ts'
import type { ListenerAddress, Protocol } from './listeners.ts'
import type { ConfigValues } from './schema.ts'
import type { Setting, ValueOf } from './setting.ts'
import { jaasProblem, SASL_SETTINGS, TLS_SETTINGS } from './settings/security.ts'

export const LISTENER_SETTINGS = { ...TLS_SETTINGS, ...SASL_SETTINGS } as const

export type ListenerSettingName = keyof typeof LISTENER_SETTINGS

/** The effective values for one listener. */
export type ListenerValues = { readonly [Name in ListenerSettingName]: ValueOf<(typeof LISTENER_SETTINGS)[Name]> }

/** The part of the configuration that describes the listeners. */
export interface ListenerConfig {
  readonly values: ConfigValues
  readonly listeners: readonly ListenerAddress[]
  readonly protocols: readonly Protocol[]
  readonly ofListeners: ReadonlyMap<string, { readonly text: string }>
}

/** The dynamic settings from the metadata log: this broker's own, and the cluster-wide defaults. */
export type DynamicLayers = Readonly<Record<'broker' | 'clusterDefault', ReadonlyMap<string, string>>>
type HttpPortName = 'adminListener' | 'schemaRegistryListener' | 'httpListener'
type HttpPorts = Readonly<Record<HttpPortName, { readonly isTls: boolean } | null>>

/** The names of the HTTP ports in `listener.name.…`. */
const HTTP_LISTENERS = ['ADMIN', 'SCHEMA_REGISTRY', 'HTTP'] as const
export const MECHANISM_PREFIXES = ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer', 'gssapi'] as const

const LISTENER_SETTING_NAMES = Object.keys(LISTENER_SETTINGS) as readonly ListenerSettingName[]
const PREFIXED_NAME = new RegExp(`^listener\\.name\\.([^.]+)\\.(?:(${MECHANISM_PREFIXES.join('|')})\\.)?(.+)$`, 'i')

export interface PrefixedName {
  /** The listener and the mechanism are in lower case, as in Kafka. */
  readonly listener: string
  readonly mechanism: string | null
  /** The setting's name without the prefix. */
  readonly plain: string
}

/** Parses `listener.name.LISTENER.[MECHANISM.]NAME`. Returns null for any other name. */
export function splitPrefix(name: string): PrefixedName | null {
  const [, listener, mechanism, plain = ''] = PREFIXED_NAME.exec(name) ?? []
  if (listener === undefined) return null
  return { listener: listener.toLowerCase(), mechanism: mechanism?.toLowerCase() ?? null, plain }
}

export interface ListenerSetting {
  /** The full name, with its prefix in lower case. */
  readonly name: string
  /** The setting's definition. Its `parse` rejects every value if the prefix would make the setting ineffective. */
  readonly setting: Setting<unknown>
}

/** Looks up a listener-prefixed setting. Returns null for any other name. */
export function listenerSetting(name: string): ListenerSetting | null {
  const parts = splitPrefix(name)
  if (parts === null || !Object.hasOwn(LISTENER_SETTINGS, parts.plain)) return null
  const setting = LISTENER_SETTINGS[parts.plain as ListenerSettingName] as Setting<unknown>
  const parse: Setting<unknown>['parse'] = text => {
    const problem = prefixProblem(parts, text)
    return problem === null ? setting.parse(text) : { problem }
  }
  return { name: nameOf(parts), setting: { ...setting, parse } }
}

function nameOf({ listener, mechanism, plain }: PrefixedName): string {
  return `listener.name.${listener}.${mechanism === null ? '' : `${mechanism}.`}${plain}`.toLowerCase()
}

function prefixProblem({ mechanism, plain }: PrefixedName, text: string): string | null {
  if (mechanism === null) return null
  if (mechanism === 'gssapi') return 'removed, because this broker does not support Kerberos'
  if (plain === 'sasl.jaas.config') return jaasProblem(text, mechanism)
  const isPerMechanism =
    plain === 'connections.max.reauth.ms' || (mechanism === 'oauthbearer' && plain.startsWith('sasl.oauthbearer.'))
  return isPerMechanism ? null : `given without "${mechanism}.", because it is not a setting of that mechanism`
}

/** The listener's security protocol, or null for an HTTP port. */
export function protocolOf({ listeners, protocols }: ListenerConfig, listener: string): Protocol | null {
  return protocols[listeners.findIndex(({ name }) => name === listener)] ?? null
}

/** The names of all listeners and HTTP ports that use TLS. */
export function tlsListenersOf(config: ListenerConfig & HttpPorts): readonly string[] {
  const ports = [config.adminListener, config.schemaRegistryListener, config.httpListener]
  return [
    ...config.listeners.map(({ name }) => name).filter(name => protocolOf(config, name)?.endsWith('SSL')),
    ...HTTP_LISTENERS.filter((_, i) => ports[i]?.isTls)
  ]
}

export interface GatewayLoginRules {
  readonly isLoginRequired: boolean
  /** Whether a client certificate alone names the principal. */
  readonly acceptsCertificates: boolean
  /** The kinds of login that it may accept. PLAIN stands for any password. */
  readonly mechanisms: readonly string[]
}

/**
 * Enabling the HTTP gateway must not open a secured broker. So it requires a login if any Kafka listener does, and
 * accepts only the kinds of login that one of them accepts. Mechanisms of its own replace theirs.
 */
export function gatewayLoginRules(config: ListenerConfig, layers: DynamicLayers): GatewayLoginRules {
  const clientAuths = config.listeners
    .filter(({ name }) => protocolOf(config, name) === 'SSL')
    .map(({ name }) => resolveListener(config, layers, name)['ssl.client.auth'])
  const hasOwnMechanisms = config.ofListeners.has('listener.name.http.sasl.enabled.mechanisms')
  const isLoginRequired =
    hasOwnMechanisms || clientAuths.includes('required') || config.protocols.some(each => each.startsWith('SASL_'))
  const saslListeners = config.listeners
    .map(({ name }) => name)
    .filter(name => protocolOf(config, name)?.includes('SASL'))
  const mechanisms = (hasOwnMechanisms ? ['HTTP'] : saslListeners)
    .flatMap(name => resolveListener(config, layers, name)['sasl.enabled.mechanisms'])
    .map(mechanism => (mechanism === 'OAUTHBEARER' ? mechanism : 'PLAIN'))
  const acceptsCertificates = !isLoginRequired || clientAuths.some(each => each !== 'none')
  return { isLoginRequired, acceptsCertificates, mechanisms }
}

/** A value and its precedence. The lower rank wins. */
interface RankedValue {
  readonly value: unknown
  readonly rank: number
}

/** Alternative settings for one keystore or truststore. The setting with higher precedence unsets its alternative. */
const ALTERNATIVES: { readonly [Name in ListenerSettingName]?: ListenerSettingName } = {
  'ssl.truststore.certificates': 'ssl.truststore.location',
  'ssl.truststore.location': 'ssl.truststore.certificates',
  'ssl.keystore.certificate.chain': 'ssl.keystore.location',
  'ssl.keystore.key': 'ssl.keystore.location'
}

export const NO_DYNAMIC_SETTINGS: DynamicLayers = { broker: new Map(), clusterDefault: new Map() }

/**
 * Resolves a listener's settings with Kafka's precedence: mechanism prefix, then listener prefix, then no prefix. For
 * each prefix, a per-broker dynamic value overrides a cluster-wide one, which overrides the static value.
 */
export function resolveListener(
  config: ListenerConfig,
  { broker, clusterDefault }: DynamicLayers,
  listener: string,
  mechanism: string | null = null
): ListenerValues {
  const dynamicLayers = [broker, clusterDefault].map(
    layer => new Map(Array.from(layer, ([name, text]) => [listenerSetting(name)?.name ?? name, text]))
  )
  const lookUp = (plain: ListenerSettingName): RankedValue => {
    const setting = LISTENER_SETTINGS[plain] as Setting<unknown>
    const prefixedNames = [...new Set([mechanism, null])].map(each => nameOf({ listener, mechanism: each, plain }))
    const listenerTexts = prefixedNames.flatMap(name => [
      ...dynamicLayers.map(layer => layer.get(name)),
      config.ofListeners.get(name)?.text
    ])
    // KIP-684: a SASL_SSL listener requests a client certificate only if the setting has the listener's prefix.
    const inheritsGlobal = plain !== 'ssl.client.auth' || protocolOf(config, listener) !== 'SASL_SSL'
    const globalTexts = inheritsGlobal && setting.dynamic !== 'no' ? dynamicLayers.map(layer => layer.get(plain)) : []
    const texts = [...listenerTexts, ...globalTexts]
    for (const [rank, text] of texts.entries()) {
      const parsed = text === undefined ? null : setting.parse(text)
      if (parsed !== null && 'value' in parsed) return { value: parsed.value, rank }
    }
    return { value: inheritsGlobal ? config.values[plain] : setting.default, rank: texts.length }
  }
  const valueOf = (baseName: ListenerSettingName): unknown => {
    const { value, rank } = lookUp(baseName)
    const alternative = ALTERNATIVES[baseName]
    const alternate = alternative === undefined ? null : lookUp(alternative)
    return alternate !== null && alternate.value !== '' && alternate.rank < rank ? '' : value
  }
  return Object.fromEntries(LISTENER_SETTING_NAMES.map(name => [name, valueOf(name)])) as ListenerValues
}

/** Kafka's images write `-` as three underscores and `_` as two. A single underscore is accepted for both. */
function toVariableName(text: string): string {
  return text.replaceAll(/[^a-z0-9]+/gi, '_').toUpperCase()
}

/**
 * `LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG` → `listener.name.sasl_ssl.plain.sasl.jaas.config`. Null: the variable
 * has no listener prefix. `listeners`: the names of the broker's listeners, which a variable does not delimit.
 */
export function listenerSettingOf(variable: string, listeners: readonly string[]): string | null {
  const [, rest] = /^LISTENER_NAME_(.+)$/.exec(toVariableName(variable)) ?? []
  if (rest === undefined) return null
  const matchingListeners = [...listeners, ...HTTP_LISTENERS]
    .filter(name => rest.startsWith(`${toVariableName(name)}_`))
    .sort((a, b) => b.length - a.length)
  // If the listener is unknown, try each underscore as the boundary between its name and the setting's name.
  const possibleListeners = Array.from(rest.matchAll(/_/g), ({ index }) => rest.slice(0, index))
  const candidates = (names: readonly string[]) =>
    names.map(listener => {
      const settingPart = rest.slice(toVariableName(listener).length + 1)
      const mechanism = MECHANISM_PREFIXES.find(each => settingPart.startsWith(`${toVariableName(each)}_`))
      const baseName = settingPart.slice(mechanism === undefined ? 0 : mechanism.length + 1).replaceAll('_', '.')
      const name = ['listener.name', listener, mechanism, baseName].filter(part => part !== undefined).join('.')
      return { name: name.toLowerCase(), isSetting: Object.hasOwn(LISTENER_SETTINGS, baseName.toLowerCase()) }
    })
  const match =
    candidates([...matchingListeners, ...possibleListeners]).find(({ isSetting }) => isSetting) ??
    candidates(matchingListeners)[0]
  return match?.name ?? null
}

/** Warns of security settings that are valid but, as in Kafka, apply to no listener of this broker. */
export function securityWarnings(
  config: ListenerConfig & { readonly cluster: ClusterConfig },
  controller: ListenerAddress | null
): readonly string[] {
  const { values, listeners, ofListeners, cluster } = config
  const warnings: string[] = []
  const listenerNames = new Set(
    [...listeners.map(({ name }) => name), ...HTTP_LISTENERS].map(name => name.toLowerCase())
  )
  const unusedSettings = [...ofListeners.keys()].filter(name => !listenerNames.has(splitPrefix(name)?.listener ?? ''))
  if (unusedSettings.length > 0)
    warnings.push(`these settings belong to no client listener of this broker: ${unusedSettings.join(', ')}`)
  if (controller !== null && cluster.listener === null && values['cluster.listener'] === 'auto') {
    warnings.push(
      `listener ${controller.name} is not opened: other brokers can join only if cluster.ssl.ca.location is set`
    )
  }
  return warnings
}

/**
 * Warns that a global ssl.client.auth does not apply to SASL_SSL listeners. It did in earlier releases, so an upgrade
 * may admit clients that have no certificate.
 */
export function clientAuthWarnings(
  config: ListenerConfig,
  { broker, clusterDefault }: DynamicLayers
): readonly string[] {
  const baseName = 'ssl.client.auth'
  const globalValue = broker.get(baseName) ?? clusterDefault.get(baseName) ?? config.values[baseName]
  if (globalValue.toLowerCase() === 'none') return []
  const configuredNames = [...config.ofListeners.keys(), ...broker.keys(), ...clusterDefault.keys()].map(name =>
    name.toLowerCase()
  )
  return config.listeners.flatMap(({ name }, i) => {
    const prefixedName = `listener.name.${name.toLowerCase()}.${baseName}`
    if (config.protocols[i] !== 'SASL_SSL' || configuredNames.includes(prefixedName)) return []
    const effect = `the SASL_SSL listener ${name} does not request a client certificate`
    return [
      `${effect}, because a global ${baseName} does not apply to it (KIP-684): set ${prefixedName}=${globalValue}, or =none`
    ]
  })
}
