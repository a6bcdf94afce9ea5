// Tests the topic list's values across successive requests.
import { expect, test } from 'vitest'
import type { BrokerFacts, TopicFacts } from '../src/broker-facts.ts'
import { Topics } from '../src/topics.ts'
import { clusterWith } from './facts.ts'

function topicOf(name: string, { end, size }: { readonly end: number; readonly size: number }): TopicFacts {
  const log = { logStartOffset: 0, highWatermark: end, lastStableOffset: end, sizeBytes: size, lastAppendMs: 0 }
  const partition = { index: 0, leader: 0, replicas: [0], isr: [0], local: log }
  return { name, isInternal: name.startsWith('__'), configs: new Map(), partitions: [partition] }
}

function listOf(topics: Map<string, TopicFacts>): { readonly topics: Topics; pass(ms: number): void } {
  let nowMs = 0
  const facts: Pick<BrokerFacts, 'groups' | 'topic' | 'topicNames'> = {
    groups: async () => [],
    topicNames: () => [...topics.keys()],
    topic: name => topics.get(name) ?? null
  }
  const host = { monotonicMs: () => nowMs, pause: async () => {}, topicSettings: () => [] }
  return {
    topics: new Topics({ ...host, facts: facts as BrokerFacts, cluster: clusterWith(facts) }),
    pass: ms => void (nowMs += ms)
  }
}

test('how fast each topic grows, in records and bytes, and the size of all', async () => {
  const all = new Map([['clicks', topicOf('clicks', { end: 100, size: 5_000 })]])
  const { topics, pass } = listOf(all)
  expect((await topics.list({ find: '', order: 'name' })).topics[0]).toMatchObject({ rate: null, growth: null })
  all.set('clicks', topicOf('clicks', { end: 300, size: 25_000 }))
  all.set('orders', topicOf('orders', { end: 1, size: 100 }))
  pass(4_000)
  const { topics: rows, size } = await topics.list({ find: 'click', order: 'size' })
  expect(rows).toMatchObject([{ name: 'clicks', rate: 50, growth: 5_000 }])
  expect(size).toBe(25_100)
})

test('internal and tool topics are listed after application topics', async () => {
  const names = ['_schemas', '__consumer_offsets', 'orders', 'Clicks']
  const { topics } = listOf(new Map(names.map(name => [name, topicOf(name, { end: 0, size: 0 })])))
  const { topics: rows } = await topics.list({ find: '', order: 'name' })
  expect(rows.map(({ name }) => name)).toEqual(['Clicks', 'orders', '__consumer_offsets', '_schemas'])
})
