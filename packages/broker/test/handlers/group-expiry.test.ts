// The expiry and deletion of unused groups, including those with very many offsets.
import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { ConsumerClient } from './consumer-client.ts'
import { type GroupPlane, openGroups } from './group-plane.ts'

const CHECK_MS = 10_000
const SETTINGS = { 'offsets.retention.minutes': 1, 'offsets.retention.check.interval.ms': CHECK_MS }
/** More offsets than fit in one batch. */
const MANY = 2_000
const SMALL_BATCHES = { settings: { maxMessageBytes: 48 * 1024 }, brokerSettings: SETTINGS }

async function pass({ plane }: GroupPlane, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= CHECK_MS) {
    plane.clock.advance(Math.min(leftMs, CHECK_MS))
    // Runs the turns that time-sliced work needs.
    for (let turn = 0; turn < 50; turn++) plane.clock.advance(0)
    await plane.settle()
  }
}

async function commitMany({ plane, client }: GroupPlane): Promise<void> {
  await plane.createTopic('wide', MANY)
  for (let from = 0; from < MANY; from += 500) {
    const offsets = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [from + i, 1]))
    client.commit(offsets, { topic: 'wide' })
    await plane.settle()
  }
  expect(plane.lag.groups.offsetCount).toBe(MANY)
}

test.each(['simple', 'classic', 'consumer'])(
  'a group whose last offset was deleted still exists, and can be deleted: %s',
  async kind => {
    const groups = await openGroups({ brokerSettings: SETTINGS })
    const { plane, client } = groups
    const consumer = new ConsumerClient(plane)
    if (kind === 'classic') client.leave((await client.stableGroup(1))[0] ?? '')
    if (kind === 'consumer') await consumer.join('m')
    if (kind === 'consumer') await consumer.leave('m')
    client.commit({ 0: 5 })
    await plane.settle()
    client.deleteOffsets([0])
    await pass(groups, 300_000)
    const listed = client.list()
    await plane.settle()
    expect(listed.body?.groups).toMatchObject([{ groupId: 'g', groupState: 'Empty' }])
    const deleted = client.deleteGroup()
    await plane.settle()
    expect(deleted.body?.results[0]?.errorCode).toBe(Errors.NONE.code)
  }
)

test('an unused group expires eventually', async () => {
  const groups = await openGroups({ brokerSettings: SETTINGS })
  groups.client.commit({ 0: 5 })
  await groups.plane.settle()
  groups.client.deleteOffsets([0])
  await pass(groups, 620_000)
  const listed = groups.client.list()
  await groups.plane.settle()
  expect(listed.body?.groups).toEqual([])
})

test('a group with more offsets than fit in a batch is deleted', async () => {
  const groups = await openGroups(SMALL_BATCHES)
  await commitMany(groups)
  const deleted = groups.client.deleteGroup()
  for (let turn = 0; turn < 50; turn++) await groups.plane.settle()
  expect(deleted.body?.results[0]?.errorCode).toBe(Errors.NONE.code)
  expect(groups.plane.lag.groups.offsetCount).toBe(0)
})

test('more offsets than fit in a batch expire in one check, together with their group', async () => {
  const groups = await openGroups(SMALL_BATCHES)
  await commitMany(groups)
  await pass(groups, 60_000 + CHECK_MS)
  expect(groups.plane.lag.groups.offsetCount).toBe(0)
  expect(groups.plane.groups.describe('g')).toBeNull()
})
