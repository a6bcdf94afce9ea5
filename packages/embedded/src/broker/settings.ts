// The settings of an embedded broker: those of `start --secure`, but with loopback listeners that need no TLS.
import fs from 'node:fs'
import path from 'node:path'
import { freePortExcept, isPortFree } from '@streambus/base/free-port'
import { checkPort } from '@streambus/base/listen'
import { nodeClock } from '@streambus/base/node'
import { type Config, ConfigErrors, NO_DYNAMIC_SETTINGS, resolveListener, startConfig } from '@streambus/broker/config'
import {
  ADMIN,
  filesIn,
  hostsOf,
  ignoreInGit,
  makeFiles,
  SECURE_DIRECTORY,
  secureSettings
} from '@streambus/broker/secure'
import { type BrokerRecord, LOOPBACK, type Ports, readRecord, type StartRequest } from '../protocol.ts'
import type { EmbeddedCredentials } from '../types.ts'

const PROTOCOL = 'SASL_PLAINTEXT'
const MECHANISM = 'SCRAM-SHA-512'
const LOGIN_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule'
const SERVE_INSTEAD = 'remote clients and clusters need a server, as docs/EMBEDDED.md describes'

/** The settings that `startBroker` controls, each with its alternative. */
const RESERVED = {
  'log.dirs': 'use the option dataDir',
  listeners: `use the option port; ${SERVE_INSTEAD}`,
  'advertised.listeners': SERVE_INSTEAD,
  'listener.security.protocol.map': SERVE_INSTEAD,
  'cluster.listener': SERVE_INSTEAD,
  'cluster.join': SERVE_INSTEAD
} as const

/** The application's settings override these. */
const DEFAULTS = { 'log.level': 'warn', 'admin.metrics.open': 'false' } as const

export interface BrokerSetup {
  readonly flags: Readonly<Record<string, string>>
  readonly credentials: EmbeddedCredentials
}

/** An address to listen on, with the option of `startBroker` that changes it. */
interface Listener {
  readonly option: string
  readonly host: string
  readonly port: number
}

/** Validates the application's settings, including those in the environment. Writes nothing. */
export async function applicationConfig({ dataDir, settings }: StartRequest): Promise<Config> {
  const config = await load(settings.config)
  const problems = Object.entries(RESERVED)
    .filter(([name]) => config.sources.has(name as keyof typeof RESERVED))
    .map(([name, remedy]) => `${name} cannot be set for an embedded broker: ${remedy}`)
  const { seedSetting } = config.cluster
  if (seedSetting !== undefined) problems.push(`${seedSetting} cannot be set for an embedded broker: ${SERVE_INSTEAD}`)
  if (config.sources.has('admin.listener') && (settings.adminPort !== null || !config.adminListener?.port))
    problems.push('admin.listener needs a fixed port, and excludes the option adminPort')
  if (!resolveListener(config, NO_DYNAMIC_SETTINGS, PROTOCOL)['sasl.enabled.mechanisms'].includes(MECHANISM))
    problems.push(`sasl.enabled.mechanisms must include ${MECHANISM}, which the application's clients use`)
  // log.dirs is a comma-separated list.
  if (dataDir.includes(',')) problems.push(`dataDir must not contain a comma: ${dataDir}`)
  if (problems.length > 0) throw new ConfigErrors(problems)
  return config
}

/** Chooses the ports, and generates the credentials at the first start. The directory must be locked. */
export async function setUp(request: StartRequest, own: Config): Promise<BrokerSetup> {
  const { dataDir, settings, restartPorts } = request
  const ports = restartPorts ?? (await choosePorts(request, own))
  await requireFree({ option: 'port', host: LOOPBACK, port: ports.kafka })
  if (!own.sources.has('admin.listener')) await requireFree({ option: 'adminPort', host: LOOPBACK, port: ports.admin })
  const defaults = Object.entries({ ...DEFAULTS, 'admin.listener': `http://${LOOPBACK}:${ports.admin}` })
  const flags = {
    ...Object.fromEntries(defaults.filter(([name]) => !own.sources.has(name as keyof typeof DEFAULTS))),
    ...settings.config,
    ...(restartPorts !== null && { 'log.dirs.require.data': 'true' }),
    'log.dirs': dataDir,
    listeners: `${PROTOCOL}://${LOOPBACK}:${ports.kafka}`,
    'cluster.listener': 'none'
  }
  const config = await load(flags)
  if (config.values['log.dirs'][0] !== dataDir)
    throw new Error(`dataDir is not a valid value of log.dirs: "${dataDir}"`)
  const files = filesIn(path.join(dataDir, SECURE_DIRECTORY))
  await makeFiles({ directory: files.directory, hosts: hostsOf(config), nowMs: nodeClock.wallMs(), isRenewal: false })
  // A backup copies this subdirectory.
  ignoreInGit(files.directory)
  const password = fs.readFileSync(files.password, 'utf8').replace(/\r?\n$/, '')
  return {
    flags: { ...flags, ...secureSettings(config, files) },
    credentials: { mechanism: MECHANISM, username: ADMIN, password, passwordFile: files.password }
  }
}

/** For `streambus --command-config`, and for Kafka's tools. */
export function clientProperties(dataDir: string, port: number, { username, password }: EmbeddedCredentials): string {
  // The CLI needs the CA if the admin port has HTTPS. In a properties file, a backslash would be an escape.
  const ca = filesIn(path.join(dataDir, SECURE_DIRECTORY)).authority.replaceAll(path.sep, '/')
  return `bootstrap.servers=${LOOPBACK}:${port}
security.protocol=${PROTOCOL}
sasl.mechanism=${MECHANISM}
sasl.jaas.config=${LOGIN_MODULE} required username="${username}" password="${password}";
ssl.ca.location=${ca}
`
}

/** Reuses the last ports while they are free, so that a bookmark of the console keeps working. */
async function choosePorts({ dataDir, settings }: StartRequest, own: Config): Promise<Ports> {
  const last = readRecord(dataDir)?.ports
  const taken = [settings.port, settings.adminPort, ...configuredListeners(own).map(({ port }) => port)]
  const choose = async (lastPort: number | undefined): Promise<number> =>
    lastPort !== undefined && !taken.includes(lastPort) && (await isPortFree(lastPort))
      ? lastPort
      : freePortExcept(taken)
  const kafka = settings.port ?? (await choose(last?.kafka))
  taken.push(kafka)
  return { kafka, admin: settings.adminPort ?? (await choose(last?.admin)) }
}

function configuredListeners({ sources, adminListener, httpListener, schemaRegistryListener }: Config): Listener[] {
  const listeners = [
    ['admin.listener', adminListener],
    ['http.listener', httpListener],
    ['schema.registry.listener', schemaRegistryListener]
  ] as const
  return listeners.flatMap(([name, address]) =>
    address !== null && sources.has(name)
      ? [{ option: `config['${name}']`, host: address.host, port: address.port }]
      : []
  )
}

/** Checks the ports that the running broker does not have, so that it need not hand over to a broker that will fail. */
export async function requireNewPortsFree(
  { settings }: Pick<StartRequest, 'settings'>,
  own: Config,
  { ports, boundPorts }: Pick<BrokerRecord, 'ports' | 'boundPorts'>
): Promise<void> {
  const listeners: Listener[] = (['port', 'adminPort'] as const).flatMap(option => {
    const port = settings[option]
    return port === null ? [] : [{ option, host: LOOPBACK, port }]
  })
  // Without `boundPorts`, the program that has such a port may be the running broker.
  if (boundPorts !== undefined) listeners.push(...configuredListeners(own))
  const runningPorts = boundPorts ?? [ports.kafka, ports.admin]
  for (const listener of listeners) if (!runningPorts.includes(listener.port)) await requireFree(listener)
}

/** The broker's own message would suggest a command-line flag. */
async function requireFree({ option, host, port }: Listener): Promise<void> {
  await checkPort({ host, port }).catch(({ code, message }: NodeJS.ErrnoException) => {
    const isTaken = code === 'EADDRINUSE' || code === 'EACCES'
    const problem = isTaken ? `port ${port} is in use, or needs root privileges: free it, or` : `${message}:`
    throw new Error(`${problem} change the option ${option}`)
  })
}

function load(flags: Readonly<Record<string, string>>): Promise<Config> {
  return startConfig({
    flags,
    flagsFrom: 'option config',
    environment: process.env,
    readFile: file => fs.readFileSync(file),
    willHaveClusterCa: true
  })
}
