// The `txn` and `group` commands after the failure of a broker.

import { createClient, findCoordinator, withClient } from '@streambus/client'
import { createTopicsApi } from '@streambus/protocol'
import { beginTransaction, startCluster, type TestCluster } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import { run } from '../fake-io.ts'

let cluster: TestCluster
let down: number
let bootstrap: string

// Partition 0 of `orders` has an open transaction. Its coordinator and partition 1 are on a broker that is down.
beforeAll(async () => {
  const config = { 'transaction.state.log.num.partitions': 1, 'transaction.state.log.replication.factor': 1 }
  cluster = await startCluster(3, { memory: true, config })
  const client = createClient({ bootstrap: cluster.bootstrap, clientId: 'test' })
  down = await client.retry(() => findCoordinator(client, 't', 'transaction'))
  const survivor = cluster.brokers.find(({ nodeId }) => nodeId !== down)
  bootstrap = survivor?.bootstrap ?? ''
  const assignments = [survivor?.nodeId ?? -1, down].map((id, partitionIndex) => ({ partitionIndex, brokerIds: [id] }))
  const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
  await (await client.controller()).send(createTopicsApi, { topics, timeoutMs: 30_000, validateOnly: false })
  await beginTransaction(bootstrap, { transactionalId: 't', topic: 'orders', partitions: [0] })
  await cluster.brokers.find(({ nodeId }) => nodeId === down)?.kill()
  await client.destroy()
  await withClient({ bootstrap, clientId: 'test' }, other =>
    eventually(async () => expect((await other.metadata([])).brokers).toHaveLength(2), 90_000, 200)
  )
}, 120_000)

afterAll(() => cluster.stop())

test('group lag does not report a fenced broker that held nothing it needs', async () => {
  const { stderr } = await run(['-b', bootstrap, '--admin', 'none', 'group', 'lag'])
  expect(stderr).toMatch(/^no consumer groups/)
})

const txn = (...args: string[]) => run(['-b', bootstrap, 'txn', ...args])

test('list names the offline partitions of the transaction state topic', async () => {
  expect(await txn('list')).toMatchObject({
    exitCode: 0,
    stderr: `streambus: partial result: __transaction_state:0 is offline (assigned to broker ${down})\n`
  })
})

test.each([[['find-hanging']], [['abort', '--hanging', '--yes']]])('%j names offline partitions', async args => {
  expect(await txn(...args, '--topic', 'orders:1')).toMatchObject({
    exitCode: 0,
    stderr: `streambus: partial result: orders:1 is offline (assigned to broker ${down})\n`
  })
})

test.each([[['find-hanging']], [['abort', '--hanging', '--yes']]])(
  '%j does not treat the transaction of an offline coordinator as hanging',
  async args => {
    const { exitCode, stdout, stderr } = await txn(...args)
    expect([exitCode, stdout.toString()]).toEqual([1, ''])
    expect(stderr).toContain('__transaction_state:0 is offline')
  }
)
