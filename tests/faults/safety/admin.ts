// An admin client that retries each operation until the cluster has accepted or rejected it.
import {
  type ApiSchema,
  alterBalanceApi,
  alterConfigsApi,
  alterPartitionReassignmentsApi,
  alterReplicaLogDirsApi,
  createPartitionsApi,
  createTopicsApi,
  deleteRecordsApi,
  deleteTopicsApi,
  describeConfigsApi,
  type ErrorName,
  Errors,
  electLeadersApi,
  type Input,
  incrementalAlterConfigsApi,
  unregisterBrokerApi,
  updateFeaturesApi
} from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { errorName, finalError, type PartitionRef, retrying, type Session, type TopicRef } from './session.ts'

const TIMEOUT_MS = 1_500
const RESOURCE = { topic: 2, broker: 4 } as const
const OPERATION = { set: 0, delete: 1 } as const

export type Configs = Readonly<Record<string, string>>

export interface NewTopic {
  readonly name: string
  /** The replicas of each partition, preferred leader first. */
  readonly assignment: readonly (readonly number[])[]
  readonly configs?: Configs
}

/** With only the numbers of partitions and replicas, the controller places the replicas. */
interface TopicRequest extends Omit<NewTopic, 'assignment'> {
  readonly assignment: NewTopic['assignment'] | { readonly numPartitions: number; readonly replicationFactor: number }
}

export interface BalanceChange {
  readonly leavingBrokers?: number[]
  readonly stayingBrokers?: number[]
  /** Null unpins all topics. */
  readonly unpinnedTopics?: string[] | null
}

export class Admin {
  readonly #session: Session

  constructor(session: Session) {
    this.#session = session
  }

  /** Rejects if the cluster rejects the topic. */
  async createTopic(
    { name, assignment, configs = {} }: TopicRequest,
    staleIds: readonly string[] = []
  ): Promise<TopicRef> {
    const placement =
      'numPartitions' in assignment
        ? { ...assignment, assignments: [] }
        : { assignments: assignment.map((ids, partitionIndex) => ({ partitionIndex, brokerIds: [...ids] })) }
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, ...placement, configs: entriesOf(configs) }]
    const result = await retrying(this.#session, async () => {
      const [created] = (await this.#send(createTopicsApi, { topics, timeoutMs: TIMEOUT_MS })).topics
      const error = finalError(created?.errorCode)
      if (error === 'NONE') return { name, id: created?.topicId ?? '' }
      if (error !== 'TOPIC_ALREADY_EXISTS')
        return new BrokerError(Errors[error], `topic ${name}`, created?.errorMessage)
      // An earlier attempt has succeeded.
      const { topicId: id } = await this.#session.client.topic(name)
      if (staleIds.includes(id)) throw new Error('the metadata is stale')
      return { name, id }
    })
    if (result instanceof BrokerError) throw result
    return result
  }

  /** By id, so that a delayed request cannot delete a later topic of the same name. */
  deleteTopic({ id }: TopicRef): Promise<ErrorName> {
    return retrying(this.#session, async () => {
      const request = { topics: [{ name: null, topicId: id }], topicNames: [], timeoutMs: TIMEOUT_MS }
      const error = finalError((await this.#send(deleteTopicsApi, request)).responses[0]?.errorCode, 'UNKNOWN_TOPIC_ID')
      return error === 'UNKNOWN_TOPIC_ID' ? 'NONE' : error
    })
  }

  /** Adds one partition, for a total of `count`. If `replicas` is null, the controller places it. */
  addPartition({ name }: TopicRef, count: number, replicas: readonly number[] | null): Promise<ErrorName> {
    const topics = [{ name, count, assignments: replicas === null ? null : [{ brokerIds: [...replicas] }] }]
    return retrying(this.#session, async () => {
      const { results } = await this.#send(createPartitionsApi, { topics, timeoutMs: TIMEOUT_MS, validateOnly: false })
      const error = finalError(results[0]?.errorCode)
      return error === 'INVALID_PARTITIONS' ? 'NONE' : error
    })
  }

  /** If `replicas` is null, cancels the reassignment in progress. */
  reassign({ topic, index }: PartitionRef, replicas: readonly number[] | null): Promise<ErrorName> {
    const partitions = [{ partitionIndex: index, replicas: replicas === null ? null : [...replicas] }]
    const request = { timeoutMs: TIMEOUT_MS, topics: [{ name: topic.name, partitions }] }
    return retrying(this.#session, async () => {
      const { errorCode, responses } = await this.#send(alterPartitionReassignmentsApi, request)
      return finalError(errorCode || responses[0]?.partitions[0]?.errorCode, 'NOT_ENOUGH_REPLICAS')
    })
  }

  alterBalance(change: BalanceChange): Promise<ErrorName> {
    const request = { leavingBrokers: [], stayingBrokers: [], unpinnedTopics: [], ...change }
    return retrying(this.#session, async () => {
      return finalError((await this.#send(alterBalanceApi, request)).errorCode, 'UNKNOWN_TOPIC_OR_PARTITION')
    })
  }

  elect({ topic, index }: PartitionRef, type: 'preferred' | 'unclean' = 'preferred'): Promise<ErrorName> {
    const topicPartitions = [{ topic: topic.name, partitions: [index] }]
    const request = { electionType: type === 'preferred' ? 0 : 1, topicPartitions, timeoutMs: TIMEOUT_MS }
    return retrying(this.#session, async () => {
      const { errorCode, replicaElectionResults } = await this.#send(electLeadersApi, request)
      finalError(errorCode)
      return errorName(errorCode || (replicaElectionResults[0]?.partitionResult[0]?.errorCode ?? 0))
    })
  }

  /** AlterConfigs: `configs` replaces all that was set for the topic. */
  replaceConfigs({ name }: TopicRef, configs: Configs): Promise<ErrorName> {
    const resources = [{ resourceType: RESOURCE.topic, resourceName: name, configs: entriesOf(configs) }]
    return retrying(this.#session, async () => {
      return finalError((await this.#send(alterConfigsApi, { resources, validateOnly: false })).responses[0]?.errorCode)
    })
  }

  /** IncrementalAlterConfigs. A null `topic` means the cluster-wide default. A null `value` deletes the setting. */
  setConfig(topic: TopicRef | null, name: string, value: string | null): Promise<ErrorName> {
    const configs = [{ name, configOperation: value === null ? OPERATION.delete : OPERATION.set, value }]
    const resourceType = topic === null ? RESOURCE.broker : RESOURCE.topic
    const request = { resources: [{ resourceType, resourceName: topic?.name ?? '', configs }], validateOnly: false }
    return retrying(this.#session, async () => {
      return finalError((await this.#send(incrementalAlterConfigsApi, request)).responses[0]?.errorCode)
    })
  }

  describeConfig({ name: resourceName }: TopicRef, name: string): Promise<string | null> {
    const resources = [{ resourceType: RESOURCE.topic, resourceName, configurationKeys: [name] }]
    return retrying(this.#session, async () => {
      const [result] = (await this.#send(describeConfigsApi, { resources })).results
      finalError(result?.errorCode)
      return result?.configs[0]?.value ?? null
    })
  }

  /** One attempt. Resolves with whether it was acknowledged. */
  async deleteRecords({ topic, index }: PartitionRef, offset: number): Promise<boolean> {
    const { client } = this.#session
    const topics = [{ name: topic.name, partitions: [{ partitionIndex: index, offset }] }]
    try {
      client.forget()
      const { connection, topicId } = await client.leader(topic.name, index)
      if (topicId !== topic.id) return false
      const response = await connection.send(deleteRecordsApi, { topics, timeoutMs: TIMEOUT_MS })
      return response.topics[0]?.partitions[0]?.errorCode === 0
    } catch {
      return false
    }
  }

  /** One attempt to move the replica on broker `id` to its log directory `path`. */
  async moveReplica({ topic, index }: PartitionRef, id: number, path: string): Promise<void> {
    const request = { dirs: [{ path, topics: [{ name: topic.name, partitions: [index] }] }] }
    try {
      await (await this.#session.client.node(id)).send(alterReplicaLogDirsApi, request)
    } catch {
      this.#session.client.forget()
    }
  }

  raiseMetadataVersion(maxVersionLevel: number): Promise<ErrorName> {
    const featureUpdates = [{ feature: 'metadata.version', maxVersionLevel, upgradeType: 1 }]
    return retrying(this.#session, async () => {
      return finalError((await this.#send(updateFeaturesApi, { featureUpdates, timeoutMs: TIMEOUT_MS })).errorCode)
    })
  }

  unregister(brokerId: number): Promise<ErrorName> {
    return retrying(this.#session, async () => {
      const error = finalError((await this.#send(unregisterBrokerApi, { brokerId })).errorCode)
      return error === 'BROKER_ID_NOT_REGISTERED' ? 'NONE' : error
    })
  }

  async #send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>): Promise<Res> {
    return (await this.#session.client.any()).send(api, body)
  }
}

function entriesOf(configs: Configs): { name: string; value: string }[] {
  return Object.entries(configs).map(([name, value]) => ({ name, value }))
}
