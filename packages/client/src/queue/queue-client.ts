// A queue's connections to the cluster, its clock, and its retry policy.
import type { Clock, Prng } from '@streambus/base'
import { inNextTurn, nodeClock, nodePrng } from '@streambus/base/node'
import {
  type Address,
  BrokerError,
  type ClientLogin,
  type ClientTls,
  ClusterClient,
  Connection,
  DEFAULT_RETRY,
  formatAddress,
  isRetriable,
  parseBootstrap,
  retry,
  WireError
} from '@streambus/wire-client'
import { type ConfigResource, type Configs, describeConfigs, setConfigs } from '../admin/configs.ts'
import { checkNames, invalidOption } from '../check-options.ts'
import type { ClientOptions } from '../connect.ts'
import { isFatal } from '../share/share-member.ts'
import { QueueError } from './errors.ts'
import { isDenied, messageOf } from './explain.ts'
import { booleanOf, textOf } from './options.ts'
import type { ConnectionOptions, SaslOptions } from './types.ts'

interface Runtime extends Pick<ClientOptions, 'dial'> {
  readonly clock: Required<Omit<Clock, 'skips' | 'afterAbout'>>
  readonly prng: Prng
}

/** The key of an internal queue option, with which a simulation injects its clock, randomness and sockets. */
export const RUNTIME: unique symbol = Symbol('runtime')
const NODE_RUNTIME: Runtime = { clock: { ...nodeClock, nextTurn: inNextTurn }, prng: nodePrng }
/** About half of the retry timeout, so that a request to a hung broker can be retried on another broker. */
export const REQUEST_TIMEOUT_MS = DEFAULT_RETRY.totalMs / 2 - 1000
/** A wrong address or wrong security settings should fail soon. */
const FIRST_CONNECT_RETRY = { ...DEFAULT_RETRY, totalMs: 3000 }
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER']

export class QueueClient {
  readonly cluster: ClusterClient
  readonly clock: Runtime['clock']
  readonly prng: Prng
  readonly #dial: Runtime['dial']
  readonly #clientId: string
  readonly #tls: ClientTls | null
  readonly #sasl: SaslOptions | null
  readonly #waitsForBroker: boolean
  #isClosed = false

  /** Connects on first use. Throws TypeError. */
  constructor(options: ConnectionOptions & { readonly [RUNTIME]?: Runtime }) {
    const { bootstrap = '127.0.0.1:9092', clientId = 'streambus-queue', tls, sasl, waitForBroker = false } = options
    const { clock, prng, dial } = options[RUNTIME] ?? NODE_RUNTIME
    this.clock = clock
    this.prng = prng
    this.#dial = dial
    this.#clientId = textOf('clientId', clientId)
    this.#tls = tlsOf(tls)
    this.#sasl = sasl === undefined ? null : checkedSasl(sasl)
    this.#waitsForBroker = booleanOf('waitForBroker', waitForBroker)
    const addresses = parseBootstrap(String(bootstrap))
    this.cluster = new ClusterClient({ bootstrap: addresses, clock, open: address => this.#open(address) })
  }

  /** Sends the first request. */
  async connect(): Promise<void> {
    const request = (): Promise<unknown> => this.cluster.metadata([])
    await (this.#waitsForBroker ? this.retry(request) : this.cluster.retry(request, FIRST_CONNECT_RETRY))
  }

  /** Retries for 30 seconds, through failovers and broker restarts. */
  retry<T>(run: () => Promise<T>): Promise<T> {
    return retry(run, {
      clock: this.clock,
      policy: DEFAULT_RETRY,
      isWorthRetrying: isTransient,
      onRetry: error => {
        if (error instanceof WireError) this.cluster.avoid(error.address)
        this.cluster.forget()
      }
    })
  }

  /** The settings of a topic or group. Null if the principal lacks DescribeConfigs. */
  async describe(resource: ConfigResource): Promise<Configs | null> {
    try {
      return await this.retry(async () => describeConfigs(await this.cluster.any(), resource))
    } catch (error) {
      if (isDenied(error)) return null
      throw error
    }
  }

  /** Rejects with UNSUPPORTED if a setting needs a higher metadata.version. */
  async configure(
    resource: ConfigResource,
    values: ReadonlyMap<string, string>,
    options?: Parameters<typeof setConfigs>[3]
  ): Promise<void> {
    try {
      await this.retry(async () => setConfigs(await this.cluster.any(), resource, values, options))
    } catch (cause) {
      const needsUpgrade = cause instanceof BrokerError && cause.message.includes('requires metadata.version')
      throw needsUpgrade ? new QueueError('UNSUPPORTED', cause.message, { cause }) : cause
    }
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.cluster.destroy()
  }

  /** A retry that outlives `close` must not open a connection, which would keep the process alive. */
  async #open(address: Address): Promise<Connection> {
    const security = { tls: this.#tls, login: this.#isClosed ? null : await this.#login(address) }
    if (this.#isClosed) throw new QueueError('CLOSED', 'the queue is closed')
    const clock = this.clock
    const dial = this.#dial
    const options = { address, clientId: this.#clientId, security, clock, requestTimeoutMs: REQUEST_TIMEOUT_MS }
    return Connection.open({ ...options, ...(dial && { dial: () => dial(address) }) }).catch(error => {
      // Prefer other brokers for requests that any broker can serve. Otherwise each such request would first wait for
      // this broker's connect timeout.
      this.cluster.avoid(address)
      if (!this.#waitsForBroker || !(error instanceof WireError) || error.failure !== 'refused') throw error
      // The usual remedy, to start a broker by hand, is wrong for one that its application restarts.
      const message = `the broker at ${formatAddress(address)} is stopped or restarting (connection refused)`
      throw new WireError(error.failure, address, message, error.cause)
    })
  }

  async #login(address: Address): Promise<ClientLogin | null> {
    if (this.#sasl?.mechanism !== 'OAUTHBEARER') return this.#sasl
    const { mechanism, token } = this.#sasl
    try {
      return { mechanism, token: typeof token === 'string' ? token : await token() }
    } catch (error) {
      // Retriable, because the identity provider may be down for a moment.
      throw new WireError('closed', address, `sasl.token failed: ${messageOf(error)}`, error)
    }
  }
}

export function isTransient(error: unknown): boolean {
  return error instanceof WireError ? !isFatal(error) : isRetriable(error)
}

function tlsOf(tls: ConnectionOptions['tls']): ClientTls | null {
  if (tls === undefined || tls === false) return null
  const options = tls === true ? {} : tls
  checkNames('tls', options, ['ca', 'cert', 'key', 'passphrase', 'rejectUnauthorized'])
  const { rejectUnauthorized, ...tlsOptions } = options
  const stringEntries = Object.entries(tlsOptions).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value instanceof Uint8Array ? Buffer.from(value).toString() : value] as const]
  )
  return { ...Object.fromEntries(stringEntries), checksHostName: true, checksCertificate: rejectUnauthorized !== false }
}

function checkedSasl(sasl: SaslOptions): SaslOptions {
  checkNames('sasl', sasl, ['mechanism', 'username', 'password', 'token'])
  if (!MECHANISMS.includes(sasl.mechanism)) throw invalidOption('sasl.mechanism', sasl.mechanism, MECHANISMS.join(', '))
  // These messages leave out the values, which are secrets.
  if (sasl.mechanism === 'OAUTHBEARER') {
    if (!['string', 'function'].includes(typeof sasl.token)) throw new TypeError('OAUTHBEARER requires sasl.token')
  } else if (typeof sasl.username !== 'string' || typeof sasl.password !== 'string') {
    throw new TypeError(`${sasl.mechanism} requires sasl.username and sasl.password, as strings`)
  }
  return sasl
}
