import { leaveGroupApi, offsetCommitApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { MetadataState } from '../../../src/metadata/image.ts'
import type { TrackedRequest } from '../../../src/net/pipeline/request-reporter.ts'
import { OffsetResets } from '../../../src/observability/audit/offset-resets.ts'
import { ManualClock } from '../manual-clock.ts'

/** A group whose offset of t-0 is 10. */
function setup(hasHadMembers: boolean) {
  const clock = new ManualClock()
  const state = { offset: 10, fetchers: [] as string[] | null, checkCount: 0 }
  const resets: string[] = []
  const members = new Map(['m', 'm1', 'm2', 'm3', 'm4'].map(id => [id, {}]))
  const { reporter } = new OffsetResets({
    clock,
    image: new MetadataState(),
    offsets: () => new Map([['t', new Map([[0, { offset: state.offset }]])]]),
    hasHadMembers: () => hasHadMembers,
    classicMember: (_, memberId) => members.get(memberId),
    async hasFetched(clientId) {
      state.checkCount++
      return [state.fetchers?.includes(clientId) ?? null]
    },
    onReset: ({ clientId, moves }) => resets.push(...moves.map(({ from, to }) => `${clientId} ${from} ${to}`)),
    onError: error => expect.fail(error.message)
  })
  const commit = async (
    clientId: string,
    offset: number,
    { memberId = '', errorCode = 0, partitionIndex = 0, meanwhile = async () => {} } = {}
  ) => {
    const track = {
      apiKey: offsetCommitApi.key,
      clientId,
      session: { principal: 'User:a', host: 'h' }
    } as TrackedRequest
    reporter.started(track, {
      groupId: 'g',
      memberId,
      topics: [{ name: 't', partitions: [{ partitionIndex, committedOffset: offset }] }]
    })
    if (errorCode === 0 && partitionIndex === 0) state.offset = offset
    reporter.finished(track, { topics: [{ partitions: [{ errorCode }] }] })
    await new Promise(setImmediate)
    await meanwhile()
    clock.advance(10_000)
    await new Promise(setImmediate)
  }
  const leave = async (memberId: string) => {
    reporter.started({ apiKey: leaveGroupApi.key } as TrackedRequest, { groupId: 'g', memberId, members: [] })
    await new Promise(setImmediate)
  }
  return { state, resets, commit, leave }
}

test('a consumer with manual assignment is no reset, and is checked only a few times', async () => {
  const { state, resets, commit } = setup(false)
  state.fetchers = ['flink']
  for (let offset = 11; offset < 50; offset++) await commit('flink', offset)
  await commit('flink', 20)
  expect([resets, state.checkCount]).toEqual([[], 3])
  await commit('script', 500)
  expect(resets).toEqual(['script 20 500'])
})

test('a consumer is no reset if its leader is new, or does not know its fetches', async () => {
  const { state, resets, commit } = setup(false)
  await commit('flink', 11, { meanwhile: async () => void (state.fetchers = ['flink']) })
  state.fetchers = null
  await commit('spark', 12)
  expect(resets).toEqual([])
  await commit('script', 0)
  expect(resets).toEqual(['script 12 0'])
})

test('a rewind by a client that has fetched is a reset, unless the client keeps committing', async () => {
  const { state, resets, commit } = setup(false)
  state.fetchers = ['flink', 'rdkafka']
  await commit('flink', 9, { meanwhile: () => commit('flink', 20) })
  await commit('rdkafka', 0)
  expect(resets).toEqual(['rdkafka 20 0'])
})

test("an admin client with the consumers' client id makes a reset each time that they were stopped for it", async () => {
  const { state, resets, commit } = setup(true)
  state.fetchers = ['rdkafka']
  for (let round = 1; round <= 5; round++) {
    await commit('rdkafka', 100 * round, { memberId: 'm' })
    await commit('rdkafka', 100 * round + 50)
  }
  expect(resets).toHaveLength(5)
})

test('an application that has moved from subscription to manual assignment makes only three resets', async () => {
  const { state, resets, commit } = setup(true)
  state.fetchers = ['app']
  for (let offset = 11; offset < 50; offset++) await commit('app', offset)
  expect(resets).toHaveLength(3)
})

test('a rejected commit, an unchanged offset and a first offset are no resets', async () => {
  const { resets, commit } = setup(true)
  await commit('script', 0, { errorCode: 25 })
  await commit('script', 10)
  await commit('script', 5, { partitionIndex: 1 })
  expect(resets).toEqual([])
})

test('a member that leaves right after its first commit makes a reset if it rewinds or has not fetched', async () => {
  const { state, resets, commit, leave } = setup(true)
  state.fetchers = ['app']
  for (const [memberId, clientId, offset] of [
    ['m1', 'app', 20],
    ['m2', 'script', 90],
    ['m3', 'app', 5]
  ] as const) {
    await commit(clientId, offset, { memberId })
    await leave(memberId)
    await leave(memberId)
  }
  for (const offset of [4, 3]) await commit('seeker', offset, { memberId: 'm4' })
  await leave('m4')
  expect(resets).toEqual(['script 20 90', 'app 90 5'])
})
