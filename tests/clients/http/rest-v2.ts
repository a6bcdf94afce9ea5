// Produces with kafka-bridge-client, a Python client of REST v2, and reads the records back.
import assert from 'node:assert/strict'
import path from 'node:path'
import { runOk } from '../compat/run.ts'
import { readPages, type StoredRecord } from './gateway-client.ts'
import { readLogs } from './kafka-log.ts'
import { installFromPypi, type Stage, startBroker } from './stage.ts'

const TOPIC = 'rest-v2'
const MESSAGES = Array.from({ length: 30 }, (_, id) => ({
  key: `customer-${id % 7}`,
  value: { id, note: 'größer\n😀' }
}))

export async function restV2(stage: Stage): Promise<void> {
  const bin = await installFromPypi('kafka-bridge-client', '0.7.1')
  const broker = await startBroker(stage, { [TOPIC]: { partitions: 3 } })
  const script = path.join(import.meta.dirname, 'rest_v2_producer.py')
  await runOk(path.join(bin, 'python'), [script, broker.httpUrl, TOPIC], { input: JSON.stringify(MESSAGES) })

  const log = (await readLogs(broker, [TOPIC])).get(TOPIC) ?? []
  const pages = await readPages({ url: broker.httpUrl, authorization: null }, TOPIC)
  for (const records of [log, pages]) assert.deepEqual(messagesOf(records), MESSAGES)
  console.log(`KafkaJS and the gateway have read the ${log.length} records of kafka-bridge-client`)
}

/** The JSON format stores keys and values as JSON texts. */
function messagesOf(records: readonly StoredRecord[]): typeof MESSAGES {
  return records
    .map(({ key, value }) => JSON.parse(`{"key":${key},"value":${value}}`) as (typeof MESSAGES)[number])
    .toSorted((a, b) => a.value.id - b.value.id)
}
