// The requests of a topic restore to the running cluster, with retries through failovers.
import { check, findCoordinator } from '@streambus/client'
import { type ApiSchema, Errors, endTopicRestoreApi, type Input, listTopicRestoresApi } from '@streambus/protocol'
import {
  BrokerError,
  type ClusterClient,
  type Connection,
  isRetriable,
  pauseMs,
  sleep,
  WireError
} from '@streambus/wire-client'
import { BackupUsageError, NoRestoreError } from '../errors.ts'
import { isAddressError } from '../network/wire-source.ts'

const RETRY = { totalMs: 120_000, pauseMs: 50, pauseMsMax: 1_000 }

export interface HiddenTopic {
  readonly name: string
  readonly topicId: string
}

export interface RestoreList {
  readonly clusterId: string
  readonly brokerCount: number
  readonly topics: readonly (HiddenTopic & { readonly restoreId: string; readonly leaderIds: readonly number[] })[]
}

export interface TargetOptions {
  /** How long a step is retried while it makes no progress. Default: two minutes. */
  readonly timeoutMs?: number | undefined
  /** Called before each backoff, with the number of earlier failures in a row. Throws to end the retries. */
  readonly onRetry?: (error: unknown, failures: number) => void
}

export class TargetCluster {
  readonly client: ClusterClient
  readonly #options: TargetOptions
  #list: Promise<RestoreList> | null = null

  constructor(client: ClusterClient, options: TargetOptions = {}) {
    this.client = client
    this.#options = options
  }

  /** Lists the unfinished restores. Unlike other requests, fails at once if the bootstrap address is wrong. */
  async list(): Promise<RestoreList> {
    const version = await this.client.retry(() =>
      this.#viaAnyBroker(async connection => {
        await this.client.metadata([])
        return connection.versionOf(listTopicRestoresApi)
      })
    )
    if (version === null)
      throw new BackupUsageError('the broker cannot restore topics: upgrade all brokers, then raise metadata.version')
    return this.retry(() => this.send('the cluster', listTopicRestoresApi, {}))
  }

  /** Deletes the hidden topic of an unfinished restore. */
  async cancel(name: string): Promise<void> {
    const topic = (await this.list()).topics.find(each => each.name === name)
    if (topic === undefined) throw new NoRestoreError(`topic ${name} is not being restored`)
    const topics = [{ topicId: topic.topicId, leaderEpochs: [], cleanupPause: '' }]
    await this.retry(() => this.send(`topic ${name}`, endTopicRestoreApi, { cancel: true, topics }))
  }

  /** Sends one request to any broker. Rejects with BrokerError if the response has an error. */
  send<Req, Res extends { readonly errorCode: number }>(
    subject: string,
    api: ApiSchema<Req, Res>,
    body: Input<Req>
  ): Promise<Res> {
    return this.#viaAnyBroker(async connection => {
      const response = await connection.send(api, body)
      check(subject, response)
      return response
    })
  }

  /** Metadata requests do not show a hidden topic, so its leaders come from ListTopicRestores. */
  async leaderIds({ name, topicId }: HiddenTopic): Promise<readonly number[]> {
    this.#list ??= this.send('the cluster', listTopicRestoresApi, {})
    const topic = (await this.#list).topics.find(each => each.topicId === topicId)
    if (topic !== undefined) return topic.leaderIds
    throw new NoRestoreError(`another command has cancelled or completed the restore of ${name}`)
  }

  async leader(topic: HiddenTopic, index: number): Promise<Connection> {
    const leaderId = (await this.leaderIds(topic))[index] ?? -1
    if (leaderId < 0) throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, `partition ${topic.name}-${index}`)
    // Appends have their own connection, because they would delay the responses to later requests.
    return this.client.node(leaderId, 'append')
  }

  async coordinator(groupId: string): Promise<Connection> {
    return this.client.node(await this.#viaAnyBroker(() => findCoordinator(this.client, groupId)))
  }

  /** Drops the cached leaders and addresses. */
  forget(): void {
    this.client.forget()
    this.#list = null
  }

  /** Retries `run` with fresh metadata. Calling `onProgress` restarts the timeout. */
  async retry<T>(run: (onProgress: () => void) => Promise<T>): Promise<T> {
    const { clock } = this.client
    const { timeoutMs = RETRY.totalMs, onRetry } = this.#options
    let failures = 0
    let firstFailureMs = 0
    for (;;) {
      try {
        return await run(() => void (failures = 0))
      } catch (error) {
        if (failures === 0) firstFailureMs = clock.monotonicMs()
        if (!isTransient(error) || clock.monotonicMs() - firstFailureMs >= timeoutMs) throw error
        onRetry?.(error, failures)
        await sleep(clock, pauseMs(RETRY, failures++))
        if (error instanceof WireError) this.client.avoid(error.address)
        this.forget()
      }
    }
  }

  /** After a failure, prefers the other brokers: this one may be cut off from the controller. */
  async #viaAnyBroker<T>(run: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = await this.client.any()
    return run(connection).catch((error: unknown) => {
      this.client.avoid(connection.address)
      throw error
    })
  }
}

function isTransient(error: unknown): boolean {
  return isRetriable(error) || isAddressError(error) || (error instanceof WireError && error.isContact)
}
