// The retention of committed offsets (KIP-211), in groups of both protocols.
import { expect, test } from 'vitest'
import { ConsumerClient } from './consumer-client.ts'
import { type GroupPlane, openGroups } from './group-plane.ts'

const RETENTION = { 'offsets.retention.minutes': 1, 'offsets.retention.check.interval.ms': 1_000 }
const QUIET_MS = 300_000

const protocols = ['classic', 'consumer'] as const

async function pass({ plane }: GroupPlane, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= 5_000) {
    plane.clock.advance(Math.min(leftMs, 5_000))
    await plane.settle()
  }
}

/** A member that commits once, then has nothing to do for a long time, then leaves. */
async function quietMember(groups: GroupPlane, protocol: (typeof protocols)[number]): Promise<void> {
  const { plane, client } = groups
  const consumer = new ConsumerClient(plane)
  const isClassic = protocol === 'classic'
  const [memberId = ''] = isClassic ? await client.stableGroup(1) : ['m']
  if (!isClassic) await consumer.join(memberId)
  const committed = client.commit({ 0: 7 }, { memberId, epoch: 1 })
  await plane.settle()
  expect(committed.body?.topics[0]?.partitions[0]?.errorCode).toBe(0)
  for (let ms = 0; ms < QUIET_MS; ms += 5_000) {
    await pass(groups, 5_000)
    if (isClassic) expect(await client.heartbeat(memberId, 1)).toBe(0)
    else expect(await consumer.beat(memberId, 1)).toBe('1')
  }
  if (isClassic) client.leave(memberId)
  else await consumer.leave(memberId)
  await plane.settle()
}

test.each(protocols)('offsets age from when the last member left, not from their commit: %s', async protocol => {
  const groups = await openGroups({ brokerSettings: RETENTION })
  await quietMember(groups, protocol)
  await pass(groups, 55_000)
  expect(await groups.client.committed()).toEqual({ 0: 7 })
  await pass(groups, 10_000)
  expect(await groups.client.committed()).toEqual({})
})

test.each(protocols)('the time at which the group became empty survives a broker crash: %s', async protocol => {
  const before = await openGroups({ brokerSettings: RETENTION })
  await quietMember(before, protocol)
  const elapsedMs = before.plane.clock.monotonicMs()
  before.plane.disk.kill()
  const groups = await openGroups({ disk: before.plane.disk, brokerSettings: RETENTION })
  groups.plane.clock.advance(elapsedMs)
  await pass(groups, 55_000)
  expect(await groups.client.committed()).toEqual({ 0: 7 })
  await pass(groups, 10_000)
  expect(await groups.client.committed()).toEqual({})
})

test('a member of the other protocol that requests an id and never joins does not make offsets older', async () => {
  const before = await openGroups({ brokerSettings: RETENTION })
  await quietMember(before, 'consumer')
  before.client.join()
  await pass(before, 20_000)
  expect(await before.client.committed()).toEqual({ 0: 7 })
  const elapsedMs = before.plane.clock.monotonicMs()
  before.plane.disk.kill()
  const groups = await openGroups({ disk: before.plane.disk, brokerSettings: RETENTION })
  groups.plane.clock.advance(elapsedMs)
  await pass(groups, 35_000)
  expect(await groups.client.committed()).toEqual({ 0: 7 })
  await pass(groups, 10_000)
  expect(await groups.client.committed()).toEqual({})
})

test.each(protocols)(
  'an offset that a tool commits for a group without members ages from then on: %s',
  async protocol => {
    const groups = await openGroups({ brokerSettings: RETENTION })
    await quietMember(groups, protocol)
    await pass(groups, 40_000)
    groups.client.commit({ 1: 3 })
    await pass(groups, 40_000)
    expect(await groups.client.committed()).toEqual({ 1: 3 })
  }
)

test('offsets of an unsubscribed topic age from their commit', async () => {
  const groups = await openGroups({ brokerSettings: RETENTION })
  const { plane, client } = groups
  const consumer = new ConsumerClient(plane)
  await plane.createTopic('other')
  await consumer.join('m', { subscribedTopicNames: ['t', 'other'] })
  client.commit({ 0: 7 }, { memberId: 'm', epoch: 1 })
  await pass(groups, 30_000)
  await consumer.beat('m', 1, { subscribedTopicNames: ['other'] })
  await pass(groups, 25_000)
  expect(await client.committed()).toEqual({ 0: 7 })
  await consumer.join('m', { subscribedTopicNames: ['other'] })
  await pass(groups, 10_000)
  expect(await client.committed()).toEqual({})
})
