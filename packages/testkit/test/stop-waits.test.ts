// On graceful shutdown, pending requests get responses that let clients continue, and none counts as failed.
import {
  Errors,
  fetchApi,
  findCoordinatorApi,
  joinGroupApi,
  metadataApi,
  produceApi,
  syncGroupApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import { MemoryDisk } from '../src/memory-disk.ts'
import { startBroker, type TestBroker } from '../src/start-broker.ts'

function connect({ bootstrap }: TestBroker): Promise<Connection> {
  const [address] = parseBootstrap(bootstrap)
  if (address === undefined) throw new Error('no bootstrap address')
  return Connection.open({ address, clientId: 'test' })
}

/** Without a member id, the response assigns one. */
function join(connection: Connection, groupId: string, memberId = '') {
  const body = {
    groupId,
    sessionTimeoutMs: 30_000,
    rebalanceTimeoutMs: 30_000,
    memberId,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }]
  }
  return connection.send(joinGroupApi, body, { version: 5 })
}

/** Resolves when so many requests of each kind are being handled. */
async function handling({ broker }: TestBroker, wanted: Readonly<Record<string, number>>): Promise<void> {
  const { requestsInFlight } = broker.metrics.cells
  const isInFlight = ([api, count]: [string, number]): boolean => requestsInFlight.child(api).value === count
  while (!Object.entries(wanted).every(isInFlight)) await new Promise(setImmediate)
}

/** The server-side errors in the broker's metrics. */
function failures({ broker }: TestBroker): string[] {
  const { requestErrors, requestFailures, requestResults } = broker.metrics.cells
  const errors = [...requestErrors.children()].filter(({ labels }) => Object.values(labels).includes('server'))
  const bad = [...requestResults.children()].filter(({ labels }) => Object.values(labels).includes('bad'))
  return [...errors, ...bad, ...requestFailures.children()]
    .filter(({ cell }) => cell.value > 0)
    .map(({ labels }) => JSON.stringify(labels))
}

test('members in a join or a sync, a long poll, and a write that is not yet on disk', async () => {
  const disk = new MemoryDisk()
  const broker = await startBroker({ disk, config: { 'group.initial.rebalance.delay.ms': '0' } })
  const [first, second, third, reader, writer] = await Promise.all(Array.from({ length: 5 }, () => connect(broker)))
  if (!first || !second || !third || !reader || !writer) throw new Error('there are five connections')
  await first.send(metadataApi, { topics: [{ name: 't' }], allowAutoTopicCreation: true })
  await first.send(findCoordinatorApi, { keyType: 0, coordinatorKeys: ['syncing', 'joining'] })

  // The second member is in the generation once the first has joined again, and waits for the leader's assignment.
  const leader = await join(first, 'syncing')
  await join(first, 'syncing', leader.memberId)
  const { memberId } = await join(second, 'syncing')
  const joining = join(second, 'syncing', memberId)
  await handling(broker, { JoinGroup: 1 })
  await Promise.all([join(first, 'syncing', leader.memberId), joining])
  const protocol = { protocolType: 'consumer', protocolName: 'range' }
  const sync = { groupId: 'syncing', generationId: 2, memberId, ...protocol, assignments: [] }
  const synced = second.send(syncGroupApi, sync)
  const present = await join(first, 'joining')
  await join(first, 'joining', present.memberId)
  const late = await join(third, 'joining')
  const joined = join(third, 'joining', late.memberId)
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
  const poll = { maxWaitMs: 60_000, minBytes: 1, maxBytes: 1_000, topics: [{ topic: 't', partitions }] }
  const fetched = reader.send(fetchApi, poll, { version: 12 })
  const resume = disk.stallSyncs('.journal')
  const batch = new RecordBatchBuilder()
  batch.append({ key: null, value: Buffer.from('v'), headers: [], timestamp: 1 })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batch.build() }] }]
  const produced = writer.send(produceApi, { acks: -1, timeoutMs: 30_000, topicData })
  await handling(broker, { SyncGroup: 1, JoinGroup: 1, FetchConsumer: 1, Produce: 1 })

  const stopped = broker.stop()
  expect((await synced).errorCode).toBe(Errors.NOT_COORDINATOR.code)
  expect((await joined).errorCode).toBe(Errors.NOT_COORDINATOR.code)
  expect((await fetched).responses[0]?.partitions[0]?.errorCode).toBe(0)
  resume()
  expect((await produced).responses[0]?.partitionResponses[0]?.errorCode).toBe(0)
  await stopped
  expect(failures(broker)).toEqual([])
})
