import { createBrokerMetrics, SeriesBudget } from '@streambus/metrics'
import { offsetCommitApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { beforeEach, describe, expect, test } from 'vitest'
import { bindLag } from '../../../src/observability/metrics/lag.ts'
import { type DataPlane, openDataPlane } from '../../data-plane.ts'
import { GROUP, GroupClient } from '../../handlers/group-client.ts'

let plane: DataPlane
let client: GroupClient

beforeEach(async () => {
  plane = await openDataPlane()
  plane.lag.start()
  client = new GroupClient(plane)
  await plane.createTopic('t', 2)
  client.findCoordinator()
  await plane.settle()
})

async function produce(count: number, index = 0): Promise<void> {
  const builder = new RecordBatchBuilder()
  for (let i = 0; i < count; i++) builder.append({ value: Buffer.from('x'), timestamp: plane.clock.wallMs() })
  const topicData = [{ name: 't', partitionData: [{ index, records: builder.build() }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
  await plane.settle()
}

async function commit(offsets: Record<number, number>): Promise<void> {
  client.commit(offsets)
  await plane.settle()
}

async function commitAs(groupId: string, offsets: Record<number, number>): Promise<void> {
  const partitions = Object.entries(offsets).map(([index, committedOffset]) => {
    return { partitionIndex: Number(index), committedOffset, committedMetadata: null }
  })
  const topics = [{ name: 't', partitions }]
  plane.inject(offsetCommitApi, 9, { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics })
  await plane.settle()
}

const lag = () => plane.lag.groups.one(GROUP)

test('the lag in seconds of a paused consumer is the age of its oldest unread record, also on an idle topic', async () => {
  await produce(3)
  await commit({ 0: 1 })
  plane.clock.advance(5_000)
  await produce(4)
  expect(await lag()).toMatchObject({ lag: 6, lagSeconds: 5 })
  plane.clock.advance(60_000)
  expect(await lag()).toMatchObject({ lag: 6, lagSeconds: 65 })
  await commit({ 0: 3 })
  expect(await lag()).toMatchObject({ lag: 4, lagSeconds: 60 })
  await commit({ 0: 7 })
  plane.clock.advance(1_000_000)
  expect(await lag()).toMatchObject({ lag: 0, lagSeconds: 0 })
})

test('the lag covers only the partitions with a committed offset', async () => {
  await produce(3, 0)
  await produce(5, 1)
  await commit({ 0: 1 })
  expect((await lag())?.lag).toBe(2)
  await commit({ 1: 0 })
  expect((await lag())?.lag).toBe(7)
  client.deleteOffsets([0])
  await plane.settle()
  expect((await lag())?.lag).toBe(5)
})

test('a group is found in the shard that it belongs to', async () => {
  const ids = Array.from({ length: 20 }, (_, i) => `group-${i}`)
  for (const id of ids) await commitAs(id, { 0: 0, 1: 0 })
  const { groups } = plane
  const all = await plane.lag.groups.all()
  expect(all.map(({ group }) => group.groupId).toSorted()).toEqual(ids.toSorted())
  for (const id of ids) {
    expect((await plane.lag.groups.one(id))?.group).toEqual(all.find(({ group }) => group.groupId === id)?.group)
    expect(groups.describe(id)?.groupId).toBe(id)
  }
  expect(await plane.lag.groups.one('unknown')).toBeNull()
  expect(groups.describe('unknown')).toBeNull()
  groups.close('NOT_COORDINATOR')
  expect(await plane.lag.groups.one('group-0')).toBeNull()
})

test('records deleted before they are read count as lost for a day, and not as lag', async () => {
  await produce(10)
  await commit({ 0: 2 })
  plane.leader('t', 0).deleteRecordsBefore(6)
  const later = async (ms: number) => {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1_800_000) plane.clock.advance(1_800_000)
    await plane.settle()
    return (await lag())?.partitions[0]
  }
  const lost = { lag: 4, lostRecords: 4, logStartOffset: 6 }
  expect(await later(0)).toMatchObject({ ...lost, newlyLostRecords: 4 })
  const sixDays = 6 * 86_400
  // The remaining records are still at risk.
  expect((await later(3_600_000))?.headroomSeconds).toBeGreaterThan(sixDays)
  expect(await later(22 * 3_600_000)).toMatchObject({ ...lost, newlyLostRecords: 4 })
  expect(await later(3 * 3_600_000)).toMatchObject({ ...lost, newlyLostRecords: 0, headroomSeconds: Infinity })
  plane.leader('t', 0).deleteRecordsBefore(-1)
  expect(await later(3_600_000)).toMatchObject({ lag: 0, lostRecords: 8, newlyLostRecords: 0, status: 'OK' })
})

test('lost records are reported for an hour after the group has skipped them', async () => {
  await produce(10)
  await commit({ 0: 2 })
  plane.leader('t').deleteRecordsBefore(6)
  await commit({ 0: 6 })
  await commit({ 0: 7 })
  expect((await lag())?.partitions[0]).toMatchObject({ lag: 3, lostRecords: 0, newlyLostRecords: 4 })
  plane.leader('t').deleteRecordsBefore(9)
  plane.clock.advance(1_000)
  expect((await lag())?.partitions[0]).toMatchObject({ lag: 1, lostRecords: 2, newlyLostRecords: 6 })
  await commit({ 0: 10 })
  plane.clock.advance(3_600_000)
  expect((await lag())?.partitions[0]).toMatchObject({ lag: 0, lostRecords: 0, newlyLostRecords: 0 })
})

test('an offset of a deleted topic adds no lag', async () => {
  await produce(10)
  await commit({ 0: 2 })
  const repair = plane.disk.failAlways('write', { code: 'ENOSPC', path: '__consumer_offsets' })
  const deletion = plane.controller.deleteTopic(plane.controller.image.topicByName('t')?.id ?? '')
  await plane.settle()
  await deletion
  expect(await lag()).toMatchObject({ lag: 0, partitions: [{ endOffset: null, lag: 0, status: 'OK' }] })
  repair()
  plane.clock.advance(1_000)
  await plane.settle()
  expect(await lag()).toMatchObject({ lag: 0, partitions: [] })
})

test('a group that repeats its offset while records arrive is STALL; one that stops committing is STOP', async () => {
  await produce(10)
  for (let i = 0; i < 10; i++) {
    await commit({ 0: 1 })
    await produce(1)
    plane.clock.advance(10_000)
  }
  expect((await lag())?.status).toBe('STALL')
  plane.clock.advance(200_000)
  expect((await lag())?.status).toBe('STOP')
  await commit({ 0: 20 })
  expect((await lag())?.status).toBe('OK')
})

describe.each([1_000, 5_000])('a group that commits each %i ms', everyMs => {
  /** Produces one record before each commit. Returns the status after each commit. */
  async function statuses(forMs: number, offsetAt: (i: number) => number, from = 0) {
    const seen: (string | null | undefined)[] = []
    for (let i = from; (i - from) * everyMs <= forMs; i++) {
      await produce(1)
      await commit({ 0: offsetAt(i) })
      plane.clock.advance(everyMs)
      seen.push((await lag())?.status)
    }
    return seen
  }

  test('and never advances is STALL after a minute', async () => {
    const seen = await statuses(120_000, () => 0)
    const at = seen.indexOf('STALL') * everyMs
    expect(at).toBeGreaterThanOrEqual(60_000)
    expect(at).toBeLessThanOrEqual(70_000)
    expect(new Set(seen.slice(at / everyMs))).toEqual(new Set(['STALL']))
  })

  test('and stops advancing is STALL within two minutes, and OK once it has caught up', async () => {
    const count = 120_000 / everyMs
    expect(new Set(await statuses(120_000, i => i + 1))).toEqual(new Set(['OK']))
    const seen = await statuses(120_000, () => count, count + 1)
    const at = seen.indexOf('STALL') * everyMs
    expect(at).toBeGreaterThanOrEqual(60_000)
    expect(at).toBeLessThanOrEqual(110_000)
    expect(seen.at(-1)).toBe('STALL')
    expect((await statuses(0, i => i + 1, 2 * count + 1)).at(-1)).toBe('OK')
  })

  test('and rewinds is REWIND for most of a minute', async () => {
    const count = 200_000 / everyMs
    await statuses(200_000, i => i)
    const seen = await statuses(50_000, () => Math.floor(count / 2), count + 1)
    expect(seen.at(-1)).toBe('REWIND')
    expect(seen.filter(status => status === 'REWIND').length * everyMs).toBeGreaterThanOrEqual(45_000)
  })

  test('and advances more slowly than the producer is WARN', async () => {
    const seen = await statuses(200_000, i => Math.floor(i / 2))
    expect(seen.at(-1)).toBe('WARN')
    expect(seen.indexOf('WARN') * everyMs).toBeLessThanOrEqual(70_000)
  })
})

test('a growing lag has the trend growing', async () => {
  await commit({ 0: 0 })
  for (let i = 0; i < 12; i++) {
    await produce(20)
    plane.clock.advance(10_000)
  }
  expect((await lag())?.trend?.direction).toBe('growing')
  expect((await lag())?.trend?.recordsPerSecond).toBeCloseTo(2, 0)
})

test('a group that commits only once is STOP after a minute', async () => {
  await produce(5)
  await commit({ 0: 2 })
  plane.clock.advance(50_000)
  expect((await lag())?.status).toBe('OK')
  plane.clock.advance(11_000)
  await produce(1)
  expect((await lag())?.status).toBe('STOP')
})

test('only existing groups have gauges', async () => {
  const metrics = createBrokerMetrics()
  const view = { groups: () => plane.lag.groups.all(), committedOffsets: () => plane.lag.groups.offsetCount }
  bindLag(metrics, { view, clock: plane.clock, groupsMax: () => 500, budget: new SeriesBudget(metrics, () => 20_000) })
  const { cells } = metrics
  expect(await metrics.render()).toContain('streambus_consumer_group_lag{group=""} 0')
  await produce(5)
  const [member = ''] = await client.stableGroup(1)
  client.commit({ 0: 2, 1: 0 }, { memberId: member, epoch: 1 })
  await plane.settle()
  plane.clock.advance(2_000)
  await metrics.render()
  expect(cells.consumerGroupsTotal.value).toBe(1)
  expect(cells.consumerGroupMembersTotal.value).toBe(1)
  expect(cells.offsetsStored.value).toBe(2)
  expect(cells.consumerGroups.child('Stable', 'classic').value).toBe(1)
  expect(cells.consumerGroupLag.child(GROUP).value).toBe(3)
  expect(cells.consumerGroupMembers.child(GROUP).value).toBe(1)
  expect(cells.consumerGroupInfo.child(GROUP, 'Stable', 'range', 'classic').value).toBe(1)
  expect(cells.consumerGroupLagSeconds.child(GROUP).value).toBeGreaterThanOrEqual(2)
  expect(cells.consumerGroupTopicLag.child(GROUP, 't').value).toBe(3)
  expect(cells.consumerGroupPartitionLag.child(GROUP, 't', '0').value).toBe(3)
  expect(cells.consumerGroupCommittedOffset.child(GROUP, 't', '0').value).toBe(2)
  expect(cells.consumerGroupStatus.child(GROUP, 'OK').value).toBe(1)
  expect(cells.consumerGroupRetentionHeadroom.child(GROUP, 't').value).toBeGreaterThan(0)
  client.leave(member)
  await plane.settle()
  client.deleteGroup()
  await plane.settle()
  const text = await metrics.render()
  expect(text).toContain('streambus_consumer_group_lag{group=""} 0')
  expect(text).not.toContain(`group="${GROUP}"`)
})
