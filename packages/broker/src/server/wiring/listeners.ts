// Creates the listeners from the settings.
import type { BufferPool, Clock } from '@streambus/base'
import type { Connections } from '../../cluster/peers.ts'
import { isLoopback, parseAddress } from '../../config/listeners.ts'
import type { Config } from '../../config/load.ts'
import { connectionsThatFit, openFilesMax } from '../../net/descriptor-limit.ts'
import { givenDoor } from '../../net/handoff-acceptor.ts'
import { Listener } from '../../net/listener.ts'
import { MemoryBudget } from '../../net/memory-budget.ts'
import type { Execute } from '../../net/pipeline/exchange.ts'
import { ResponseMemoryLimit } from '../../net/response-memory-limit.ts'
import { Turns } from '../../net/turns.ts'
import type { AuditEvents } from '../../observability/audit/audit-events.ts'
import { bindConnectionLines } from '../../observability/logs/clients.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import type { Instruments } from './instruments.ts'
import type { ListenerSecurity } from './listener-security.ts'

export interface ListenersOptions {
  readonly config: Config
  readonly clock: Clock
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
  readonly instruments: Pick<Instruments, 'connections' | 'requestClock'>
  /** Buffers for incoming frames. */
  readonly pool: BufferPool
  readonly execute: Execute
  readonly security: Pick<ListenerSecurity, 'acceptorOf' | 'authenticateOf'>
  /** The inter-broker address, or empty. The last listener serves the followers that connect there. */
  readonly clusterAddress: string
}

/** The name of the inter-broker listener, which is always the last one. */
const CLUSTER = 'CLUSTER'

export interface BrokerListener {
  readonly name: string
  readonly listener: Listener
  readonly connectionsMax: number
  readonly isEncrypted: boolean
  readonly isInterBroker: boolean
  /** The listener advertises a fixed host, not the address that each client connected to. */
  readonly hasAdvertisedHost: boolean
}

export function connectionsOf(listeners: readonly BrokerListener[]): Connections {
  return {
    take: (socket, brokerId) => listeners.at(-1)?.listener.take(socket, brokerId),
    restrictTo(brokerIds) {
      for (const { listener } of listeners) listener.restrictTo(brokerIds)
    },
    dismiss() {
      for (const { name, listener } of listeners) if (name !== CLUSTER) listener.dismiss()
    }
  }
}

/** The listeners are not started yet. */
export function createListeners(options: ListenersOptions): readonly BrokerListener[] {
  const { config, clock, log, repeated, audit, instruments, pool, execute, security } = options
  const clusterAddress = parseAddress(options.clusterAddress)
  const { values } = config
  const budget = new MemoryBudget(values['queued.max.request.bytes'])
  const answerBudget = new ResponseMemoryLimit(values['output.bytes.max'])
  const turns = new Turns(clock)
  let connectionCount = 0
  const connectionsMax = connectionsThatFit(values['max.connections'], openFilesMax())
  const own = config.listeners.map(listener => ({ ...listener, door: security.acceptorOf(listener.name) }))
  const given = clusterAddress === null ? [] : [{ ...clusterAddress, name: CLUSTER, port: null, door: givenDoor }]
  return [...own, ...given].map(({ name, host, port, door }, index) => {
    const authenticate = port === null ? null : security.authenticateOf(name)
    if (authenticate === null && port !== null) warnOfOpenListener(name, host, log)
    const lines = bindConnectionLines(name, log.named('net'), repeated)
    const listener = new Listener({
      name,
      host,
      port,
      advertised: port === null ? clusterAddress : (config.advertised[index] ?? null),
      nextConnectionId: () => ++connectionCount,
      limits: {
        connectionsMax,
        connectionsPerIpMax: values['max.connections.per.ip'],
        frameBytesMax: values['socket.request.max.bytes'],
        inFlightMax: values['queued.max.requests'],
        idleMs: values['connections.max.idle.ms'],
        frameStallMs: values['request.stall.ms'],
        entryMs: values['authentication.timeout.ms']
      },
      execute,
      probe: instruments.connections(name, port === null),
      clock,
      requestClock: instruments.requestClock,
      pool,
      budget,
      answerBudget,
      turns,
      door,
      authenticate,
      log: audit?.doors(lines) ?? lines
    })
    const isEncrypted = port === null ? values['cluster.ssl.ca.location'] !== '' : door !== null
    const hasAdvertisedHost = port !== null && config.advertised[index]?.host !== ''
    return { name, listener, connectionsMax, isEncrypted, isInterBroker: port === null, hasAdvertisedHost }
  })
}

function warnOfOpenListener(name: string, host: string, log: Log): void {
  if (isLoopback(host)) return
  const message = `listener ${name} is bound to ${host || 'all addresses'} WITHOUT AUTHENTICATION: any client that can connect can read, write and delete everything`
  log.warn(message, { event: 'open_listener', host })
}
