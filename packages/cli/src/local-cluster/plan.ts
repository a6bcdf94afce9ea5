// Decides the settings of several brokers on one machine, from those of a single one.
import path from 'node:path'
import type { Config } from '@streambus/broker/config'
import { UsageError } from '../usage-error.ts'

export interface BrokerPlan {
  readonly nodeId: number
  /** Beside what was given for all; these win. */
  readonly settings: Readonly<Record<string, string>>
}

/** From a port of one broker to that of the next: 9092, 9192, 9292. */
export const PORT_STEP = 100

/**
 * Each has ports and a folder of its own, and all know each other. Throws UsageError when one set of settings cannot be
 * made to fit them all.
 */
export function planBrokers(count: number, config: Config): readonly BrokerPlan[] {
  const { listeners, advertised, protocols, adminListener, values, sources } = config
  const [listener] = listeners
  if (listener === undefined || listeners.length > 1) {
    throw new UsageError('--brokers takes one listener, whose port the other brokers count up from')
  }
  const { name, host, port } = listener
  const highest = Math.max(port + 1, adminListener?.port ?? 0) + (count - 1) * PORT_STEP
  if (port === 0 || highest > 65_535) throw new UsageError(`--brokers ${count} needs ports that count up from ${port}`)
  const asksWho = protocols.some(protocol => protocol !== 'PLAINTEXT') || values['authorizer.class.name'] !== ''
  // Nobody is asked there: where clients are, the port is for this machine.
  const peerHost = asksWho ? '127.0.0.1' : host
  const peersOf = Array.from({ length: count }, (_, i) => port + 1 + i * PORT_STEP)
  const seeds = peersOf.map(peer => addressOf(peerHost || '127.0.0.1', peer)).join(',')
  return peersOf.map((peer, i) => {
    const [told] = advertised
    const isTold = sources.has('advertised.listeners') && told !== undefined
    return {
      nodeId: i + 1,
      settings: {
        'node.id': String(i + 1),
        listeners: `${name}://${addressOf(host, port + i * PORT_STEP)}`,
        ...(isTold && { 'advertised.listeners': `${name}://${addressOf(told.host, told.port + i * PORT_STEP)}` }),
        'cluster.listener': addressOf(peerHost, peer),
        'cluster.join': count === 1 ? '' : seeds,
        'admin.listener': adminOf(adminListener, i),
        // The admin ports serve it, too.
        ...(i > 0 && { 'schema.registry.listener': 'none' }),
        // The hash chain of an audit log has one writer.
        ...(values['audit.log.path'] !== '' &&
          count > 1 && { 'audit.log.path': numbered(values['audit.log.path'], i + 1) }),
        'log.dirs': values['log.dirs'].map(directory => path.join(directory, String(i + 1))).join(',')
      }
    }
  })
}

/** `audit.log` becomes `audit-2.log`. */
function numbered(file: string, nodeId: number): string {
  const { dir, name, ext } = path.parse(file)
  return path.join(dir, `${name}-${nodeId}${ext}`)
}

function adminOf(listener: Config['adminListener'], index: number): string {
  if (listener === null) return 'none'
  const address = addressOf(listener.host, listener.port === 0 ? 0 : listener.port + index * PORT_STEP)
  return `${listener.isTls ? 'https://' : ''}${address}`
}

function addressOf(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
