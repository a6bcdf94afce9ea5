// Clients for the fault tests.
import { Errors, errorByCode, metadataApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { Kafka, logLevel } from 'kafkajs'

export function connect(bootstrap: string, clientId = 'app'): Promise<Connection> {
  const [address = { host: '', port: 0 }] = parseBootstrap(bootstrap)
  return Connection.open({ address, clientId })
}

export function kafkaJs(bootstrap: string): Kafka {
  const retry = { initialRetryTime: 20, maxRetryTime: 200, retries: 100 }
  return new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, retry })
}

export function produceRequest(topics: readonly { name: string; topicId?: string }[], value = 'v', acks = -1) {
  const record = { key: null, value: Buffer.from(value), headers: [], timestamp: Date.now() }
  const records = new RecordBatchBuilder().append(record).build()
  return {
    acks,
    timeoutMs: 30_000,
    topicData: topics.map(topic => ({ ...topic, partitionData: [{ index: 0, records }] }))
  }
}

/** Writes one record to partition 0, and resolves with the name of the error. */
export async function produce(connection: Connection, name: string, value = 'v', acks = -1): Promise<string> {
  const { responses } = await connection.send(produceApi, produceRequest([{ name }], value, acks))
  return errorByCode(responses[0]?.partitionResponses[0]?.errorCode ?? Errors.UNKNOWN_SERVER_ERROR.code).name
}

export async function topicIdOf(connection: Connection, name: string): Promise<string> {
  return (await connection.send(metadataApi, { topics: [{ name }] })).topics[0]?.topicId ?? ''
}
