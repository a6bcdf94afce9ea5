// Resolves the security settings of a listener from all their spellings: global, per listener and per mechanism.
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

export type DynamicLayers = Readonly<Record<'broker' | 'clusterDefault', ReadonlyMap<string, string>>>
type HttpPorts = Readonly<Record<'adminListener' | 'schemaRegistryListener', { readonly isTls: boolean } | null>>

/** The names of the HTTP ports in `listener.name.…`. */
export const HTTP_LISTENERS = ['ADMIN', 'SCHEMA_REGISTRY'] as const
export const MECHANISM_PREFIXES = ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer', 'gssapi'] as const

const NAMES = Object.keys(LISTENER_SETTINGS) as readonly ListenerSettingName[]
const PREFIXED = new RegExp(`^listener\\.name\\.([^.]+)\\.(?:(${MECHANISM_PREFIXES.join('|')})\\.)?(.+)$`, 'i')

export interface PrefixedName {
  /** The listener and the mechanism are in lower case, as in Kafka. */
  readonly listener: string
  readonly mechanism: string | null
  /** The setting's name without the prefix. */
  readonly plain: string
}

/** `listener.name.LISTENER.[MECHANISM.]NAME`; null for any other name. */
export function splitPrefix(name: string): PrefixedName | null {
  const [, listener, mechanism, plain = ''] = PREFIXED.exec(name) ?? []
  if (listener === undefined) return null
  return { listener: listener.toLowerCase(), mechanism: mechanism?.toLowerCase() ?? null, plain }
}

export interface ListenerSetting {
  /** The full name, with its prefix in lower case. */
  readonly name: string
  /** Its `parse` rejects every value when the prefix is one with which the setting would have no effect. */
  readonly setting: Setting<unknown>
}

/** Null unless the name is a listener setting with a prefix. */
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
  const ports = [config.adminListener, config.schemaRegistryListener]
  return [
    ...config.listeners.map(({ name }) => name).filter(name => protocolOf(config, name)?.endsWith('SSL')),
    ...HTTP_LISTENERS.filter((_, at) => ports[at]?.isTls)
  ]
}

/** A value and its precedence. The lower rank wins. */
interface Ranked {
  readonly value: unknown
  readonly rank: number
}

/** Settings that specify the same store. The one with higher precedence unsets the other, so it is never ignored. */
const ALTERNATIVES: { readonly [Name in ListenerSettingName]?: ListenerSettingName } = {
  'ssl.truststore.certificates': 'ssl.truststore.location',
  'ssl.truststore.location': 'ssl.truststore.certificates',
  'ssl.keystore.certificate.chain': 'ssl.keystore.location',
  'ssl.keystore.key': 'ssl.keystore.location'
}

export const NO_DYNAMIC_SETTINGS: DynamicLayers = { broker: new Map(), clusterDefault: new Map() }

/**
 * Kafka's precedence: mechanism prefix, listener prefix, no prefix. For each spelling: dynamic for this broker, dynamic
 * for the cluster, static.
 */
export function resolveListener(
  config: ListenerConfig,
  { broker, clusterDefault }: DynamicLayers,
  listener: string,
  mechanism: string | null = null
): ListenerValues {
  const dynamic = [broker, clusterDefault].map(
    layer => new Map(Array.from(layer, ([name, text]) => [listenerSetting(name)?.name ?? name, text]))
  )
  const lookUp = (plain: ListenerSettingName): Ranked => {
    const setting = LISTENER_SETTINGS[plain] as Setting<unknown>
    const prefixed = [...new Set([mechanism, null])].map(each => nameOf({ listener, mechanism: each, plain }))
    const own = prefixed.flatMap(name => [...dynamic.map(layer => layer.get(name)), config.ofListeners.get(name)?.text])
    // KIP-684: SASL_SSL listeners ask for a client certificate only by a setting with their prefix.
    const inherits = plain !== 'ssl.client.auth' || protocolOf(config, listener) !== 'SASL_SSL'
    const inherited = inherits && setting.dynamic !== 'no' ? dynamic.map(layer => layer.get(plain)) : []
    const texts = [...own, ...inherited]
    for (const [rank, text] of texts.entries()) {
      const parsed = text === undefined ? null : setting.parse(text)
      if (parsed !== null && 'value' in parsed) return { value: parsed.value, rank }
    }
    return { value: inherits ? config.values[plain] : setting.default, rank: texts.length }
  }
  const valueOf = (plain: ListenerSettingName): unknown => {
    const { value, rank } = lookUp(plain)
    const alternative = ALTERNATIVES[plain]
    const other = alternative === undefined ? null : lookUp(alternative)
    return other !== null && other.value !== '' && other.rank < rank ? '' : value
  }
  return Object.fromEntries(NAMES.map(name => [name, valueOf(name)])) as ListenerValues
}
