import { SpawnedBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { clients } from './clients.ts'
import { differences } from './job.ts'
import { runClient } from './run-client.ts'

describe('KafkaJS copies numbers in transactions', () => {
  let broker: SpawnedBroker
  beforeAll(async () => {
    const config = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }
    broker = await SpawnedBroker.start({ config: { ...config, 'group.initial.rebalance.delay.ms': 0 } })
  })
  afterAll(() => broker.stop())

  test('each once and in order, though the broker is killed', async () => {
    const killable = {
      bootstrap: broker.bootstrap,
      async killAndStart() {
        await broker.kill()
        await broker.start()
      }
    }
    const client = clients.find(({ name }) => name === 'kafkajs') as (typeof clients)[number]
    const command = (await client.command()) as readonly string[]
    const amounts = { records: 4_000, kills: 2, seed: 1, workers: 1 }
    const { problems } = await runClient(killable, client, { command, amounts, say: () => undefined })
    expect(problems).toEqual([])
  })
})

test('lost, duplicated, reordered and unknown records are found', () => {
  const expected = new Map([['a', ['1', '2', '3', '4']]])
  expect(differences(expected, expected)).toEqual([])
  const seen = new Map([
    ['a', ['1', '3', '2', '3']],
    ['b', ['1']]
  ])
  expect(differences(expected, seen)).toEqual([
    'a: 1 lost, such as 4',
    'a: 1 duplicated, such as 3',
    'a: 1 reordered, such as 2',
    'b: 1 unknown, such as 1'
  ])
})
