import { deleteRecordsApi, offsetCommitApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { afterEach, beforeEach, expect, type MockInstance, test, vi } from 'vitest'
import type { GroupLagView } from '../../../src/cluster-view/lag/lag-view.ts'
import { type DataPlane, openDataPlane } from '../../data-plane.ts'
import { GroupClient } from '../../handlers/group-client.ts'

let plane: DataPlane
let client: GroupClient
let measure: MockInstance<DataPlane['lag']['local']['measure']>

/** A group without members has committed one of three records, and nothing has happened for 150 s. */
beforeEach(async () => {
  plane = await openDataPlane()
  plane.lag.start()
  await plane.createTopic('t', 1)
  client = new GroupClient(plane)
  client.findCoordinator()
  await plane.settle()
  for (let i = 0; i < 3; i++) produce()
  client.commit({ 0: 1 })
  await pass(150)
  await plane.lag.groups.all()
  measure = vi.spyOn(plane.lag.local, 'measure')
})

afterEach(() => expect(plane.bugs).toEqual([]))

function produce(): void {
  const builder = new RecordBatchBuilder()
  builder.append({ value: Buffer.from('x'), timestamp: plane.clock.wallMs() })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: builder.build() }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
}

function deleteRecords(offset: number): void {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
  plane.inject(deleteRecordsApi, 1, { topics, timeoutMs: 1000 })
}

async function pass(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second += 5) {
    await plane.settle()
    plane.clock.advance(5_000)
  }
  await plane.settle()
}

async function recentView(): Promise<GroupLagView | undefined> {
  return (await plane.lag.groups.recent())[0]
}

test('periodic work measures a dormant group only when its view is 70 s old', async () => {
  const first = await recentView()
  await pass(65)
  expect(await recentView()).toBe(first)
  expect(measure).not.toHaveBeenCalled()
  await pass(5)
  expect(await recentView()).toMatchObject({ lag: 2, lagSeconds: (first?.lagSeconds ?? 0) + 70 })
})

test('a request gets the current ages of a dormant group', async () => {
  const first = await recentView()
  await pass(20)
  expect((await plane.lag.groups.all())[0]?.lagSeconds).toBe((first?.lagSeconds ?? 0) + 20)
})

test.each<[string, () => unknown, Partial<GroupLagView>]>([
  ['a new record', produce, { lag: 3 }],
  ['a commit', () => client.commit({ 0: 3 }), { lag: 0 }],
  ['the deletion of unread records', () => deleteRecords(2), { newlyLostRecords: 1 }],
  ['a new member', () => client.join({ version: 3 }), { memberCount: 1 }]
])('%s ends the dormancy at once', async (_, change, expected) => {
  plane.clock.advance(1_001)
  change()
  await plane.settle()
  expect(await recentView()).toMatchObject(expected)
})

test('a group is not dormant while an unidentified client may be fetching for it', async () => {
  vi.spyOn(plane.lag.local.fetchPositions, 'find').mockReturnValue(null)
  await pass(75)
  const first = await recentView()
  await pass(5)
  expect(await recentView()).not.toBe(first)
})

test('an active group is measured beside a dormant one', async () => {
  const first = await recentView()
  const partitions = [{ partitionIndex: 0, committedOffset: 2, committedMetadata: null }]
  const topics = [{ name: 't', partitions }]
  plane.inject(offsetCommitApi, 9, { groupId: 'active', generationIdOrMemberEpoch: -1, memberId: '', topics })
  await pass(5)
  const views = await plane.lag.groups.recent()
  expect(views).toContain(first)
  expect(new Set(views.map(({ lag }) => lag))).toEqual(new Set([1, 2]))
})

test('the trend of a dormant group becomes steady', async () => {
  produce()
  await pass(210)
  expect((await recentView())?.trend).toEqual({ recordsPerSecond: 0, direction: 'steady' })
})
