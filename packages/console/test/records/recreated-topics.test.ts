// A redrive does not continue on a topic that was deleted and created again with the same name.
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { RedriveProgress } from '../../src/records/record-json.ts'
import { cli } from '../changes/admin-client.ts'

let broker: TestBroker

beforeAll(async () => {
  broker = await startBroker({ memory: true })
})

afterAll(() => broker.stop())

test.each(['source', 'target'] as const)('the %s', async role => {
  const topics = { source: `${role}.dlq`, target: role }
  const redrive = async (body: object): Promise<RedriveProgress> => {
    const url = `${broker.adminUrl}/console/api/redrive?topic=${topics.source}&to=${topics.target}&rate=10&dry=0`
    const headers = { 'Content-Type': 'application/json' }
    const text = await (await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })).text()
    return JSON.parse(text.trim().split('\n').at(-1) ?? '') as RedriveProgress
  }
  await cli(broker, ['topic', 'create', topics.source, topics.target, '--partitions', '1'])
  await cli(broker, ['produce', topics.source], 'a\nb\nc\n')
  const { cursor, sentTotal } = await redrive({ durationMs: 0 })
  expect(sentTotal).toBe(1)
  await cli(broker, ['topic', 'delete', topics[role]])
  await cli(broker, ['topic', 'create', topics[role], '--partitions', '1'])
  if (role === 'source') await cli(broker, ['produce', topics.source], 'x\ny\nz\n')
  expect(await redrive({ cursor })).toEqual({ problem: expect.stringContaining(`${topics[role]} has been deleted`) })
  expect(await cli(broker, ['consume', topics.target])).toBe(role === 'source' ? 'a\n' : '')
})
