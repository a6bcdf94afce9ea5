import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { ImageListener } from '../../src/controller/quorum/metadata-store.ts'
import { AdvertisedBrokers } from '../../src/handlers/advertised-brokers.ts'
import { leaderHints } from '../../src/handlers/current-leaders.ts'
import type { RegisteredBroker } from '../../src/metadata/image.ts'

function broker(nodeId: number, isFenced = false): RegisteredBroker {
  return { nodeId, host: `h${nodeId}`, port: 9092, rack: null, epoch: 1, isStopping: false, isFenced }
}

test('a fenced broker stays advertised for some seconds, unless it was never live', () => {
  const clock = new ManualClock()
  const brokers = new Map([broker(1), broker(2), broker(3, true)].map(each => [each.nodeId, each]))
  const listeners: ImageListener[] = []
  const image = { brokers } as never
  const reported = new AdvertisedBrokers({ image, onImage: listener => void listeners.push(listener) }, clock)
  const ids = (name: string | null = null, isAlone = true) => {
    const software = name === null ? null : { name, version: '1' }
    return reported.listFor({ software }, isAlone).map(({ nodeId }) => nodeId)
  }
  const set = (nodeId: number, isFenced: boolean) => {
    brokers.set(nodeId, broker(nodeId, isFenced))
    // Image listeners are called in sequence, and an earlier one may be slow.
    expect(ids()).toEqual([1, 2])
    for (const listener of listeners) void listener(new Set(), image)
  }
  expect(ids()).toEqual([1, 2])
  set(2, true)
  expect(ids()).toEqual([1, 2])
  // Admin tools contact every advertised broker.
  expect(ids('apache-kafka-java')).toEqual([1])
  expect(ids('apache-kafka-java', false)).toEqual([1, 2])
  expect(ids('librdkafka')).toEqual([1, 2])
  clock.advance(9_999)
  expect(ids()).toEqual([1, 2])
  clock.advance(1)
  expect(ids()).toEqual([1])
  set(2, false)
  expect(ids()).toEqual([1, 2])
})

test('a non-leader adds the current leader to each partition, and its endpoint once', () => {
  const partitions = [
    { leader: 2, leaderEpoch: 7 },
    { leader: 1, leaderEpoch: 8 },
    { leader: -1, leaderEpoch: 9 }
  ]
  const image = {
    brokers: new Map([1, 2].map(id => [id, broker(id)])),
    topicByName: (name: string) => (name === 't' ? { partitions } : undefined),
    topicById: (id: string) => (id === 'id' ? { partitions } : undefined)
  } as never
  const responses = (codes: number[]) => codes.map((errorCode, index) => ({ index, errorCode }))
  const topics = [
    { topic: 't', topicId: '', partitions: responses([6, 6, 6]) },
    { topic: '', topicId: 'id', partitions: responses([74, 0, 0]) },
    { topic: 'gone', topicId: '', partitions: responses([6]) }
  ]
  const session = { listener: 'PLAINTEXT', advertised: { host: 'me', port: 1 } } as never
  expect(leaderHints(image, 1)(topics, session)).toEqual([{ nodeId: 2, host: 'h2', port: 9092, rack: null }])
  const currentLeader = { leaderId: 2, leaderEpoch: 7 }
  expect(topics.flatMap(topic => topic.partitions).filter(response => 'currentLeader' in response)).toEqual([
    { index: 0, errorCode: 6, currentLeader },
    { index: 0, errorCode: 74, currentLeader }
  ])
})
