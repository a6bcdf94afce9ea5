// Tests that a consumer crash loop is distinguished from a deployment.
import type { GroupDetails, GroupEvent } from '@streambus/admin/lag'
import { expect, test } from 'vitest'
import type { TopicFacts } from '../src/broker-facts.ts'
import { crashLoopReason } from '../src/restarts.ts'
import { clusterWith, group, member, NOW_MS, partition } from './facts.ts'

const LOCAL = { logStartOffset: 7, highWatermark: 9, lastStableOffset: 9, sizeBytes: 1, lastAppendMs: 0 }
const TOPIC: TopicFacts = {
  name: 'orders',
  isInternal: false,
  configs: new Map(),
  partitions: [0, 1, 2].map(index => ({ index, leader: 0, replicas: [0], isr: [0], local: LOCAL }))
}

/** `agoMs` lists when a consumer left the group. It rejoined a second later each time. */
function detailsOf(agoMs: readonly number[], changes: Partial<GroupDetails['lag']> = {}): GroupDetails {
  const who = { memberId: 'a', clientId: 'a', instanceId: null }
  const events = agoMs.flatMap((ms, index): GroupEvent[] => [
    { id: 2 * index, timeMs: NOW_MS - ms, kind: 'expired', ...who },
    { id: 2 * index + 1, timeMs: NOW_MS - ms + 1_000, kind: 'joined', ...who }
  ])
  const lag = { ...group([partition(0), partition(1), partition(2)]), ...changes }
  return { lag, description: { type: 'classic', protocol: 'range', members: [member('a', [0, 1, 2])] }, events }
}

const CLUSTER = clusterWith({ topic: () => TOPIC })
const MINUTES = [200_000, 140_000, 80_000, 20_000]

test('detects a consumer that leaves every minute', async () => {
  const reason = await crashLoopReason(detailsOf(MINUTES), CLUSTER, NOW_MS)
  expect(reason?.text).toBe('Its consumers left or timed out 4 times in the last 3 min, and rejoined each time.')
})

test.each([
  ['a few that went', detailsOf([80_000, 20_000])],
  ['many consumers that were replaced once each', detailsOf(MINUTES, { memberCount: 4 })],
  ['one that has recovered', detailsOf(MINUTES.map(ms => ms + 130_000))]
])('not %s', async (_, details) => {
  expect(await crashLoopReason(details, CLUSTER, NOW_MS)).toBeNull()
})

test('names the next record of the partition with no commit, or with the oldest commit', async () => {
  const recordOf = async (partitions: GroupDetails['lag']['partitions']) =>
    (await crashLoopReason(detailsOf(MINUTES, { partitions }), CLUSTER, NOW_MS))?.record
  expect(await recordOf([partition(0, { lag: 5 }), partition(2)])).toEqual({ topic: 'orders', partition: 1, offset: 7 })
  const old = partition(1, { lag: 5, commitMs: 1, committedOffset: 55 })
  expect(await recordOf([partition(0, { lag: 9 }), old, partition(2)])).toEqual({
    topic: 'orders',
    partition: 1,
    offset: 55
  })
})
