import { Errors, type FetchRequest, type FetchResponse, type Input } from '@streambus/protocol'
import { countRecords } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { type FetchDependencies, fetchHandler } from '../../../src/handlers/01-fetch.ts'
import { DelayedFetches } from '../../../src/replica/fetch-watchers.ts'
import { FollowerReader, nearestReplica } from '../../../src/replica/follower-reader.ts'
import { SILENT_PARTITION_REPORTER } from '../../../src/replica/partition-reporter.ts'
import { PLAIN_FETCH } from './fetch-services.ts'
import { batchOf, hostOf, Leadership, ManualClock, newReplica, rolesOf } from './replicas.ts'

const BROKERS = new Map([
  [1, { rack: 'a', isFenced: false }],
  [2, { rack: 'b', isFenced: false }],
  [3, { rack: 'b', isFenced: false }]
])

/** The response to a consumer in `rackId` from a broker that has `partitions`. */
async function fetched(
  partitions: Partial<FetchDependencies['partitions']>,
  rackId: string,
  maxWaitMs = 0,
  { replicaId = -1, isAllowed = true } = {}
): Promise<Input<FetchResponse>['responses'][number]['partitions'][number] | undefined> {
  const clock = new ManualClock()
  const handler = fetchHandler({
    ...PLAIN_FETCH,
    partitions: { nameOf: () => 't', ...partitions } as FetchDependencies['partitions'],
    reporter: SILENT_PARTITION_REPORTER,
    clock,
    parked: new DelayedFetches(),
    bytesMax: () => 1 << 20,
    nearest: nearestReplica(BROKERS, 1),
    onStorageError() {}
  })
  const partition = {
    partition: 0,
    currentLeaderEpoch: 1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1 << 20,
    replicaDirectoryId: '',
    highWatermark: 0
  }
  const request: FetchRequest = {
    clusterId: null,
    replicaId,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    includePurgedOffset: false,
    maxWaitMs,
    minBytes: 1,
    maxBytes: 1 << 20,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: 't', topicId: '', partitions: [partition] }],
    forgottenTopicsData: [],
    rackId
  }
  const context = {
    session: {},
    apiVersion: 12,
    bytesAtOnce: Number.POSITIVE_INFINITY,
    fetchBytesMax: Number.POSITIVE_INFINITY,
    access: { isAllowed: () => isAllowed },
    holdBack() {},
    unpark() {},
    afterWrite() {}
  }
  const result = (await handler.handle(request, context as never)) as Input<FetchResponse>
  return result.responses[0]?.partitions[0]
}

test('a consumer is sent to the in-sync replica in its rack with the highest log end', async () => {
  const clock = new ManualClock()
  const leader = new Leadership(newReplica(clock).replica, 1)
  leader.update(rolesOf([1, 2, 3]), hostOf(clock))
  for (let i = 0; i < 3; i++) leader.commitLater(leader.appendInternal(batchOf('a')))
  leader.onFollowerFetch({ brokerId: 2, brokerEpoch: 1, lastContactMs: 0 }, 1)
  leader.onFollowerFetch({ brokerId: 3, brokerEpoch: 1, lastContactMs: 0 }, 2)
  const requested = async (rack: string) => (await fetched({ leader: () => leader }, rack))?.preferredReadReplica ?? -1
  expect([await requested('b'), await requested('a'), await requested('c'), await requested('')]).toEqual([
    3, -1, -1, -1
  ])
})

test('a follower serves committed records, and only to consumers that request the nearest replica', async () => {
  const { replica } = newReplica()
  const first = new Leadership(replica, 1)
  for (let i = 0; i < 3; i++) first.appendInternal(batchOf('a'))
  first.end('NOT_LEADER_OR_FOLLOWER')
  const copy = new FollowerReader(replica)
  const partitions = { leader: () => 'NOT_LEADER_OR_FOLLOWER' as const, followerReader: () => copy }
  const waiting = fetched(partitions, 'b', 500)
  replica.updateHighWatermark(2)
  const result = await waiting
  expect([countRecords(result?.records as Buffer), result?.highWatermark]).toEqual([2, 2])
  expect((await fetched(partitions, ''))?.errorCode).toBe(Errors.NOT_LEADER_OR_FOLLOWER.code)
  copy.end('NOT_LEADER_OR_FOLLOWER')
  expect((await fetched(partitions, 'b'))?.errorCode).toBe(Errors.NOT_LEADER_OR_FOLLOWER.code)
})

test('a debugging fetch needs READ on the topic', async () => {
  const response = await fetched({}, '', 0, { replicaId: -2, isAllowed: false })
  expect(response?.errorCode).toBe(Errors.TOPIC_AUTHORIZATION_FAILED.code)
})
