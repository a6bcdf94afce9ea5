import { holdCommitsApi, listOffsetsApi } from '@streambus/protocol'
import { type Address, Connection, parseBootstrap } from '@streambus/wire-client'
import { expect, onTestFinished, test } from 'vitest'
import { beginTransaction, startBroker } from '../src/index.ts'

test('a commit during HoldCommits gets its markers and its response at the release', async () => {
  const config = { 'transaction.state.log.num.partitions': 1 }
  const broker = await startBroker({ memory: true, topics: ['orders'], config })
  onTestFinished(() => broker.stop())
  const connection = await Connection.open({ address: parseBootstrap(broker.bootstrap)[0] as Address, clientId: 'c' })
  onTestFinished(() => connection.destroy())
  const lastStableOffset = async (name: string): Promise<number | undefined> => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
    const response = await connection.send(listOffsetsApi, { replicaId: -1, isolationLevel: 1, topics })
    return response.topics[0]?.partitions[0]?.offset
  }
  const transaction = await beginTransaction(broker.bootstrap, {
    transactionalId: 'a',
    topic: 'orders',
    partitions: [0]
  })
  const held = await connection.send(holdCommitsApi, { holdId: 'h', release: false })
  expect(held).toMatchObject({ errorCode: 0, shards: [{ partitionIndex: 0 }] })
  const beforeDecision = await lastStableOffset('__transaction_state')
  let isAcknowledged = false
  const committed = transaction.end(true).then(() => (isAcknowledged = true))
  await expect.poll(() => lastStableOffset('__transaction_state')).not.toBe(beforeDecision)
  expect([await lastStableOffset('orders'), isAcknowledged]).toEqual([0, false])
  expect(await connection.send(holdCommitsApi, { holdId: 'h', release: true })).toMatchObject({ errorCode: 0 })
  await committed
  await expect.poll(() => lastStableOffset('orders')).toBe(2)
})
