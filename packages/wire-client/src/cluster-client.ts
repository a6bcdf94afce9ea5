// A client for a whole cluster: finds leaders and the controller, and retries failed requests.
import type { Clock } from '@streambus/base'
import {
  type ApiSchema,
  Errors,
  errorByCode,
  type Input,
  type MetadataResponse,
  metadataApi
} from '@streambus/protocol'
import { type Address, formatAddress } from './address.ts'
import type { Connection } from './connection.ts'
import { ConnectionPool, type OpenConnection } from './connection-pool.ts'
import { advertisedError, BrokerError, isRetriable, WireError } from './errors.ts'
import { DEFAULT_RETRY, type RetryPolicy, retry } from './retry.ts'

export interface ClusterClientOptions {
  readonly bootstrap: readonly Address[]
  readonly clock: Clock
  readonly open: OpenConnection
  readonly retry?: RetryPolicy
  /** Called before each backoff. */
  readonly onRetry?: (error: unknown, attempt: number) => void
}

export type TopicMetadata = MetadataResponse['topics'][number]
export type PartitionMetadata = TopicMetadata['partitions'][number]

export interface Leader {
  readonly connection: Connection
  readonly nodeId: number
  readonly leaderEpoch: number
  readonly topicId: string
}

/**
 * Finds brokers and leaders, pools connections and retries retriable errors. Metadata is cached until `forget`, which
 * every retry calls.
 */
export class ClusterClient {
  readonly #options: ClusterClientOptions
  readonly #pool: ConnectionPool
  readonly #topics = new Map<string, TopicMetadata>()
  readonly #brokers = new Map<number, Address>()
  /** Addresses that accepted a connection before, so a later failure is not an advertised.listeners mistake. */
  readonly #reachedAddresses = new Set<string>()
  /** The addresses that the `any()` method tries first. */
  #seeds: readonly Address[]
  /** The broker addresses from the latest metadata. They are kept when the metadata cache is cleared. */
  #lastBrokers: readonly Address[] = []
  #metadataFrom: Address | null = null
  #controllerId = -1

  constructor(options: ClusterClientOptions) {
    this.#options = options
    this.#seeds = options.bootstrap
    this.#pool = new ConnectionPool(options.open)
  }

  get clock(): Clock {
    return this.#options.clock
  }

  /** A connection to any broker: a bootstrap address first, then those learned from metadata. */
  async any(purpose = ''): Promise<Connection> {
    const candidates = [...this.#seeds, ...this.#brokers.values()]
    let firstError: unknown
    for (const address of candidates) {
      try {
        return await this.#connect(address, purpose)
      } catch (error) {
        firstError ??= error
      }
    }
    throw firstError
  }

  /** Throws `advertised-unreachable` if the broker's advertised address has never accepted a connection. */
  async node(nodeId: number, purpose = ''): Promise<Connection> {
    if (!this.#brokers.has(nodeId)) await this.metadata([])
    const address = this.#brokers.get(nodeId)
    if (address === undefined) {
      throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, `broker ${nodeId}`, 'is not a live broker of the cluster')
    }
    try {
      return await this.#connect(address, purpose)
    } catch (error) {
      const isNew = error instanceof WireError && error.isContact && !this.#reachedAddresses.has(formatAddress(address))
      throw isNew && this.#metadataFrom !== null ? advertisedError(this.#metadataFrom, error) : error
    }
  }

  /** The active controller, or any broker if it is unknown. */
  async controller(): Promise<Connection> {
    if (this.#brokers.size === 0) await this.metadata([])
    return this.#brokers.has(this.#controllerId) ? this.node(this.#controllerId) : this.any()
  }

  /** Requests metadata from any broker; null means all topics. Per-topic errors stay in the response. */
  async metadata(
    topics: readonly string[] | null,
    options: { readonly createMissing?: boolean } = {}
  ): Promise<MetadataResponse> {
    const connection = await this.any()
    const response = await connection.send(metadataApi, {
      topics: topics?.map(name => ({ name })) ?? null,
      allowAutoTopicCreation: options.createMissing ?? false
    })
    this.#brokers.clear()
    for (const { nodeId, host, port } of response.brokers) this.#brokers.set(nodeId, { host, port })
    this.#lastBrokers = [...this.#brokers.values()]
    this.#controllerId = response.controllerId
    this.#metadataFrom = connection.address
    for (const topic of response.topics) {
      if (topic.name !== null && topic.errorCode === 0) this.#topics.set(topic.name, topic)
    }
    return response
  }

  /** One topic's metadata, from the cache if possible. Throws BrokerError, such as UNKNOWN_TOPIC_OR_PARTITION. */
  async topic(name: string, options: { readonly createMissing?: boolean } = {}): Promise<TopicMetadata> {
    const cachedTopic = this.#topics.get(name)
    if (cachedTopic !== undefined) return cachedTopic
    const response = await this.metadata([name], options)
    const topic = response.topics.find(candidate => candidate.name === name)
    const errorCode = topic?.errorCode ?? Errors.UNKNOWN_TOPIC_OR_PARTITION.code
    if (topic === undefined || errorCode !== 0) {
      const isUnknown = errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code
      throw new BrokerError(errorByCode(errorCode), `topic ${name}`, isUnknown ? `topic ${name} does not exist` : null)
    }
    return topic
  }

  /** One partition's metadata. Throws BrokerError if it does not exist or has no leader. */
  async leaderOf(topic: string, partition: number): Promise<PartitionMetadata> {
    const { partitions } = await this.topic(topic)
    const metadata = partitions.find(candidate => candidate.partitionIndex === partition)
    const subject = `partition ${partition} of topic ${topic}`
    if (metadata === undefined) {
      throw new BrokerError(
        Errors.UNKNOWN_TOPIC_OR_PARTITION,
        subject,
        `does not exist; the partition count is ${partitions.length}`
      )
    }
    if (metadata.leaderId < 0) throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, subject)
    return metadata
  }

  /** Connects to the partition's leader. Each `purpose` has its own connection. Throws like `leaderOf` and `node`. */
  async leader(topic: string, partition: number, purpose = ''): Promise<Leader> {
    const { leaderId, leaderEpoch } = await this.leaderOf(topic, partition)
    const { topicId } = await this.topic(topic)
    return { connection: await this.node(leaderId, purpose), nodeId: leaderId, leaderEpoch, topicId }
  }

  /** Sends to any broker, with retries. */
  async sendToAny<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>): Promise<Res> {
    return this.retry(async () => (await this.any()).send(api, body))
  }

  /**
   * Retries `run` on retriable errors, with exponential backoff and fresh metadata. An address that has never accepted
   * a connection is not retried.
   */
  retry<T>(run: (attempt: number) => Promise<T>, policy: RetryPolicy | undefined = this.#options.retry): Promise<T> {
    return retry(run, {
      clock: this.#options.clock,
      policy: policy ?? DEFAULT_RETRY,
      isWorthRetrying: error => isRetriable(error) && !this.#wasNeverReachable(error),
      onRetry: (error, attempt) => {
        this.forget()
        this.#options.onRetry?.(error, attempt)
      }
    })
  }

  /**
   * Makes `any()` try this broker after all others in the latest metadata. A long-running client calls it when a broker
   * is down or unresponsive, because that broker may be its only bootstrap address.
   */
  avoid(address: Address): void {
    const knownAddresses = new Set([...this.#options.bootstrap, ...this.#lastBrokers].map(formatAddress))
    const seeds = new Map([...this.#seeds, ...this.#lastBrokers].map(seed => [formatAddress(seed), seed]))
    if (seeds.delete(formatAddress(address))) seeds.set(formatAddress(address), address)
    this.#seeds = [...seeds.values()].filter(seed => knownAddresses.has(formatAddress(seed)))
  }

  /** Drops cached metadata. */
  forget(): void {
    this.#topics.clear()
    this.#brokers.clear()
  }

  /** Closes all connections after their in-flight requests complete. */
  close(): Promise<void> {
    return this.#pool.closeAll()
  }

  /** Closes all connections immediately. */
  destroy(): Promise<void> {
    return this.#pool.destroyAll()
  }

  async #connect(address: Address, purpose: string): Promise<Connection> {
    const connection = await this.#pool.get(address, purpose)
    this.#reachedAddresses.add(formatAddress(address))
    return connection
  }

  #wasNeverReachable(error: unknown): boolean {
    return error instanceof WireError && error.isContact && !this.#reachedAddresses.has(formatAddress(error.address))
  }
}
