// Reads during a rolling upgrade, when a leader does not have the PartitionReader's RPCs.
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { SchemaTopic } from '../../src/http/schema-registry/topic-log.ts'
import { SchemasTopicReader } from '../../src/http/schema-registry/topic-reader.ts'
import { type ClusterAccessOptions, ClusterReader } from '../../src/partition-access/cluster-access.ts'
import { LocalReader } from '../../src/partition-access/local-access.ts'
import { DataAccessError } from '../../src/partition-access/partition-access.ts'
import { Router } from '../../src/partition-access/router.ts'
import type { FollowerReader } from '../../src/replica/follower-reader.ts'

const TOO_OLD = new DataAccessError('UNSUPPORTED_VERSION', 'broker 2 runs an older release')
const clock = new ManualClock()

/** Creates a reader on broker 1, which is a follower of broker 2. */
function readerWith(isr: readonly number[]): ClusterReader {
  const image = { topicByName: () => ({ partitions: [{ leader: 2, leaderEpoch: 0, replicas: [1, 2], isr }] }) }
  const replica = { sharedLogStart: 0, clientHighWatermark: 7, lastStableOffset: 7 }
  const options = {
    nodeId: 1,
    image,
    router: new Router(clock, () => false),
    peer: () => () => Promise.reject(TOO_OLD)
  }
  const local = new LocalReader({ leader: () => 'NOT_LEADER_OR_FOLLOWER' })
  return new ClusterReader(options as unknown as ClusterAccessOptions, local, {
    followerReader: () => ({ replica }) as FollowerReader
  })
}

test.each([
  [[1, 2], true, { highWatermark: 7 }],
  [[1, 2], false, { errorName: 'UNSUPPORTED_VERSION' }],
  [[2], true, { errorName: 'UNSUPPORTED_VERSION' }]
])('the local follower is read only if it is in the ISR %j and allowed: %s', async (isr, allowsFollower, wanted) => {
  const request = { topic: 't', partitions: [0], timestamp: null }
  expect(await readerWith(isr).offsets(request, { allowsFollower })).toMatchObject([wanted])
})

test('schemas are read with the released RPC', async () => {
  const records = [{ offset: 0, key: null, value: null, timestampMs: 1 }]
  const log = new SchemasTopicReader({
    clock,
    localTopic: {} as SchemaTopic,
    locateLeader: () => 2,
    reader: () => readerWith([1, 2]),
    sendRpc: async (_, name) =>
      name === 'schemaPage' ? ({ incarnation: 'T:0', endOffset: 1, records, nextOffset: 1 } as never) : null
  })
  const read: unknown[] = []
  expect(await log.read(0, record => void read.push(record))).toBe(1)
  expect([read, log.incarnation, log.endOffset]).toEqual([records, 'T:0', 1])
})
