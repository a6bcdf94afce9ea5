// The clients with which this broker reads the sources of its mirrors.
import type { Registry } from '@streambus/admin'
import { httpRegistry } from '@streambus/admin/monitoring'
import type { Clock, Disk } from '@streambus/base'
import { metadataApi } from '@streambus/protocol'
import type { Socket } from '@streambus/raft/network'
import {
  type Address,
  type ClientLogin,
  type ClientSecurity,
  ClusterClient,
  Connection,
  type ConnectionOptions,
  formatAddress,
  parseBootstrap,
  type RetryPolicy,
  WireError
} from '@streambus/wire-client'
import type { ConfigValues } from '../config/schema.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { MirrorLink } from '../rpc/mirror/link-shapes.ts'
import { type CredentialsFile, readCredentials } from './link/credentials.ts'

const CONNECT_TIMEOUT_MS = 5_000
/** Decrypting a keystore takes tens of milliseconds, too long for every attempt to reach a source that is down. */
const CREDENTIALS_CACHE_MS = 10_000
const REGISTRY_TIMEOUT_MS = 10_000
/** Retries last long enough for a failover at the source. After a longer outage, the periodic tasks try again. */
const RETRY: RetryPolicy = { totalMs: 8_000, pauseMs: 50, pauseMsMax: 1_000 }
/** The client of a dry run, or of a changed or deleted mirror, is closed this long after its last use. */
const UNUSED_MS_MAX = 60_000

export interface SourceOptions {
  readonly clock: Clock
  readonly disk: Disk
  readonly image: MetadataImage
  readonly settings: () => ConfigValues
  /** Connects to a broker of a mirror's source. Default: TCP. */
  readonly dialSource?: (address: Address) => Promise<Socket>
}

export class Sources {
  readonly #options: SourceOptions
  /** By `keyOf`. */
  readonly #clients = new Map<string, { readonly client: ClusterClient; readonly usedMs: number }>()
  readonly #logins = new WeakMap<ClusterClient, ClientSecurity['login']>()
  #isStopped = false

  constructor(options: SourceOptions) {
    this.#options = options
  }

  /** Every connection verifies the cluster id, unless `link.sourceClusterId` is still empty. */
  clientOf(link: MirrorLink): ClusterClient {
    const key = keyOf(link)
    const client = this.#clients.get(key)?.client ?? this.#createClient(link)
    this.#clients.set(key, { client, usedMs: this.#options.clock.monotonicMs() })
    return client
  }

  userOf(link: MirrorLink): string | undefined {
    const login = this.#logins.get(this.clientOf(link))
    return login?.mechanism === 'OAUTHBEARER' ? undefined : login?.username
  }

  async registryOf(link: MirrorLink): Promise<Registry> {
    const registry = await this.#credentialsOf(link).forRegistry(link.schemaRegistry ?? '')
    const options = { ...registry, timeoutMs: REGISTRY_TIMEOUT_MS, option: '--schema-registry-from' }
    return httpRegistry(new URL(link.schemaRegistry ?? ''), options)
  }

  tick(): void {
    const { clock, image } = this.#options
    for (const [key, { client, usedMs }] of this.#clients) {
      const isRecent = clock.monotonicMs() - usedMs < UNUSED_MS_MAX
      if (isRecent || [...image.mirrors.links.values()].some(link => keyOf(link) === key)) continue
      this.#clients.delete(key)
      void client.destroy()
    }
  }

  stop(): void {
    this.#isStopped = true
    for (const { client } of this.#clients.values()) void client.destroy()
  }

  #createClient(link: MirrorLink): ClusterClient {
    let cached: { readonly security: ClientSecurity | null; readonly expiresMs: number } | null = null
    const readSecurity = async (): Promise<ClientSecurity | null> => {
      const nowMs = this.#options.clock.monotonicMs()
      // A new definition reads the file every time, because the operator may have just corrected it.
      if (cached === null || cached.expiresMs <= nowMs || link.sourceClusterId === '')
        cached = {
          security: await this.#credentialsOf(link).forBrokers(link.bootstrap),
          expiresMs: nowMs + CREDENTIALS_CACHE_MS
        }
      return cached.security
    }
    const currentLogin = async (): Promise<ClientLogin | null> => (await readSecurity())?.login ?? null
    const open = async (address: Address): Promise<Connection> => {
      if (this.#isStopped || this.#clients.get(keyOf(link))?.client !== client)
        throw new Error("the mirror's client is closed")
      const security = await readSecurity()
      this.#logins.set(client, security?.login ?? null)
      try {
        return await this.#open(link, { address, security, currentLogin })
      } catch (error) {
        client.avoid(address)
        throw error instanceof WireError ? forOperator(error, link) : error
      }
    }
    const bootstrap = parseBootstrap(link.bootstrap.join())
    const client = new ClusterClient({ bootstrap, clock: this.#options.clock, open, retry: RETRY })
    return client
  }

  async #open(
    link: MirrorLink,
    { address, security, currentLogin }: Required<Pick<ConnectionOptions, 'address' | 'security' | 'currentLogin'>>
  ): Promise<Connection> {
    const { clock, dialSource } = this.#options
    const connection = await Connection.open({
      address,
      security,
      currentLogin,
      clock,
      clientId: 'streambus-mirror',
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      waitsWhileThrottled: true,
      ...(dialSource && { dial: () => dialSource(address) })
    })
    try {
      const request = { topics: [], allowAutoTopicCreation: false }
      const { clusterId } = await connection.send(metadataApi, request, { timeoutMs: CONNECT_TIMEOUT_MS })
      if (link.sourceClusterId === '' || clusterId === link.sourceClusterId) return connection
      const clusters = `cluster ${clusterId}, not to the mirror's source, ${link.sourceClusterId}`
      throw new Error(`${formatAddress(address)} belongs to ${clusters}: correct --from, or create a new mirror`)
    } catch (error) {
      connection.destroy()
      throw error
    }
  }

  #credentialsOf(link: MirrorLink): CredentialsFile {
    return readCredentials(this.#options.disk, this.#options.settings()['mirror.credentials.dir'], link.credentials)
  }
}

function keyOf({ name, bootstrap, sourceClusterId, credentials }: MirrorLink): string {
  return JSON.stringify([name, bootstrap, sourceClusterId, credentials])
}

/** Replaces the wire client's messages that quote the credentials, or whose remedy is meant for the CLI. */
function forOperator(error: WireError, { credentials }: MirrorLink): WireError {
  const { failure, address } = error
  const withMessage = (text: string): WireError =>
    new WireError(failure, address, `the source's broker ${formatAddress(address)} ${text}`)
  if (failure === 'refused') return withMessage('refuses connections')
  if (failure === 'tls-peer' || failure === 'not-kafka')
    return withMessage('does not respond to ApiVersions: check the port; TLS needs security.protocol in --credentials')
  if (failure === 'authentication' && error.message.includes('AWS_MSK_IAM'))
    return withMessage('accepts only IAM authentication, which is not supported: use its port for SASL/SCRAM or TLS')
  if (failure === 'authentication' && credentials !== null)
    return withMessage(`rejects the login: check the protocol, mechanism, user and password in the file ${credentials}`)
  return error
}
