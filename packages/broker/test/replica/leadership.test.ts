import { produceApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { batchOf, openDataPlane } from '../data-plane.ts'

/** The metadata in which node `leader` leads t-0 in `leaderEpoch`. */
async function elect(
  plane: Awaited<ReturnType<typeof openDataPlane>>,
  { leader, leaderEpoch }: { readonly leader: number; readonly leaderEpoch: number }
): Promise<void> {
  const { image } = plane.controller
  const topic = image.topicByName('t')
  if (topic === undefined) throw new Error('there is no topic t')
  const partitions = topic.partitions.map(partition => ({ ...partition, leader, leaderEpoch }))
  const changed = Object.create(image, { topicByName: { value: () => ({ ...topic, partitions }) } }) as typeof image
  plane.partitions.apply(changed, ['t'])
  await plane.settle()
}

test('a leader lookup succeeds with the current epoch, and returns the matching error otherwise', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  const { partitions } = plane
  const first = partitions.leader('t', 0)
  const requested = (epoch?: number) => {
    const leader = partitions.leader('t', 0, epoch)
    return typeof leader === 'string' ? leader : leader.epoch
  }
  expect([requested(), requested(0), requested(1)]).toEqual([0, 0, 'UNKNOWN_LEADER_EPOCH'])
  expect(partitions.leader('t', 1)).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  expect(partitions.leaderById('AAAAAAAAAAAAAAAAAAAAAA', 0)).toBe('UNKNOWN_TOPIC_ID')
  await elect(plane, { leader: 1, leaderEpoch: 0 })
  expect(partitions.leader('t', 0)).toBe(first)
  await elect(plane, { leader: 1, leaderEpoch: 3 })
  expect([requested(), requested(0), requested(3)]).toEqual([3, 'FENCED_LEADER_EPOCH', 3])
  await elect(plane, { leader: 2, leaderEpoch: 4 })
  expect([requested(), requested(4)]).toEqual(['NOT_LEADER_OR_FOLLOWER', 'NOT_LEADER_OR_FOLLOWER'])
})

test('waiters fail at once when the leadership ends', async () => {
  const plane = await openDataPlane({ syncs: 'manual' })
  const created = plane.createTopic('t')
  for (let turn = 0; turn < 5; turn++) {
    plane.disk.completeSyncs()
    await new Promise(setImmediate)
  }
  await created
  const reply = plane.inject(produceApi, 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: 't', partitionData: [{ index: 0, records: batchOf(['a']) }] }]
  })
  expect(reply.outcome).toBe('pending')
  await elect(plane, { leader: 2, leaderEpoch: 1 })
  expect(reply.body?.responses[0]?.partitionResponses[0]?.errorCode).toBe(6)
})
