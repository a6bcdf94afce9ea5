// Reads a mirror's credentials file. Errors reach logs and responses, so they never quote the file's content.
import path from 'node:path'
import { type Disk, DiskError, readWhole } from '@streambus/base'
import { type ClientSecurity, type ClientTls, formatAddress, parseBootstrap } from '@streambus/wire-client'
import {
  ClientSettingError,
  clientSettingName,
  parseClientSettings,
  propertiesText
} from '../../config/client-settings.ts'
import { readProperties } from '../../config/read-properties.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'

export interface Credentials {
  readonly security: ClientSecurity | null
  /** For the source's schema registry. `login` is `USER:PASSWORD`, or ''. */
  readonly registry: { readonly tls: ClientTls | null; readonly login: string }
}

const NO_CREDENTIALS: Credentials = { security: null, registry: { tls: null, login: '' } }
const REGISTRY_PREFIX = 'schema.registry.'

/** A path in the file is relative to `directory`. */
export async function readCredentials(
  disk: Disk,
  directory: string,
  link: Pick<MirrorLink, 'credentials' | 'bootstrap' | 'schemaRegistry'>
): Promise<Credentials> {
  const { credentials: name } = link
  if (name === null) return NO_CREDENTIALS
  const invalid = (problem: string): Error => new Error(`credentials file ${name}: ${problem}`)
  if (directory === '') throw invalid('set mirror.credentials.dir on every broker, and put the file there')
  if (path.basename(name) !== name) throw invalid('the name must not be a path')
  const readFile = (subject: string, file: string): Buffer => {
    const location = path.isAbsolute(file) ? file : `${directory}/${file}`
    // A failed open would count as a storage error.
    if (!disk.exists(location)) throw invalid(`${subject} does not exist`)
    try {
      return readWhole(disk, location)
    } catch (error) {
      throw invalid(`${subject} cannot be read (${error instanceof DiskError ? error.code : 'error'})`)
    }
  }
  const parse = (settings: ReadonlyMap<string, string>): ReturnType<typeof parseClientSettings> =>
    parseClientSettings(settings, readFile).catch((error: unknown) => {
      if (!(error instanceof ClientSettingError)) throw error
      const [setting] = error.message.split(/[ =]/, 1)
      throw invalid(`${setting} is invalid or incomplete; \`streambus topic list --command-config FILE\` shows why`)
    })
  const entries = readProperties(name, propertiesText(readFile('the file in mirror.credentials.dir', name)))
  const values = new Map(entries.map(entry => [clientSettingName(entry.name), entry.text]))
  const { security, bootstrap } = await parse(values)
  if (bootstrap !== null && !listsAll(bootstrap, link.bootstrap))
    throw invalid("its bootstrap.servers does not list all of the mirror's addresses")
  if (link.schemaRegistry === null || link.schemaRegistry === 'none') return { ...NO_CREDENTIALS, security }
  // As in Confluent's serializers, a setting with this prefix applies only to the registry.
  for (const entry of entries)
    if (entry.name.startsWith(REGISTRY_PREFIX)) values.set(entry.name.slice(REGISTRY_PREFIX.length), entry.text)
  const login = values.get('basic.auth.user.info') ?? ''
  const urls = (values.get('schema.registry.url') ?? '').split(',').map(originOf)
  if (login !== '' && !urls.includes(originOf(link.schemaRegistry)))
    throw invalid("it has a registry's login, so its schema.registry.url must list the mirror's registry")
  const { tls } = (await parse(values.set('security.protocol', 'SSL'))).security
  return { security, registry: { tls, login } }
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
