// Locates the leader of `_schemas`, creates the topic on first use, and connects it to this broker's replica.
import type { Clock } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import { SCHEMAS_TOPIC, SchemaLogError } from '@streambus/schema-registry/log'
import type { Peers } from '../../cluster/peers.ts'
import type { ConfigValues } from '../../config/schema.ts'
import { topicSettings } from '../../config/topic.ts'
import type { Commands } from '../../controller/controller.ts'
import type { PartitionReader } from '../../partition-access/partition-access.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { checkCompacted, checkPartitionCount, SchemaTopic } from './topic-log.ts'
import type { SchemasLeader, SchemasRpc } from './topic-reader.ts'

export const NOT_RUNNING = 'the broker is starting or shutting down: try again'

export interface TopicLocatorOptions {
  readonly clock: Clock
  /** The effective settings. */
  readonly settings: () => ConfigValues
  /** Returns the running broker's parts, or null during startup and shutdown. */
  readonly running: () => {
    readonly controller: Commands
    readonly partitions: Pick<ReplicaManager, 'leader'>
    readonly peers: Peers
    readonly data: { readonly reader: PartitionReader }
  } | null
}

export class TopicLocator {
  /** The local replica of `_schemas`, which is usable only while this broker is its leader. */
  readonly local: SchemaTopic
  readonly #options: TopicLocatorOptions

  constructor(options: TopicLocatorOptions) {
    this.#options = options
    this.local = this.#openLocal()
  }

  locateLeader(): SchemasLeader {
    const { controller, partitions, peers } = this.#options.running() ?? {}
    const partition = controller?.image.topicByName(SCHEMAS_TOPIC)?.partitions[0]
    // Without replication, always use the local log, which reports its own error if it is unavailable.
    if (!peers?.replication || partition === undefined || typeof partitions?.leader(SCHEMAS_TOPIC, 0) !== 'string')
      return 'here'
    return peers.leaderOf(SCHEMAS_TOPIC, 0) ?? 'offline'
  }

  reader(): PartitionReader {
    const broker = this.#options.running()
    if (broker === null) throw new SchemaLogError(NOT_RUNNING)
    const topic = broker.controller.image.topicByName(SCHEMAS_TOPIC)
    if (topic === undefined) throw new SchemaLogError('it was deleted')
    checkPartitionCount(topic.partitions.length)
    checkCompacted(topicSettings(topic.configs, this.#options.settings()))
    return broker.data.reader
  }

  readonly sendRpc: SchemasRpc = async (...rpc) => {
    try {
      return (await this.#options.running()?.peers.call(...rpc)) ?? null
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return null
    }
  }

  #openLocal(): SchemaTopic {
    const { clock, running, settings } = this.#options
    return new SchemaTopic({
      clock,
      leader: () => running()?.partitions.leader(SCHEMAS_TOPIC, 0) ?? 'NOT_LEADER_OR_FOLLOWER',
      partitionCount: () => running()?.controller.image.topicByName(SCHEMAS_TOPIC)?.partitions.length ?? 0,
      catchUp: async () => (await running()?.peers.isUpToDate()) ?? true,
      ensureTopic: () => this.#ensureTopic(),
      commitTimeoutMs: () => settings()['offsets.commit.timeout.ms']
    })
  }

  /** Creates `_schemas` if it is missing. Resolves with an error message, or null on success. */
  async #ensureTopic(): Promise<string | null> {
    const broker = this.#options.running()
    if (broker === null) return NOT_RUNNING
    const { controller } = broker
    if (controller.image.topicByName(SCHEMAS_TOPIC) !== undefined) return null
    const configs = new Map([
      ['cleanup.policy', 'compact'],
      // Overrides the cluster's default: a leader without the last records would reuse their schema ids.
      ['unclean.leader.election.enable', 'false']
    ])
    const topic = { name: SCHEMAS_TOPIC, partitionCount: 1, replicationFactor: -1, assignments: null, configs }
    const [result] = await controller.createTopics([topic], { validateOnly: false })
    if (result === undefined || !('errorMessage' in result)) return null
    const errorName = errorByCode(result.errorCode)?.name
    return errorName === 'TOPIC_ALREADY_EXISTS' ? null : `it cannot be created: ${result.errorMessage}`
  }
}
