import { createClient } from '@streambus/client'
import { Errors, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../src/index.ts'

let cluster: TestCluster
beforeAll(async () => {
  const checked = { partitions: 3, config: { 'streambus.value.schema.validation': 'id' } }
  cluster = await startCluster(3, { memory: true, topics: { checked } })
})
afterAll(() => cluster.stop())

async function sendRequest(broker: number, path: string, schema?: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json' }
  const post = { method: 'POST', headers, body: JSON.stringify({ schema: JSON.stringify(schema) }) }
  return (await fetch(`${cluster.brokers[broker]?.adminUrl}${path}`, schema === undefined ? {} : post)).json()
}

test('every broker of a cluster serves schemas, whichever broker leads _schemas', async () => {
  for (const [broker, type] of ['string', 'long', 'bytes'].entries())
    expect(await sendRequest(broker, `/subjects/s${broker}-value/versions`, { type })).toMatchObject({ id: broker + 1 })
  const leader = await cluster.leaderOf('_schemas')
  await leader.kill()
  for (const broker of [0, 1, 2].filter(at => cluster.brokers[at] !== leader)) {
    expect(await sendRequest(broker, '/subjects')).toEqual(['s0-value', 's1-value', 's2-value'])
    expect(await sendRequest(broker, '/schemas/ids/2')).toMatchObject({ schema: '"long"' })
  }
  await leader.start()
})

test('every broker knows the schemas of records that it checks', async () => {
  const client = createClient({ bootstrap: cluster.bootstrap, clientId: 'test' })
  const produce = async (index: number, schemaId: number): Promise<number | undefined> => {
    const value = Buffer.from([0, 0, 0, 0, schemaId, 2, 97])
    const records = new RecordBatchBuilder().append({ key: null, value, headers: [], timestamp: 0 }).build()
    const topicData = [{ name: 'checked', partitionData: [{ index, records }] }]
    const { connection } = await client.leader('checked', index)
    const response = await connection.send(produceApi, { acks: -1, timeoutMs: 30_000, topicData }, { version: 9 })
    return response.responses[0]?.partitionResponses[0]?.errorCode
  }
  try {
    // The second version is registered when the brokers already know the subject.
    for (const type of ['int', 'long']) {
      const { id } = (await sendRequest(0, '/subjects/checked-value/versions', { type })) as { id: number }
      for (const partition of [0, 1, 2]) {
        expect(await produce(partition, id)).toBe(0)
        expect(await produce(partition, 99)).toBe(Errors.INVALID_RECORD.code)
      }
    }
  } finally {
    await client.close()
  }
})
