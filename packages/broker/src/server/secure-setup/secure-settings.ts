// The settings that make a broker require TLS and authentication.
import fs from 'node:fs'
import os from 'node:os'
import { type Config, NO_DYNAMIC_SETTINGS, resolveListener, superUsersOf } from '../../config/index.ts'
import { ADMIN, PASSWORD_MECHANISMS } from './make-files.ts'
import type { SecureFiles } from './secure-files.ts'

const REGISTRY_LISTENER = 'schema.registry.listener'
const ADMIN_CLIENT_AUTH = 'listener.name.admin.ssl.client.auth'

/** Secure defaults for the settings that the operator has not set. Listeners without a protocol get SASL_SSL. */
export function secureSettings(config: Config, files: SecureFiles): Readonly<Record<string, string>> {
  const { values, sources, presets, ofListeners } = config
  // The container image presets the schema registry's listener. That does not count as set by the operator.
  const isConfigured = (name: string): boolean =>
    ofListeners.has(name) ||
    (sources.has(name as never) && !(name === REGISTRY_LISTENER && presets.has(REGISTRY_LISTENER)))
  const withSaslSsl = (texts: readonly string[]): string =>
    texts
      .map(text => (text.includes('://') ? text.replace(/^PLAINTEXT:/i, 'SASL_SSL:') : `SASL_SSL://${text}`))
      .join(',')
  // A Kafka listener named ADMIN has the same settings prefix as the admin port, and must keep its client auth.
  const affectsKafkaListener = (name: string): boolean =>
    name === ADMIN_CLIENT_AUTH && config.listeners.some(listener => listener.name === 'ADMIN')
  const unsetSettings = Object.entries(settingsFor(files)).filter(
    ([name]) => !isConfigured(name) && !affectsKafkaListener(name)
  )
  const isRegistrySecured = isConfigured(REGISTRY_LISTENER) && fs.existsSync(files.strict)
  return {
    ...Object.fromEntries(unsetSettings),
    ...(isRegistrySecured && { [REGISTRY_LISTENER]: withHttps(values[REGISTRY_LISTENER]) }),
    listeners: withSaslSsl(values.listeners),
    'admin.listener': withHttps(values['admin.listener']),
    ...(config.httpListener !== null && { 'http.listener': withHttps(values['http.listener']) }),
    'advertised.listeners': withSaslSsl(values['advertised.listeners'])
  }
}

/**
 * Listeners that stay unauthenticated because listener.security.protocol.map sets their protocol, each with a remedy.
 */
export function openListeners(config: Config): readonly string[] {
  const { listeners, protocols } = config
  const mapSetting = 'listener.security.protocol.map'
  return listeners.flatMap(({ name, host, port }, i) => {
    if (name === 'PLAINTEXT') return []
    const text = `${name}://${host}:${port}`
    const clientAuth = resolveListener(config, NO_DYNAMIC_SETTINGS, name)['ssl.client.auth']
    if (protocols[i] === 'PLAINTEXT')
      return [`${text} has neither TLS nor authentication: map it to SASL_SSL in ${mapSetting}`]
    const allowsAnonymous = protocols[i] === 'SSL' && clientAuth !== 'required'
    return allowsAnonymous
      ? [`${text} does not authenticate clients: use SASL_SSL, or set ssl.client.auth=required`]
      : []
  })
}

/** The principals of the generated logins that need ACLs, because the operator's own `super.users` omits them. */
export function lackingSuperUsers({ values }: Config, files: SecureFiles): readonly string[] {
  if (values['authorizer.class.name'] === '') return []
  const hasUser = values['scram.users.file'] === files.users
  const hasToken = values['admin.tokens.file'] === files.token && values['admin.acl.required']
  const superUsers = superUsersOf(values['super.users'])
  return [...(hasUser ? [`User:${ADMIN}`] : []), ...(hasToken ? ['Token:admin'] : [])].filter(
    principal => !superUsers.has(principal)
  )
}

/** A listener port and SASL mechanism for `admin`; null if no listener accepts passwords over TLS. */
export function passwordLogin(config: Config): { readonly port: number; readonly mechanism: string } | null {
  for (const [index, { name, port }] of config.listeners.entries()) {
    if (config.protocols[index] !== 'SASL_SSL') continue
    const enabledMechanisms = resolveListener(config, NO_DYNAMIC_SETTINGS, name)['sasl.enabled.mechanisms']
    const mechanism = PASSWORD_MECHANISMS.find(each => enabledMechanisms.includes(each))
    if (mechanism !== undefined) return { port, mechanism }
  }
  return null
}

/** Security settings that are independent of the listeners. */
export function settingsFor(files: SecureFiles): Readonly<Record<string, string>> {
  return {
    'ssl.keystore.location': files.broker,
    'cluster.ssl.ca.location': files.authority,
    'cluster.ssl.ca.key.location': files.authorityKey,
    'scram.users.file': files.users,
    'super.users': `User:${ADMIN}`,
    'admin.tokens.file': files.token,
    'admin.users': `${ADMIN}:admin`,
    // Disable the schema registry's own port, which is unauthenticated. The admin port serves the same API.
    [REGISTRY_LISTENER]: 'none',
    ...(fs.existsSync(files.strict) && STRICT_SETTINGS)
  }
}

const STRICT_SETTINGS = {
  'super.users': `User:${ADMIN};Token:admin`,
  'scram.users.merge': 'true',
  'admin.acl.required': 'true',
  'schema.registry.login.required': 'true',
  // The browser logs in with a password, whatever the Kafka listeners require.
  [ADMIN_CLIENT_AUTH]: 'none'
}

/** Prefixes a listener with https://, unless it has an explicit scheme or is disabled. */
function withHttps(listener: string): string {
  return /:\/\/|^(none)?$/i.test(listener) ? listener : `https://${listener}`
}

/** Every name and address that clients may use to reach the broker. */
export function hostsOf(config: Pick<Config, 'listeners' | 'advertised'>): readonly string[] {
  return [...new Set([...toldHosts(config), os.hostname(), 'localhost', '127.0.0.1', '::1'])]
}

/** The hosts in `listeners` and `advertised.listeners`. */
export function toldHosts({ listeners, advertised }: Pick<Config, 'listeners' | 'advertised'>): readonly string[] {
  const hosts = [...advertised, ...listeners].map(({ host }) => host).filter(host => !/^(|0\.0\.0\.0|::)$/.test(host))
  return [...new Set(hosts)]
}
