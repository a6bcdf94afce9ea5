// Reads a mirror's credentials file. Errors reach logs and responses, so they never quote the file's content.
import path from 'node:path'
import { type Disk, DiskError, readWhole } from '@streambus/base'
import { type ClientSecurity, type ClientTls, formatAddress, parseBootstrap } from '@streambus/wire-client'
import {
  ClientSettingError,
  clientSettingName,
  IamLoginError,
  parseClientSettings,
  propertiesText
} from '../../config/client-settings.ts'
import { readProperties } from '../../config/read-properties.ts'

const REGISTRY_PREFIX = 'schema.registry.'

export interface CredentialsFile {
  /** Both functions reject unless the file lists the addresses, so that a mirror cannot send the login elsewhere. */
  forBrokers(addresses: readonly string[]): Promise<ClientSecurity | null>
  /** `login` is `USER:PASSWORD`, or ''. */
  forRegistry(url: string): Promise<{ readonly tls: ClientTls | null; readonly login: string }>
}

/** A path in the file is relative to `directory`. */
export function readCredentials(disk: Disk, directory: string, name: string | null): CredentialsFile {
  if (name === null) return { forBrokers: async () => null, forRegistry: async () => ({ tls: null, login: '' }) }
  const invalid = (problem: string): Error => new Error(`credentials file ${name}: ${problem}`)
  if (directory === '') throw invalid('set mirror.credentials.dir on every broker, and put the file there')
  if (path.basename(name) !== name) throw invalid('the name must not be a path')
  const readFile = (subject: string, file: string): Buffer => {
    const location = path.isAbsolute(file) ? file : `${directory}/${file}`
    // Check first, because a failed open would count as a storage error.
    if (!disk.exists(location)) throw invalid(`${subject} does not exist`)
    try {
      return readWhole(disk, location)
    } catch (error) {
      throw invalid(`${subject} cannot be read (${error instanceof DiskError ? error.code : 'error'})`)
    }
  }
  const parse = (settings: ReadonlyMap<string, string>): ReturnType<typeof parseClientSettings> =>
    parseClientSettings(settings, readFile).catch((error: unknown) => {
      if (error instanceof IamLoginError) throw invalid(error.message)
      if (!(error instanceof ClientSettingError)) throw error
      const [setting] = error.message.split(/[ =]/, 1)
      throw invalid(`${setting} is invalid or incomplete; \`streambus topic list --command-config FILE\` shows why`)
    })
  const entries = readProperties(name, propertiesText(readFile('the file in mirror.credentials.dir', name)))
  const values = new Map(entries.map(entry => [clientSettingName(entry.name), entry.text]))
  return {
    async forBrokers(addresses) {
      const { security, bootstrap } = await parse(values)
      if (listsAll(bootstrap ?? '', addresses)) return security
      throw invalid(`it must have a bootstrap.servers setting that lists ${addresses.join()}`)
    },
    async forRegistry(url) {
      const settings = new Map(values)
      // As in Confluent's serializers, a setting with this prefix applies only to the registry.
      for (const [key, text] of values)
        if (key.startsWith(REGISTRY_PREFIX)) settings.set(key.slice(REGISTRY_PREFIX.length), text)
      const { tls } = (await parse(settings.set('security.protocol', 'SSL'))).security
      const login = settings.get('basic.auth.user.info') ?? ''
      const isListed = (values.get('schema.registry.url') ?? '').split(',').map(originOf).includes(originOf(url))
      if (isListed || (login === '' && tls?.cert === undefined)) return { tls, login }
      throw invalid(`it has a registry's login or a client certificate, so its schema.registry.url must list ${url}`)
    }
  }
}

function originOf(url: string): string | undefined {
  return URL.parse(url)?.origin
}

function listsAll(servers: string, addresses: readonly string[]): boolean {
  try {
    const listed = parseBootstrap(servers).map(formatAddress)
    return addresses.every(address => listed.includes(address))
  } catch {
    return false
  }
}
