// A Node client of the service workload, so that the tests need neither Python nor Java. It sends without pauses.
import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { nodeClock } from '@streambus/base/node'
import { fetchApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder, readRecords } from '@streambus/protocol/records'
import { type Address, ClusterClient, Connection, parseBootstrap } from '@streambus/wire-client'
import { walkBatches } from '../batch.ts'

const input = createInterface(process.stdin)[Symbol.asyncIterator]()

async function checkpoint(report = 'ok') {
  console.log(report)
  await input.next()
}

async function produce(cluster: ClusterClient, topic: string, partitions: number, count: number) {
  for (let sent = 0; sent < count; sent++) {
    const index = sent % partitions
    const builder = new RecordBatchBuilder()
    builder.append({ timestamp: 0, key: null, value: Buffer.from(`${process.hrtime.bigint()}`) })
    const topicData = [{ name: topic, partitionData: [{ index, records: builder.build() }] }]
    const { connection } = await cluster.leader(topic, index)
    await connection.send(produceApi, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData })
  }
  return 'ok'
}

/** Sends a second Fetch while the first waits, as a Java consumer does. */
async function fetchTwice(cluster: ClusterClient, topic: string) {
  const { connection } = await cluster.leader(topic, 0)
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }]
  await Promise.all([1000, 0].map(maxWaitMs => connection.send(fetchApi, { maxWaitMs, minBytes: 1, topics })))
}

const offsets: number[] = []

async function consume(cluster: ClusterClient, topic: string, partitions: number, count: number) {
  const times: bigint[] = []
  for (let partition = 0; times.length < 2 * count; partition = (partition + 1) % partitions) {
    const { connection } = await cluster.leader(topic, partition)
    const wanted = [{ partition, fetchOffset: offsets[partition] ?? 0, partitionMaxBytes: 2 ** 20 }]
    const request = { maxWaitMs: 10, minBytes: 1, topics: [{ topic, partitions: wanted }] }
    const records = (await connection.send(fetchApi, request)).responses[0]!.partitions[0]!.records!
    let position = 0
    walkBatches(records, ({ baseOffset, bytes }) => {
      assert.equal(baseOffset, offsets[partition] ?? baseOffset)
      offsets[partition] = baseOffset + 1
      const sentNs = BigInt(String(readRecords(records.subarray(position, position + bytes))[0]!.value))
      times.push(sentNs, process.hrtime.bigint() - sentNs)
      position += bytes
    })
  }
  return times.join(' ')
}

for (let line = await input.next(); line.done !== true; line = await input.next()) {
  const [role, bootstrap = '', topic = '', partitions, , , ...phases] = line.value.split(' ')
  const open = (address: Address) => Connection.open({ address, clientId: 'test' })
  const cluster = new ClusterClient({ bootstrap: parseBootstrap(bootstrap), clock: nodeClock, open })
  if (role === 'consume') await fetchTwice(cluster, topic).then(() => checkpoint())
  const transfer = role === 'consume' ? consume : produce
  for (const count of phases) await checkpoint(await transfer(cluster, topic, Number(partitions), Number(count)))
  await cluster.close()
  console.log('closed')
}
