// `secure: true`: generates the files of `streambus start --secure`, and adds its settings.
import fs from 'node:fs'
import path from 'node:path'
import { nodeClock } from '@streambus/base/node'
import { loadConfig } from '@streambus/broker/config'
import {
  ADMIN,
  filesIn,
  hostsOf,
  makeFiles,
  passwordLogin,
  SECURE_DIRECTORY,
  secureSettings
} from '@streambus/broker/secure'
import type { Credentials } from './credentials.ts'
import type { Settings } from './settings.ts'

export interface SecuritySetup {
  /** The settings of each broker. */
  readonly settings: readonly Settings[]
  readonly credentials: Credentials
  /** The index in `listeners` of the listener that accepts the credentials. */
  readonly listener: number
}

/** Settings that conflict with `secure`, because they would replace the generated certificate, user or token. */
const GENERATED_FILE_SETTINGS =
  /^(ssl\.keystore\.(location|key|certificate\.chain)|scram\.users\.file|admin\.tokens\.file)$/

/** Sets up TLS and SASL. Files in `baseDir` are reused, so credentials stay valid for the same `dataDir`. */
export async function setUpSecurity(
  brokers: readonly Settings[],
  baseDir: string,
  starter: string
): Promise<SecuritySetup> {
  const conflict = brokers.flatMap(Object.keys).find(name => GENERATED_FILE_SETTINGS.test(name))
  if (conflict !== undefined) {
    throw new TypeError(`secure and the setting ${conflict} are mutually exclusive: secure generates that file`)
  }
  const load = (flags: Settings) => loadConfig({ flags, flagsFrom: starter, willHaveClusterCa: true })
  const baseConfigs = await Promise.all(brokers.map(load))
  const directory = path.join(baseDir, SECURE_DIRECTORY)
  const files = filesIn(directory)
  await makeFiles({ directory, hosts: baseConfigs.flatMap(hostsOf), nowMs: nodeClock.wallMs(), isRenewal: false })
  const settings = baseConfigs.map((config, index) => ({ ...brokers[index], ...secureSettings(config, files) }))
  const config = await load(settings[0] as Settings)
  const login = passwordLogin(config)
  if (login === null) {
    throw new TypeError('secure needs a SASL_SSL listener with SCRAM or PLAIN: check listeners and their mechanisms')
  }
  const read = (file: string): string => fs.readFileSync(file, 'utf8')
  const credentials = {
    username: ADMIN,
    password: read(files.password),
    mechanism: login.mechanism as Credentials['mechanism'],
    ca: read(files.authority),
    caFile: files.authority,
    adminToken: read(files.token).trim()
  }
  const listener = config.listeners.findIndex(
    ({ port }, index) => port === login.port && config.protocols[index] === 'SASL_SSL'
  )
  return { settings, credentials, listener }
}
