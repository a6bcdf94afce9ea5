// A well-behaved client that checks that the broker keeps working during a fuzz test.
import {
  createTopicsApi,
  Errors,
  fetchApi,
  findCoordinatorApi,
  listOffsetsApi,
  metadataApi,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Connection } from '@streambus/wire-client'
import { runningMs } from '../../../tools/wait.ts'

const PARTITIONS = 2
const RECORDS = 50

/** The broker state that a run must not change. */
export interface State {
  readonly topics: readonly string[]
  readonly endOffsets: readonly number[]
  /** The records of the first partition, in base64. */
  readonly records: string
}

/** Sends only valid requests, on its own connection. */
export class ControlClient {
  readonly topic = 'control'
  readonly #address: { readonly host: string; readonly port: number }
  #connection: Connection | null = null
  topicId = ''

  constructor(address: { readonly host: string; readonly port: number }) {
    this.#address = address
  }

  async #connect(): Promise<Connection> {
    if (this.#connection?.isOpen !== true) {
      this.#connection = await Connection.open({
        address: this.#address,
        clientId: 'control',
        requestTimeoutMs: 60_000
      })
    }
    return this.#connection
  }

  /** Creates the topic and fills it. */
  async prepare(): Promise<void> {
    const connection = await this.#connect()
    // The records have old timestamps, and a run may outlast the retention check interval.
    const configs = [{ name: 'retention.ms', value: '-1' }]
    const topics = [{ name: this.topic, numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs }]
    const created = await connection.send(createTopicsApi, { topics, timeoutMs: 5000 })
    assertNoError(created.topics[0]?.errorCode)
    // The first FindCoordinator creates 50 partitions. That cost must not be blamed on a fuzz frame.
    const { coordinators } = await connection.send(findCoordinatorApi, { keyType: 0, coordinatorKeys: ['control'] })
    assertNoError(coordinators[0]?.errorCode)
    for (let index = 0; index < PARTITIONS; index++) await this.produce(index)
    const { topics: described } = await connection.send(metadataApi, { topics: [{ name: this.topic }] })
    this.topicId = described[0]?.topicId ?? ''
  }

  async produce(index: number): Promise<void> {
    const builder = new RecordBatchBuilder()
    for (let record = 0; record < RECORDS; record++) {
      builder.append({ timestamp: 1_700_000_000_000, key: null, value: Buffer.from(`record ${record}`), headers: [] })
    }
    const partitionData = [{ index, records: builder.build() }]
    const response = await (await this.#connect()).send(produceApi, {
      acks: -1,
      timeoutMs: 5000,
      topicData: [{ name: this.topic, partitionData }]
    })
    assertNoError(response.responses[0]?.partitionResponses[0]?.errorCode)
  }

  async state(): Promise<State> {
    const connection = await this.#connect()
    const { topics } = await connection.send(metadataApi, { topics: null })
    const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1 }))
    const offsets = await connection.send(listOffsetsApi, {
      replicaId: -1,
      topics: [{ name: this.topic, partitions }]
    })
    return {
      // Ignore internal topics, because a valid FindCoordinator creates them.
      topics: topics.flatMap(({ name, isInternal }) => (isInternal ? [] : [name ?? ''])).sort(),
      endOffsets: offsets.topics[0]?.partitions.map(({ offset }) => offset) ?? [],
      records: (await this.#records()).toString('base64')
    }
  }

  /** Milliseconds that a fetch took. */
  async ping(): Promise<number> {
    const beganMs = runningMs()
    await this.#records()
    return runningMs() - beganMs
  }

  async #records(): Promise<Buffer> {
    const response = await (await this.#connect()).send(
      fetchApi,
      {
        maxWaitMs: 0,
        minBytes: 0,
        topics: [{ topic: this.topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }]
      },
      { version: 12 }
    )
    const partition = response.responses[0]?.partitions[0]
    assertNoError(partition?.errorCode)
    return partition?.records ?? Buffer.alloc(0)
  }

  close(): void {
    this.#connection?.destroy()
  }
}

function assertNoError(code: number | undefined): void {
  if (code !== Errors.NONE.code) throw new Error(`control client: error ${code ?? 'missing'}`)
}
