// Derives the settings of a local cluster's brokers from those of a single broker.
import path from 'node:path'
import type { Config } from '@streambus/broker/config'
import { UsageError } from '../usage-error.ts'

export interface BrokerPlan {
  readonly nodeId: number
  /** Overrides of the shared settings. */
  readonly settings: Readonly<Record<string, string>>
}

/** Port increment per broker: 9092, 9192, 9292. */
export const PORT_STEP = 100

/** Each broker gets its own ports and log directory. Throws UsageError if the settings cannot be shared. */
export function planBrokers(count: number, config: Config): readonly BrokerPlan[] {
  const { listeners, advertised, protocols, adminListener, httpListener, values, sources } = config
  const [listener] = listeners
  if (listener === undefined || listeners.length > 1) {
    throw new UsageError("--brokers requires exactly one listener, from which the other brokers' ports are derived")
  }
  const { name, host, port } = listener
  const highestPort = Math.max(port + 1, adminListener?.port ?? 0, httpListener?.port ?? 0) + (count - 1) * PORT_STEP
  if (port === 0 || highestPort > 65_535)
    throw new UsageError(`--brokers ${count} requires a fixed listener port low enough for all brokers, not ${port}`)
  const isSecured = protocols.some(protocol => protocol !== 'PLAINTEXT') || values['authorizer.class.name'] !== ''
  // The inter-broker listener is unauthenticated, so it binds to loopback when client listeners are secured.
  const peerHost = isSecured ? '127.0.0.1' : host
  const peerPorts = Array.from({ length: count }, (_, i) => port + 1 + i * PORT_STEP)
  const seeds = peerPorts.map(peer => addressOf(peerHost || '127.0.0.1', peer)).join(',')
  return peerPorts.map((peer, i) => {
    const [firstAdvertised] = advertised
    const isAdvertised = sources.has('advertised.listeners') && firstAdvertised !== undefined
    return {
      nodeId: i + 1,
      settings: {
        'node.id': String(i + 1),
        listeners: `${name}://${addressOf(host, port + i * PORT_STEP)}`,
        ...(isAdvertised && {
          'advertised.listeners': `${name}://${addressOf(firstAdvertised.host, firstAdvertised.port + i * PORT_STEP)}`
        }),
        'cluster.listener': addressOf(peerHost, peer),
        'cluster.join': count === 1 ? '' : seeds,
        'admin.listener': httpAddressOf(adminListener, i),
        ...(httpListener !== null && { 'http.listener': httpAddressOf(httpListener, i) }),
        // Only the first broker opens the registry listener. Every admin port also serves the registry.
        ...(i > 0 && { 'schema.registry.listener': 'none' }),
        // Each broker needs its own audit log, because a hash chain can have only one writer.
        ...(values['audit.log.path'] !== '' &&
          count > 1 && { 'audit.log.path': withNodeId(values['audit.log.path'], i + 1) }),
        'log.dirs': logDirsOf(values['log.dirs'], i + 1).join(',')
      }
    }
  })
}

export function logDirsOf(sharedDirs: readonly string[], nodeId: number): string[] {
  return sharedDirs.map(directory => path.join(directory, String(nodeId)))
}

/** `audit.log` becomes `audit-2.log`. */
function withNodeId(file: string, nodeId: number): string {
  const { dir, name, ext } = path.parse(file)
  return path.join(dir, `${name}-${nodeId}${ext}`)
}

function httpAddressOf(listener: Config['adminListener'], index: number): string {
  if (listener === null) return 'none'
  const address = addressOf(listener.host, listener.port === 0 ? 0 : listener.port + index * PORT_STEP)
  return `${listener.isTls ? 'https://' : ''}${address}`
}

function addressOf(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
