// Converts client settings in the format of Kafka's tools and kcat into connection options.
import fs from 'node:fs'
import { decodeText } from '@streambus/base'
import type { Keystore } from '@streambus/base/keystore'
import { parseJaas, readProperties } from '@streambus/broker/config'
import type { ClientLogin, ClientSecurity, ClientTls } from '@streambus/wire-client'
import { describePair, lastValues, parsePairs, UsageError } from './usage-error.ts'

export interface ClientSettings {
  readonly security: ClientSecurity
  /** `bootstrap.servers`; null if unset. */
  readonly bootstrap: string | null
}

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']

/** librdkafka's alternative names. They are replaced first, so that -X overrides the file under either name. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['sasl.mechanisms', 'sasl.mechanism'],
  ['metadata.broker.list', 'bootstrap.servers']
])
const SECURITY_SETTING =
  /^(sasl\.|ssl\.|(security\.protocol|enable\.ssl\.certificate\.verification|bootstrap\.servers)$)/

type GetSetting = (...names: readonly string[]) => string

/**
 * `pairs` (`-X key=value`) override the file. Both Java and librdkafka names are accepted; settings unrelated to
 * security are ignored, with a warning if they are in `pairs`. Rejects with UsageError.
 */
export async function readClientSettings(
  file: string | undefined,
  pairs: readonly string[],
  warn?: (message: string) => void
): Promise<ClientSettings> {
  const text = file === undefined ? '' : fileText('--command-config', file)
  const pairOf = (name: string, value: string) => ({ name: ALIASES.get(name) ?? name, value })
  const filePairs = readProperties(file ?? '', text).map(entry => pairOf(entry.name, entry.text))
  const overrides = parsePairs(pairs, '-X').map(({ name, value }) => pairOf(name.trim(), value))
  for (const [index, { name }] of overrides.entries()) {
    if (!SECURITY_SETTING.test(name))
      warn?.(`-X ${describePair(name, index)} is ignored: it is not a TLS or SASL setting`)
  }
  const values = new Map([...lastValues(filePairs, file ?? '', warn), ...lastValues(overrides, '-X', warn)])
  const identificationAlgorithm = values.get('ssl.endpoint.identification.algorithm')?.trim().toLowerCase()
  const get: GetSetting = (...names) =>
    names.map(name => values.get(name)?.trim() ?? '').find(value => value !== '') ?? ''
  const login = loginOf(get)
  const protocol = get('security.protocol').toUpperCase() || (login === null ? 'PLAINTEXT' : 'SASL_PLAINTEXT')
  if (!PROTOCOLS.includes(protocol)) {
    throw new UsageError(`security.protocol is ${protocol}: must be one of ${PROTOCOLS.join(', ')}`)
  }
  if (protocol.startsWith('SASL_') && login === null) {
    throw new UsageError(`security.protocol=${protocol} requires sasl.mechanism, sasl.username and sasl.password`)
  }
  return {
    security: {
      tls: protocol.endsWith('SSL')
        ? await tlsOf(get, identificationAlgorithm !== '' && identificationAlgorithm !== 'none')
        : null,
      login: protocol.startsWith('SASL_') ? login : null
    },
    bootstrap: get('bootstrap.servers') || null
  }
}

function loginOf(get: GetSetting): ClientLogin | null {
  const name = get('sasl.mechanism').toUpperCase()
  if (name === '') return null
  const mechanism = MECHANISMS.find(each => each === name)
  if (mechanism === undefined)
    throw new UsageError(`sasl.mechanism is ${name}: must be one of ${MECHANISMS.join(', ')}`)
  if (mechanism === 'OAUTHBEARER') {
    const token = get('sasl.oauthbearer.token')
    if (token === '') throw new UsageError('sasl.mechanism=OAUTHBEARER requires a token: -X sasl.oauthbearer.token=…')
    return { mechanism, token }
  }
  const jaas = jaasOptions(get('sasl.jaas.config'))
  const username = get('sasl.username') || (jaas.get('username') ?? '')
  const password = get('sasl.password') || (jaas.get('password') ?? '')
  if (username === '') throw new UsageError(`sasl.mechanism=${mechanism} requires sasl.username and sasl.password`)
  return { mechanism, username, password }
}

function jaasOptions(text: string): ReadonlyMap<string, string> {
  if (text === '') return new Map()
  const entry = parseJaas(text)
  if ('problem' in entry) throw new UsageError(`sasl.jaas.config is invalid: ${entry.problem}`)
  return entry.options
}

async function tlsOf(get: GetSetting, checksHostName: boolean): Promise<ClientTls> {
  const ca = await trustAnchorsOf(get)
  return {
    ...(ca === '' ? {} : { ca }),
    ...(await identityOf(get)),
    checksHostName,
    checksCertificate: get('enable.ssl.certificate.verification').toLowerCase() !== 'false'
  }
}

async function trustAnchorsOf(get: GetSetting): Promise<string> {
  const inlinePem = get('ssl.ca.pem', 'ssl.truststore.certificates')
  const name = ['ssl.ca.location', 'ssl.truststore.location'].find(each => get(each) !== '')
  if (inlinePem !== '' || name === undefined) return reflowPem(inlinePem)
  const path = get(name)
  if (isPem(name, path)) return fileText(name, path)
  const trustAnchors = await inKeystore(
    { name, path, password: get('ssl.truststore.password') },
    store => store.trustAnchors
  )
  if (trustAnchors.length === 0) throw new UsageError(`${name} ${path} has no trusted certificate entry`)
  return trustAnchors.join('')
}

async function identityOf(get: GetSetting): Promise<Pick<ClientTls, 'cert' | 'key' | 'passphrase'>> {
  const name = 'ssl.keystore.location'
  const path = get(name)
  const passphrase = get('ssl.key.password', 'ssl.keystore.password')
  if (path !== '' && !isPem(name, path)) {
    const password = get('ssl.keystore.password', 'ssl.key.password')
    const entry = await inKeystore({ name, path, password }, store => store.keyEntry(passphrase))
    if (entry === null) throw new UsageError(`${name} ${path} has no private key entry`)
    return { cert: entry.chain.join(''), key: entry.key }
  }
  const cert = pemOf(get, ['ssl.certificate.pem', 'ssl.keystore.certificate.chain'], ['ssl.certificate.location', name])
  const key = pemOf(get, ['ssl.key.pem', 'ssl.keystore.key'], ['ssl.key.location', name])
  return cert === '' ? {} : { cert, key, ...(passphrase === '' ? {} : { passphrase }) }
}

async function inKeystore<T>(
  { name, path, password }: { readonly name: string; readonly path: string; readonly password: string },
  read: (store: Keystore) => T
): Promise<T> {
  const { KeystoreError, readKeystore } = await import('@streambus/base/keystore')
  try {
    return read(readKeystore(fileBytes(name, path), password))
  } catch (error) {
    throw error instanceof KeystoreError ? new UsageError(`${name} ${path} ${error.message}`) : error
  }
}

function pemOf(get: GetSetting, texts: readonly string[], paths: readonly string[]): string {
  const text = get(...texts)
  const name = paths.find(each => get(each) !== '')
  if (text !== '' || name === undefined) return reflowPem(text)
  if (!isPem(name, get(name))) throw new UsageError(`${name} ${get(name)} is not a PEM file`)
  return fileText(name, get(name))
}

/** Restores the line breaks of PEM text, which is often one long line in a properties file. */
function reflowPem(pem: string): string {
  return pem.replaceAll(/\s*(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*/g, '\n$1\n')
}

function isPem(name: string, path: string): boolean {
  return fileText(name, path).includes('-----BEGIN')
}

function fileText(name: string, path: string): string {
  const bytes = fileBytes(name, path)
  try {
    return decodeText(bytes)
  } catch {
    // Fall back to ISO 8859-1, Java's encoding of properties files.
    return bytes.toString('latin1')
  }
}

function fileBytes(name: string, path: string): Buffer {
  try {
    return fs.readFileSync(path)
  } catch (error) {
    throw new UsageError(`${name} ${path} cannot be read (${(error as NodeJS.ErrnoException).code ?? 'error'})`)
  }
}
