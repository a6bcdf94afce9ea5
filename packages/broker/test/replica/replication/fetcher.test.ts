import { Errors, type FetchRequest, type Input } from '@streambus/protocol'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { Fetcher, type LeaderLink } from '../../../src/replica/replication/fetcher.ts'
import { FollowerFetchState, type LeaderResponse } from '../../../src/replica/replication/follower-fetch-state.ts'
import { ReassignmentThrottle } from '../../../src/replica/replication/reassignment-throttle.ts'
import { TOPIC_DEFAULTS } from '../../bare-broker.ts'
import {
  batchOf,
  EMPTY_RESPONSE,
  ManualClock,
  NO_EVENTS,
  newReplica,
  reopenReplica,
  settle,
  TOPIC_ID,
  withRoles
} from './replicas.ts'

function fetcherOver(
  link: LeaderLink,
  clock: ManualClock,
  onFailed: (error: string) => void = error => expect.fail(error),
  throttledBytesPerSecond = Number.POSITIVE_INFINITY
): Fetcher {
  return new Fetcher({
    clock,
    link: () => link,
    nodeId: 2,
    brokerEpoch: () => 1,
    bytesMax: () => 1 << 20,
    partitionBytesMax: () => 1 << 20,
    throttle: new ReassignmentThrottle(clock, () => throttledBytesPerSecond),
    onFailed,
    onRecords() {}
  })
}

const LEADER = { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} }

test('a response that arrives during a process pause does not time out', async () => {
  const clock = new ManualClock()
  const results: (() => void)[] = []
  const failures: string[] = []
  const link = {
    fetch: () =>
      new Promise<never>(resolve => {
        results.push(() => resolve({ errorCode: 0, sessionId: 7, responses: [] } as never))
      }),
    close() {}
  }
  const fetcher = fetcherOver(link, clock, error => void failures.push(error))
  fetcher.add(new FollowerFetchState(newReplica(clock).replica, LEADER))
  // Timers run before socket reads.
  clock.advance(2_000)
  results.shift()?.()
  await settle()
  clock.advance(30)
  expect(failures).toEqual([])
  clock.advance(2_000)
  clock.advance(30)
  expect(failures).toEqual(['TIMED_OUT'])
  fetcher.close()
})

test.each([
  ['UNKNOWN_LEADER_EPOCH', 2],
  ['NOT_LEADER_OR_FOLLOWER', 2],
  ['KAFKA_STORAGE_ERROR', 20]
] as const)('after %s, the backoff starts at %i ms and doubles', async (error, firstMs) => {
  const clock = new ManualClock()
  const { link, offsets, respond } = manualLink()
  const fetcher = fetcherOver(link, clock)
  fetcher.add(new FollowerFetchState(newReplica(clock).replica, LEADER))
  for (const count of [1, 2]) {
    await respond({ ...EMPTY_RESPONSE, errorCode: Errors[error].code })
    clock.advance(count * firstMs - 1)
    expect(offsets.flat()).toHaveLength(count)
    clock.advance(1)
    expect(offsets.flat()).toHaveLength(count + 1)
    await respond()
  }
  fetcher.close()
})

test('the first response of a session is not delayed, so that later partitions need not wait', async () => {
  const clock = new ManualClock()
  const requested: Input<FetchRequest>[] = []
  const link = {
    fetch: async (request: Input<FetchRequest>) => {
      requested.push(request)
      if (request.maxWaitMs !== 0) await new Promise(() => {})
      return { errorCode: 0, sessionId: 7, responses: [] } as never
    },
    close() {}
  }
  const fetcher = fetcherOver(link, clock)
  fetcher.add(new FollowerFetchState(newReplica(clock).replica, LEADER))
  await settle()
  fetcher.add(new FollowerFetchState(newReplica(clock).replica, LEADER))
  await settle()
  expect(requested.map(({ sessionId, topics }) => [sessionId, topics?.length])).toEqual([
    [0, 1],
    [7, 0],
    [7, 1]
  ])
  fetcher.close()
})

test('a partition whose backoff expires while its response is in flight waits for its fsync', async () => {
  const clock = new ManualClock()
  const results: ((responses: readonly LeaderResponse[]) => void)[] = []
  const failures: (() => void)[] = []
  const link = {
    fetch: () =>
      new Promise<never>((resolve, reject) => {
        failures.push(() => reject(new Error('gone')))
        results.push(partitions => {
          const responses = [{ topicId: TOPIC_ID, partitions }]
          resolve({ errorCode: 0, sessionId: 7, responses } as never)
        })
      }),
    close() {}
  }
  const fetcher = fetcherOver(link, clock, () => {})
  const { replica } = newReplica(clock)
  fetcher.add(new FollowerFetchState(replica, LEADER))
  results[0]?.([{ ...EMPTY_RESPONSE, errorCode: Errors.NOT_LEADER_OR_FOLLOWER.code }])
  await settle()
  // The connection closes during the backoff, and the new session requests all partitions.
  failures[1]?.()
  await settle()
  clock.advance(0)
  expect(results).toHaveLength(3)
  clock.advance(20)
  results[2]?.([{ ...EMPTY_RESPONSE, records: batchOf('a') }])
  await settle()
  expect(replica.log.logEndOffset).toBe(1)
  fetcher.close()
})

test('one request reports all partitions that the same fsync has made durable', async () => {
  const clock = new ManualClock()
  const requests: Input<FetchRequest>[] = []
  const respond: ((partitions: readonly LeaderResponse[]) => void)[] = []
  const link = {
    fetch: (request: Input<FetchRequest>) =>
      new Promise<never>(resolve => {
        requests.push(request)
        respond.push(partitions =>
          resolve({ errorCode: 0, sessionId: 7, responses: [{ topicId: TOPIC_ID, partitions }] } as never)
        )
      }),
    close() {}
  }
  const fetcher = fetcherOver(link, clock)
  const disk = new MemoryDisk({ syncs: 'manual' })
  const indexes = [0, 1, 2]
  const onDurable = (following: FollowerFetchState): void => fetcher.durable(following)
  for (const index of indexes)
    fetcher.add(new FollowerFetchState(reopenReplica(disk, clock, 0, { index }), { ...LEADER, onDurable }))
  respond[0]?.([])
  await settle()
  respond[1]?.(indexes.map(partitionIndex => ({ ...EMPTY_RESPONSE, partitionIndex, records: batchOf('a') })))
  await settle()
  disk.completeSyncs()
  await settle()
  const offsets = requests.slice(2).map(({ topics }) => topics?.[0]?.partitions.map(({ fetchOffset }) => fetchOffset))
  expect(offsets).toEqual([[1, 1, 1]])
  fetcher.close()
})

/** A leader that responds when the test tells it to. `offsets` has the fetch offsets of each request. */
function manualLink() {
  const offsets: number[][] = []
  const requests: Input<FetchRequest>[] = []
  const pending: PromiseWithResolvers<never>[] = []
  const link = {
    receivedBytes: 0,
    fetch(request: Input<FetchRequest>) {
      requests.push(request)
      offsets.push(request.topics?.[0]?.partitions.map(({ fetchOffset }) => fetchOffset) ?? [])
      const response = Promise.withResolvers<never>()
      pending.push(response)
      return response.promise
    },
    close() {}
  }
  const respond = (...partitions: readonly LeaderResponse[]): Promise<void> => {
    pending.shift()?.resolve({ errorCode: 0, sessionId: 7, responses: [{ topicId: TOPIC_ID, partitions }] } as never)
    return settle()
  }
  const disconnect = (): Promise<void> => {
    for (const response of pending.splice(0)) response.reject(new Error('disconnected'))
    return settle()
  }
  return { link, requests, offsets, pending, respond, disconnect }
}

test('a fetch times out only after its response has stopped arriving', () => {
  const clock = new ManualClock()
  const { link } = manualLink()
  const failures: string[] = []
  const fetcher = fetcherOver(link, clock, error => void failures.push(error))
  fetcher.add(new FollowerFetchState(newReplica(clock).replica, LEADER))
  for (let seconds = 0; seconds < 10; seconds++) {
    link.receivedBytes += 1_000
    clock.advance(1_000)
  }
  expect(failures).toEqual([])
  for (let seconds = 0; seconds < 4; seconds++) clock.advance(1_000)
  expect(failures).toEqual(['TIMED_OUT'])
  fetcher.close()
})

test('a response of an ended session does not double the timeout', async () => {
  const clock = new ManualClock()
  const { link, pending, respond } = manualLink()
  const failures: string[] = []
  const fetcher = fetcherOver(link, clock, error => void failures.push(error))
  const fetchState = new FollowerFetchState(newReplica(clock).replica, LEADER)
  fetcher.add(fetchState)
  await respond()
  fetcher.add(fetchState)
  pending.shift()?.resolve({ errorCode: Errors.INVALID_FETCH_SESSION_EPOCH.code } as never)
  await settle()
  clock.advance(1)
  link.receivedBytes += 20
  await respond()
  for (let step = 0; step < 21; step++) clock.advance(100)
  expect(failures).toEqual(['INVALID_FETCH_SESSION_EPOCH', 'TIMED_OUT'])
  fetcher.close()
})

test.each([
  { isInIsr: false, fetched: [0] },
  { isInIsr: true, fetched: [0, 1] }
])('a replica that a reassignment adds is throttled only outside the ISR: %o', async ({ isInIsr, fetched }) => {
  const clock = new ManualClock()
  const { link, offsets, respond } = manualLink()
  const fetcher = fetcherOver(link, clock, undefined, 1)
  const { replica } = newReplica(clock, { flushPolicy: 'os' })
  fetcher.add(new FollowerFetchState(withRoles(replica, { isAdding: true, isInIsr }), LEADER))
  await respond({ ...EMPTY_RESPONSE, records: batchOf('a') })
  expect(offsets.flat()).toEqual(fetched)
  fetcher.close()
})

test('a partition that is due when flush.policy changes from os to synced is fetched after its fsync', async () => {
  const clock = new ManualClock()
  const { link, offsets, respond, disconnect } = manualLink()
  const fetcher = fetcherOver(link, clock, () => {})
  const disk = new MemoryDisk({ syncs: 'manual' })
  const replica = reopenReplica(disk, clock, 0, { settings: { flushPolicy: 'os' } })
  fetcher.add(new FollowerFetchState(replica, { ...LEADER, onDurable: following => fetcher.durable(following) }))
  await respond({ ...EMPTY_RESPONSE, records: batchOf('a') })
  // The partition stays due during the reconnect backoff.
  await disconnect()
  offsets.length = 0
  replica.updateSettings(TOPIC_DEFAULTS)
  clock.advance(0)
  await respond()
  expect(offsets.flat()).toEqual([])
  disk.completeSyncs()
  await settle()
  expect(offsets.flat()).toEqual([1])
  fetcher.close()
})

test('after a disconnect, the next session begins only when a partition has finished its fsync', async () => {
  const clock = new ManualClock()
  const { link, offsets, respond, disconnect } = manualLink()
  const fetcher = fetcherOver(link, clock, () => {})
  const disk = new MemoryDisk({ syncs: 'manual' })
  const replica = reopenReplica(disk, clock, 0, { settings: { flushPolicy: 'os' } })
  fetcher.add(new FollowerFetchState(replica, { ...LEADER, onDurable: following => fetcher.durable(following) }))
  await respond({ ...EMPTY_RESPONSE, records: batchOf('a') })
  replica.updateSettings(TOPIC_DEFAULTS)
  await disconnect()
  offsets.length = 0
  clock.advance(10)
  disk.completeSyncs()
  await settle()
  expect(offsets).toEqual([[1]])
  fetcher.close()
})

function followingOf(
  clock: ManualClock,
  index: number,
  roles: Parameters<typeof withRoles>[1] = {}
): FollowerFetchState {
  const replica = reopenReplica(new MemoryDisk(), clock, 0, { index, settings: { flushPolicy: 'os' } })
  return new FollowerFetchState(withRoles(replica, roles), LEADER)
}

test('the reassignment throttle does not delay other replicas that catch up', async () => {
  const clock = new ManualClock()
  const { link, requests, respond } = manualLink()
  const fetcher = fetcherOver(link, clock, undefined, 1)
  fetcher.add(followingOf(clock, 0, { isInIsr: false, isAdding: true }))
  await respond({ ...EMPTY_RESPONSE, records: batchOf('a') })
  fetcher.add(followingOf(clock, 1, { isInIsr: false }))
  expect(requests.at(-1)?.topics).toMatchObject([{ partitions: [{ partition: 1 }] }])
  fetcher.close()
})

test.each([
  ['forgets a removed partition', 1, [{ topicId: TOPIC_ID, partitions: [0] }]],
  ['keeps a partition that is removed and added again', 0, []]
])('the fetch session %s', async (_, addedIndex, forgottenTopicsData) => {
  const clock = new ManualClock()
  const { link, requests, respond } = manualLink()
  const fetcher = fetcherOver(link, clock)
  const removed = followingOf(clock, 0)
  fetcher.add(removed)
  await respond()
  requests.length = 0
  fetcher.remove(removed)
  fetcher.add(followingOf(clock, addedIndex))
  expect(requests).toMatchObject([{ topics: [{ partitions: [{ partition: addedIndex }] }], forgottenTopicsData }])
  fetcher.close()
})

test.each([
  ['doubles after a fast response that leaves it behind', 2, 32_768],
  ['is unchanged by a response that reaches the high watermark', 1, 16_384]
])('the fetch size of a replica that is being added %s', async (_, highWatermark, partitionMaxBytes) => {
  const clock = new ManualClock()
  const { link, requests, respond } = manualLink()
  const fetcher = fetcherOver(link, clock)
  fetcher.add(followingOf(clock, 0, { isInIsr: false, isAdding: true }))
  fetcher.add(followingOf(clock, 1))
  await respond({ ...EMPTY_RESPONSE, records: batchOf('a'.repeat(1_000)), highWatermark })
  expect(requests.at(-1)?.topics?.[0]?.partitions.at(-1)).toMatchObject({ partition: 0, partitionMaxBytes })
  fetcher.close()
})

test.each([
  ['an idle partition gets a request', [], [0, 0]],
  ['a busy partition gets no extra request', ['a'], [0, 1]]
])('after the log start has moved, %s', async (_name, values, expected) => {
  const clock = new ManualClock()
  const { link, offsets, respond } = manualLink()
  const fetcher = fetcherOver(link, clock)
  const replica = reopenReplica(new MemoryDisk(), clock, 0, { settings: { flushPolicy: 'os' } })
  const fetchState = new FollowerFetchState(replica, LEADER)
  fetcher.add(fetchState)
  await respond()
  fetcher.logStartMoved(fetchState)
  clock.advance(1)
  for (const value of values) await respond({ ...EMPTY_RESPONSE, records: batchOf(value) })
  clock.advance(100)
  expect(offsets.flat()).toEqual(expected)
  fetcher.close()
})
