// Serves the HTTP gateway on its own port, and connects it to this broker.
import { randomBytes } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { hostname } from 'node:os'
import { Gateway, type GatewayHost } from '@streambus/gateway'
import type { Peers } from '../../cluster/peers.ts'
import { isLoopback } from '../../config/listeners.ts'
import type { HttpAddress } from '../../config/load.ts'
import { SIGNING_KEYS_SETTING } from '../../config/settings/gateway.ts'
import { type AdminTls, type BoundHttpAddress, HttpPort, type HttpPortOptions, PORT_LIMITS } from '../port.ts'
import { Callers, type CallOptions } from './callers.ts'
import { type LoginOptions, Logins } from './logins.ts'
import { ClusterPartitions, type PartitionOptions } from './partitions.ts'
import { gatewayReporter, type ReporterOptions } from './reporter.ts'

export { LISTENER } from './callers.ts'

export type GatewayServerOptions = CallOptions &
  LoginOptions &
  PartitionOptions &
  ReporterOptions &
  Pick<HttpPortOptions, 'prng' | 'kafkaAddress' | 'clientBudget'> & {
    readonly address: HttpAddress
    readonly tls: AdminTls | null
    readonly version: string
    readonly isRunning: () => boolean
    readonly broker: { readonly peers: Pick<Peers, 'clock' | 'isUpToDate' | 'mayBeFenced'> }
  }

export class GatewayServer {
  readonly #options: GatewayServerOptions
  readonly #port: HttpPort
  readonly #gateway: Gateway
  readonly #logins: Logins
  readonly #callers: Callers
  #isStopping = false
  #isMetadataStale = false

  constructor(options: GatewayServerOptions) {
    const { address, config, clientBudget } = options
    this.#options = options
    const limits = { ...PORT_LIMITS, connections: config.values['max.connections'], reservedConnections: 0 }
    const portOptions = {
      ...options,
      ...address,
      limits,
      handlesContinue: true,
      connectionsPerIpMax: config.values['max.connections.per.ip'],
      title: 'HTTP gateway',
      log: options.log.named('net')
    }
    this.#port = new HttpPort(portOptions, (request, response) => this.#handle(request, response))
    this.#logins = new Logins(options)
    this.#callers = new Callers(options)
    const { connections } = this.#port
    this.#gateway = new Gateway(this.#createHost(), {
      needsTls: address.isTls,
      clientBudget,
      get connectionsMax() {
        return connections.countMax
      }
    })
  }

  /** Rejects with the system's error when the address cannot be bound. */
  start(): Promise<BoundHttpAddress> {
    const { address, log } = this.#options
    const { host, isTls } = address
    const { isLoginRequired } = this.#logins.rules
    if (!isLoopback(host) && !(isLoginRequired && isTls)) {
      const risk = isLoginRequired
        ? 'WITHOUT TLS: passwords are sent in clear text, unless a proxy is in front; use https://'
        : 'WITHOUT AUTHENTICATION: any client that can connect can read and write records'
      log.warn(`http.listener is bound to ${host || 'all addresses'} ${risk}`, { event: 'open_listener', host })
    }
    return this.#port.start()
  }

  /** Ends the streams, and gives the writes in flight `graceMs` to finish. */
  async stop(graceMs: number): Promise<void> {
    this.#isStopping = true
    this.releaseReaders()
    const stopped = this.#port.stop(graceMs)
    this.#port.connections.closeIdle()
    await stopped
    this.releaseReaders()
    this.#callers.close()
  }

  /** Synchronously closes the port and all connections. */
  disconnect(): void {
    this.#port.disconnect()
  }

  /** Makes all readers reconnect. */
  releaseReaders(): void {
    this.#gateway.releaseReaders()
  }

  /** While the metadata cannot be applied, its ACLs and users may be outdated. */
  setMetadataStale(isStale: boolean): void {
    this.#isMetadataStale = isStale
    if (isStale) this.releaseReaders()
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { connections } = this.#port
    const { socket } = request
    let isBusy = false
    const onReceived = (): void => {
      isBusy = true
      connections.requestStarted(socket)
    }
    if (request.method === 'POST') request.once('end', onReceived)
    else onReceived()
    void this.#gateway.handle(request, response).then(() => {
      request.off('end', onReceived)
      if (isBusy) connections.requestEnded(socket)
      if (this.#isStopping) socket.end()
    })
  }

  #createHost(): GatewayHost {
    const options = this.#options
    const { config, settings, version, broker } = options
    const { peers } = broker
    const partitions = new ClusterPartitions(options)
    const reporter = gatewayReporter(options)
    const hosts = [hostname(), options.address.host, ...config.advertised.map(({ host }) => host)]
    return {
      clock: peers.clock,
      version,
      partitions,
      reporter,
      ownHosts: hosts.map(host => host.toLowerCase()),
      unavailableReason: () => {
        if (this.#isStopping || !options.isRunning()) return 'this broker is starting or shutting down'
        return this.#isMetadataStale ? 'this broker has stale metadata' : null
      },
      isIsolated: () => peers.mayBeFenced(),
      isUpToDate: () => peers.isUpToDate(),
      topic: name => partitions.topic(name),
      isLoginRequired: () => this.#logins.rules.isLoginRequired,
      logIn: request => this.#logins.logIn(request, this.#port.principalOf(request.socket), reporter),
      canStillLogIn: identity => this.#logins.canStillLogIn(identity),
      call: request => this.#callers.call(request),
      allowedOrigins: () => settings()['http.allowed.origins'],
      signingKeys: () => settings()[SIGNING_KEYS_SETTING],
      async createSigningKey() {
        const value = randomBytes(32).toString('base64url')
        const operations = [{ name: SIGNING_KEYS_SETTING, do: 'set-if-unset', value }] as const
        const change = { resource: 'broker', name: '', operations, validateOnly: false, isReplacement: false } as const
        const [result] = await broker.controller.alterAllConfigs([change])
        return result?.errorMessage ?? null
      }
    }
  }
}
