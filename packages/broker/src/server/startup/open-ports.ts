// Lists the broker's open ports with their encryption and authentication, and warns of unreachable ones.
import type { Clock } from '@streambus/base'
import type { OpenPort } from '../../cluster-view/broker-view.ts'
import { dynamicLayers } from '../../config/dynamic.ts'
import { gatewayLoginRules, resolveListener } from '../../config/listener-settings.ts'
import { type Address, addressText, isLoopback, parseAddress } from '../../config/listeners.ts'
import type { Config } from '../../config/load.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { connectionProblem } from '../../net/address-checks.ts'
import type { Log } from '../../observability/logs/log.ts'
import { formatListenAddress } from './identity.ts'

export interface BoundPorts {
  readonly kafka: readonly Address[]
  readonly admin: Address | null
  readonly schemaRegistry: Address | null
  readonly http?: Address | null
}

export interface PortSources {
  readonly controller: { readonly image: MetadataImage }
  /** The address is empty while the inter-broker port is not open. */
  readonly peers: { readonly address: string }
}

/** Logs the ports, and returns a function that lists them with the current dynamic settings. */
export function announcePorts(
  { config, log }: { readonly config: Config; readonly log: Log },
  boundPorts: BoundPorts,
  sources: PortSources
): () => readonly OpenPort[] {
  const listPorts = (): readonly OpenPort[] => openPorts(config, boundPorts, sources)
  for (const { name, ...port } of listPorts()) {
    const { encryption, authentication } = port
    const message = `${name} listens on ${formatListenAddress(port)}; encryption: ${encryption}; authentication: ${authentication}`
    log.info(message, { event: 'port_open', listener: name, ...port })
  }
  return listPorts
}

function openPorts(config: Config, boundPorts: BoundPorts, { controller, peers }: PortSources): readonly OpenPort[] {
  const { values } = config
  const layers = dynamicLayers(config, controller.image)
  const describePort = (name: string, { host, port }: Address, isTls: boolean, login: string | null): OpenPort => {
    const clientAuth = isTls ? resolveListener(config, layers, name)['ssl.client.auth'] : 'none'
    const authMethods = [
      ...(clientAuth === 'required' ? ['client certificate'] : []),
      ...(login === null ? [] : [login])
    ]
    return { name, host, port, encryption: isTls ? 'TLS' : 'none', authentication: authMethods.join(' and ') || 'none' }
  }
  const ports = config.listeners.map(({ name }, index) => {
    const protocol = config.protocols[index] ?? 'PLAINTEXT'
    const mechanisms = resolveListener(config, layers, name)['sasl.enabled.mechanisms']
    const login = protocol.startsWith('SASL_') ? `SASL (${mechanisms.join(', ')})` : null
    return describePort(name, boundPorts.kafka[index] as Address, protocol.endsWith('SSL'), login)
  })
  const clusterPort = parseAddress(peers.address)?.port
  const { listener, advertised } = config.cluster
  if (listener !== null && clusterPort !== undefined) {
    const hasCa = values['cluster.ssl.ca.location'] !== ''
    const security = { encryption: hasCa ? 'TLS' : 'none', authentication: hasCa ? 'cluster certificate' : 'none' }
    ports.push({
      name: 'CLUSTER',
      host: listener.host,
      port: advertised === null ? clusterPort : listener.port || clusterPort,
      ...security
    })
  }
  const login = 'password or token'
  if (boundPorts.admin !== null) {
    const isTls = config.adminListener?.isTls === true
    ports.push(describePort('ADMIN', boundPorts.admin, isTls, values['admin.users'].length > 0 ? login : null))
  }
  if (boundPorts.schemaRegistry !== null) {
    const isTls = config.schemaRegistryListener?.isTls === true
    const authMethods = values['schema.registry.login.required'] ? login : null
    ports.push(describePort('SCHEMA_REGISTRY', boundPorts.schemaRegistry, isTls, authMethods))
  }
  if (boundPorts.http) {
    const { isLoginRequired } = gatewayLoginRules(config, layers)
    ports.push(
      describePort('HTTP', boundPorts.http, config.httpListener?.isTls === true, isLoginRequired ? login : null)
    )
  }
  return ports
}

export interface AdvertisedListener {
  readonly name: string
  readonly listener: { readonly advertised: Address }
  /** The listener advertises a fixed host, not the address that each client connected to. */
  readonly hasAdvertisedHost: boolean
}

export interface ReachabilityOptions {
  readonly clock: Clock
  readonly log: Log
  /** Nothing is logged once the broker is shutting down. */
  readonly isRunning: () => boolean
  /** In a container, `localhost` is not the machine that publishes the port. */
  readonly isContainer: boolean
  /** Receives the problem as a sentence. */
  readonly onProblem?: (problem: string) => void
}

/** Warns about unreachable advertised addresses, with which clients would bootstrap and then fail. */
export async function warnOfUnreachable(
  listeners: readonly AdvertisedListener[],
  { clock, log, isRunning, isContainer, onProblem }: ReachabilityOptions
): Promise<void> {
  for (const { name, listener, hasAdvertisedHost } of listeners) {
    if (!hasAdvertisedHost || (isContainer && isLoopback(listener.advertised.host))) continue
    const problem = await connectionProblem(listener.advertised, clock)
    if (problem === null || !isRunning()) continue
    const address = addressText(listener.advertised)
    const message = `advertised address ${address} of listener ${name} cannot be reached from this machine (${problem}): clients will connect and then fail; set advertised.listeners to an address they can reach`
    log.warn(message, { event: 'advertised_unreachable', listener: name, address, reason: problem })
    onProblem?.(
      `At startup, it could not connect to ${address}, the advertised address of listener ${name}: ${problem}.`
    )
  }
}

export function warnOfOpenListener(name: string, host: string, log: Log): void {
  if (isLoopback(host)) return
  const message = `listener ${name} is bound to ${host || 'all addresses'} WITHOUT AUTHENTICATION: any client that can connect can read, write and delete everything`
  log.warn(message, { event: 'open_listener', host })
}
