// Finds a broker's admin port from --admin, STREAMBUS_ADMIN or the broker's settings.
import { lookup } from 'node:dns/promises'
import { networkInterfaces } from 'node:os'
import { ConfigResourceType } from '@streambus/admin'
import { type AdminAddress, isLoopback, UnreachableError } from '@streambus/admin/monitoring'
import type { Clock } from '@streambus/base'
import { describeConfigsApi, Errors, metadataApi } from '@streambus/protocol'
import {
  type Address,
  Connection,
  DEFAULT_PORT,
  formatAddress,
  parseBootstrap,
  WireError
} from '@streambus/wire-client'
import { bootstrapAddresses } from './cluster.ts'
import type { GlobalOptions } from './io.ts'
import { UsageError } from './usage-error.ts'

export interface AdminOption {
  /** The value of --admin or STREAMBUS_ADMIN; undefined if neither is set. */
  readonly admin?: string
}

export interface AdminPortLookup {
  readonly options: AdminOption & Pick<GlobalOptions, 'bootstrap' | 'timeout' | 'security'>
  readonly io: { readonly clock: Clock }
}

/** The admin port's address, or the reason why it is unavailable, as the rest of the sentence 'the admin port …'. */
export type AdminPort =
  | { readonly address: AdminAddress; readonly missing: null; readonly remedy?: never }
  | {
      readonly address: null
      readonly missing: string
      readonly isOnPurpose: boolean
      /** How to reach the port, if the broker has one that this command cannot use. */
      readonly remedy?: string
    }

const CLIENT_ID = 'streambus-cli'
/** Timeout for reading the broker's `admin.listener`. */
const LOOKUP_TIMEOUT_MS = 5_000
const LISTENER_SETTING = 'admin.listener'
const DENIED = Symbol('denied')

/** Finds the admin port. Throws UsageError for an address that cannot be parsed. */
export async function findAdminPort(call: AdminPortLookup): Promise<AdminPort> {
  const port = await locate(call)
  const { security = null } = call.options
  return port.address === null ? port : { ...port, address: { ...port.address, security } }
}

async function locate({ options, io }: AdminPortLookup): Promise<AdminPort> {
  const { admin, bootstrap, timeout } = options
  if (admin !== undefined && /^\s*none\s*$/i.test(admin)) {
    return { address: null, missing: 'is skipped (--admin none)', isOnPurpose: true }
  }
  if (admin !== undefined) return availablePort(adminAddress(admin, "HOST:PORT or 'none'"))
  const addresses = bootstrapAddresses(bootstrap)
  const limitMs = Math.min(timeout, LOOKUP_TIMEOUT_MS)
  const failures: unknown[] = []
  for (const address of addresses) {
    const limits = { connectTimeoutMs: limitMs, requestTimeoutMs: limitMs, security: options.security ?? null }
    const connection = await Connection.open({ address, clientId: CLIENT_ID, clock: io.clock, ...limits }).catch(
      error => void failures.push(error)
    )
    // A command that needs the Kafka port reports this failure itself.
    if (connection === undefined) continue
    try {
      return await reachableAdminPort(address, await listenerOf(connection, address).catch(() => null))
    } finally {
      connection.destroy()
    }
  }
  return guessedPort(addresses[0] as Address, failures[0])
}

/**
 * The default admin port may still respond while the broker starts, hangs or rejects the login. But if nothing listens
 * on a Kafka port other than the default, the default admin port may belong to another broker on that host.
 */
function guessedPort(broker: Address, failure: unknown): AdminPort {
  if (broker.port !== DEFAULT_PORT && failure instanceof WireError && failure.failure === 'refused')
    return unavailablePort(`is unknown, because no broker listens on ${formatAddress(broker)}`)
  return availablePort({ host: broker.host, port: ADMIN_PORT })
}

/** Like `findAdminPort`, for commands that require the port. Throws UnreachableError. */
export async function requireAdminPort(call: AdminPortLookup): Promise<AdminAddress> {
  const port = await findAdminPort(call)
  if (port.address !== null) return port.address
  if (port.isOnPurpose) throw new UsageError('--admin none: this command requires the admin port; omit the option')
  throw new UnreachableError(`the admin port ${port.missing}; this command requires one: set it with --admin HOST:PORT`)
}

function availablePort(address: AdminAddress): AdminPort {
  return { address, missing: null }
}

function unavailablePort(reason: string, remedy?: string): AdminPort {
  return { address: null, missing: reason, isOnPurpose: false, ...(remedy !== undefined && { remedy }) }
}

/** The connected broker's `admin.listener`; null if it has no such setting, DENIED if the ACLs hide it. */
async function listenerOf(connection: Connection, { host, port }: Address): Promise<string | typeof DENIED | null> {
  const { brokers } = await connection.send(metadataApi, { topics: [], allowAutoTopicCreation: false })
  // A broker rejects a request for another broker's settings, and does not tell its own id. Rejections count as client
  // errors, so first request only the broker that advertises this address.
  const onPort = brokers.filter(each => each.port === port)
  const likely = onPort.length === 1 ? onPort : onPort.filter(each => each.host === host)
  const others = brokers.filter(each => !likely.includes(each))
  return (await listenerAmong(connection, likely)) ?? listenerAmong(connection, others)
}

async function listenerAmong(
  connection: Connection,
  brokers: readonly { readonly nodeId: number }[]
): Promise<string | typeof DENIED | null> {
  if (brokers.length === 0) return null
  const resources = brokers.map(({ nodeId }) => {
    return {
      resourceType: ConfigResourceType.broker,
      resourceName: String(nodeId),
      configurationKeys: [LISTENER_SETTING]
    }
  })
  const { results } = await connection.send(describeConfigsApi, { resources })
  if (results.some(({ errorCode }) => errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED.code)) return DENIED
  return results.flatMap(({ configs }) => configs).find(({ name }) => name === LISTENER_SETTING)?.value ?? null
}

/** Combines the configured port with the host that reached the broker, because its bind address may not be routable. */
async function reachableAdminPort(brokerAddress: Address, listener: string | typeof DENIED | null): Promise<AdminPort> {
  if (listener === DENIED) {
    return unavailablePort(
      `is unknown without --admin: reading ${LISTENER_SETTING} requires the DescribeConfigs ACL on the cluster`,
      "use an administrator's login, such as the broker's .secure/admin.properties"
    )
  }
  if (listener === null) return unavailablePort('is unknown: the broker reports none (Apache Kafka has no admin port)')
  if (listener === '' || listener === 'none') return unavailablePort(`is disabled (${LISTENER_SETTING}=none)`)
  const [, protocol = '', host = '', port = ''] = /^(https?:\/\/)?\[?(.*?)\]?:(\d+)\/?$/i.exec(listener) ?? []
  const isTls = /^https/i.test(protocol)
  if (Number(port) === 0)
    return unavailablePort("is an ephemeral port; see the broker's startup log", 'set it with --admin HOST:PORT')
  const listenerAddress = { host, port: Number(port), isTls }
  if (!isLoopback(host) || isLoopback(brokerAddress.host))
    return availablePort({ ...listenerAddress, host: brokerAddress.host })
  if (await isThisMachine(brokerAddress.host)) return availablePort(listenerAddress)
  return unavailablePort(
    `listens on loopback only (${LISTENER_SETTING}=${listener})`,
    "run this command on the broker's machine"
  )
}

async function isThisMachine(host: string): Promise<boolean> {
  const localAddresses = new Set(
    Object.values(networkInterfaces()).flatMap(interfaceAddresses =>
      (interfaceAddresses ?? []).map(({ address }) => address)
    )
  )
  const addresses = await lookup(host, { all: true }).catch(() => [])
  return addresses.some(({ address }) => localAddresses.has(address))
}

const ADMIN_PORT = 8080

/** The path of a URL copied from a browser, such as http://127.0.0.1:8080/metrics. */
const URL_PATH = /(?<=^https?:\/\/[^/?#]+)\/.*$/i

/** Parses the value of --admin. Throws UsageError. */
export function adminAddress(text: string, expectedFormat = 'HOST:PORT'): AdminAddress {
  const addressText = text.trim().replace(URL_PATH, '')
  try {
    const [address] = parseBootstrap(addressText.replace(/^https:\/\//i, ''), ADMIN_PORT)
    if (address !== undefined) return /^https:/i.test(addressText) ? { ...address, isTls: true } : address
  } catch (error) {
    throw new UsageError(`--admin: ${(error as Error).message}; expected ${expectedFormat}`)
  }
  throw new UsageError(`--admin is '${text}'; expected ${expectedFormat}, such as 127.0.0.1:${ADMIN_PORT}`)
}
