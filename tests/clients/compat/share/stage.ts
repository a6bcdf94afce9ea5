// A new topic and a share group of the same name, with the produce and admin requests that the scenarios need.
import { check, coordinatorOf, createClient, createTopic, withClient } from '@streambus/client'
import {
  type ApiSchema,
  alterShareGroupOffsetsApi,
  createPartitionsApi,
  deleteRecordsApi,
  describeShareGroupOffsetsApi,
  type Input,
  incrementalAlterConfigsApi,
  produceApi
} from '@streambus/protocol'
import { type CodecName, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import { type ClusterClient, Connection } from '@streambus/wire-client'
import { eventually } from '../../../../tools/wait.ts'
import { errorName } from '../../../faults/safety/session.ts'

const GROUP_RESOURCE = 32
const TIMEOUT_MS = 30_000
export const PATIENCE_MS = 60_000

type Settings = Readonly<Record<string, string>>

export interface StageOptions {
  /** Group settings. `share.auto.offset.reset` is `earliest` unless given. */
  readonly settings?: Settings
  readonly topicConfigs?: Settings
}

/** `count` records without keys, whose values are `job 0`, `job 1` and so on. */
export function jobs(count: number, first = 0): RecordInput[] {
  return Array.from({ length: count }, (_, i) => job(`job ${first + i}`))
}

export function job(value: string, rest: Partial<RecordInput> = {}): RecordInput {
  return { key: null, value: Buffer.from(value), timestamp: Date.now(), ...rest }
}

export class ShareStage {
  readonly name: string
  readonly bootstrap: string
  readonly client: ClusterClient
  readonly cleanup = new AsyncDisposableStack()
  topicId = ''

  private constructor(bootstrap: string, name: string) {
    this.name = name
    this.bootstrap = bootstrap
    this.client = createClient({ bootstrap, clientId: 'compat' })
    this.cleanup.defer(() => this.client.destroy())
  }

  /** The topic has one partition. */
  static async run<T>(
    { bootstrap, name, settings, topicConfigs = {} }: StageOptions & { bootstrap: string; name: string },
    scenario: (stage: ShareStage) => Promise<T>
  ): Promise<T> {
    const stage = new ShareStage(bootstrap, name)
    try {
      stage.topicId = await stage.createTopic(name, topicConfigs)
      await stage.configure({ 'share.auto.offset.reset': 'earliest', ...settings })
      return await scenario(stage)
    } finally {
      await stage.cleanup.disposeAsync()
    }
  }

  /** Resolves with the topic id. */
  async createTopic(name: string, configs: Settings = {}): Promise<string> {
    const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
    await createTopic(this.client, { name, partitions: 1, configs: entries })
    await eventually(async () => void (await this.client.leader(name, 0)), PATIENCE_MS)
    return (await this.client.topic(name)).topicId
  }

  async configure(settings: Settings): Promise<void> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, configOperation: 0, value }))
    const resources = [{ resourceType: GROUP_RESOURCE, resourceName: this.name, configs }]
    const { responses } = await this.client.sendToAny(incrementalAlterConfigsApi, { resources, validateOnly: false })
    check(`settings of group ${this.name}`, responses[0])
  }

  /** Writes the records as one batch. */
  async produce(
    records: readonly RecordInput[],
    options: { codec?: CodecName; partition?: number } = {}
  ): Promise<void> {
    const { codec = 'none', partition: index = 0 } = options
    const builder = new RecordBatchBuilder()
    for (const record of records) builder.append(record)
    const topicData = [{ name: this.name, partitionData: [{ index, records: builder.build({ codec }) }] }]
    await eventually(async () => {
      this.client.forget()
      const { connection } = await this.client.leader(this.name, index)
      const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
      const { responses } = await connection.send(produceApi, request, { version: 9 })
      check(`topic ${this.name}`, responses[0]?.partitionResponses[0])
    }, PATIENCE_MS)
  }

  async growTo(count: number): Promise<void> {
    const request = {
      topics: [{ name: this.name, count, assignments: null }],
      timeoutMs: TIMEOUT_MS,
      validateOnly: false
    }
    check(`topic ${this.name}`, (await this.client.sendToAny(createPartitionsApi, request)).results[0])
  }

  async deleteRecordsBefore(offset: number): Promise<void> {
    const { connection } = await this.client.leader(this.name, 0)
    const topics = [{ name: this.name, partitions: [{ partitionIndex: 0, offset }] }]
    const response = await connection.send(deleteRecordsApi, { topics, timeoutMs: TIMEOUT_MS })
    check(`topic ${this.name}`, response.topics[0]?.partitions[0])
  }

  /** A connection of its own to the leader of partition 0. */
  async connect(): Promise<Connection> {
    const { address } = (await this.client.leader(this.name, 0)).connection
    const connection = await Connection.open({ address, clientId: 'compat' })
    this.cleanup.defer(() => connection.destroy())
    return connection
  }

  async toCoordinator<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>): Promise<Res> {
    const connection = await this.client.retry(() => coordinatorOf(this.client, this.name))
    return connection.send(api, body)
  }

  /** The start offset and the lag of partition 0. */
  async position(): Promise<{ readonly startOffset: number; readonly lag: number }> {
    const groups = [{ groupId: this.name, topics: [{ topicName: this.name, partitions: [0] }] }]
    const [group] = (await this.toCoordinator(describeShareGroupOffsetsApi, { groups })).groups
    check(`group ${this.name}`, group)
    const partition = group.topics[0]?.partitions[0]
    check(`partition 0 of group ${this.name}`, partition)
    return { startOffset: partition.startOffset, lag: partition.lag }
  }

  /** Sets the start offset of a partition, and resolves with the name of the error. */
  async resetTo(startOffset: number, partitionIndex = 0): Promise<string> {
    const topics = [{ topicName: this.name, partitions: [{ partitionIndex, startOffset }] }]
    const { errorCode, responses } = await this.toCoordinator(alterShareGroupOffsetsApi, { groupId: this.name, topics })
    return errorName(errorCode || responses[0]?.partitions[0]?.errorCode)
  }
}

/** Whether the broker has the group settings that StreamBus adds to Kafka's. */
export function hasExtensions(bootstrap: string): Promise<boolean> {
  const configs = [{ name: 'share.key.ordering.enable', configOperation: 0, value: 'true' }]
  const request = { resources: [{ resourceType: GROUP_RESOURCE, resourceName: 'compat', configs }], validateOnly: true }
  return withClient({ bootstrap, clientId: 'compat' }, async client => {
    return (await client.sendToAny(incrementalAlterConfigsApi, request)).responses[0]?.errorCode === 0
  })
}
