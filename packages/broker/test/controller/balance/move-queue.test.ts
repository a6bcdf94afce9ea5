import { expect, test } from 'vitest'
import type { SpareBytes } from '../../../src/controller/balance/disk-space.ts'
import { MoveQueue } from '../../../src/controller/balance/move-queue.ts'
import type { BalanceSurvey } from '../../../src/controller/balance/survey.ts'
import { INITIAL_BALANCE } from '../../../src/metadata/balance-state.ts'
import { MetadataState } from '../../../src/metadata/image.ts'

const PLANNED_BYTES = 100
const UNLIMITED: SpareBytes = () => Number.POSITIVE_INFINITY

/** Plans the drain of broker 1, whose partitions are on brokers 1 and 0. Brokers 0 and 3 share a rack. */
function planDrain(
  partitionCount: number,
  { fullIds = [] as number[], isr = [1, 0], spareBytes = UNLIMITED, racks = 'abca' } = {}
) {
  const image = new MetadataState()
  for (const [nodeId, rack] of Array.from(racks).entries())
    image.apply({ type: 'broker', nodeId, rack, host: 'h', port: 1, isClean: true })
  image.apply({ type: 'topic', name: 't', id: 'T' })
  const roles = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1, 0], isr }
  for (let index = 0; index < partitionCount; index++) image.apply({ type: 'partition', topicId: 'T', index, ...roles })
  image.apply({ type: 'balance', ...INITIAL_BALANCE, leavingIds: [1] })
  const survey: BalanceSurvey = {
    task: 'drain',
    running: [],
    otherReassignments: 0,
    drainingPartitions: partitionCount,
    downIds: [],
    fullIds
  }
  const queue = new MoveQueue(image, survey)
  Array.from(queue.plan(() => PLANNED_BYTES, { balancesBytes: true, spareBytes }))
  return { queue, image, survey, roles }
}

const drain = (...args: Parameters<typeof planDrain>): MoveQueue => planDrain(...args).queue

const startsOf = (queue: MoveQueue, sizeBytes: number | undefined) =>
  Array.from({ length: 5 }, () => queue.take(10, () => sizeBytes, UNLIMITED).length)

test('only partitions that may be active are paced, by their share of the cluster', () => {
  expect(startsOf(drain(20), PLANNED_BYTES)).toEqual([10, 10, 0, 0, 0])
  expect(startsOf(drain(20), undefined)).toEqual([1, 0, 0, 0, 1])
  expect(startsOf(drain(200), PLANNED_BYTES + 1)).toEqual([2, 2, 2, 2, 2])
})

test('a move waits for a full broker rather than lose a rack or a replica', () => {
  expect([[3], [2], [2, 3]].map(fullIds => drain(1, { fullIds }).length)).toEqual([1, 0, 0])
  expect([[3], [2, 3]].map(fullIds => drain(1, { fullIds, racks: 'aaaa' }).length)).toEqual([1, 0])
})

test('a plan is outdated once an operator has changed the replicas of a queued partition', () => {
  const { queue, image, survey, roles } = planDrain(1)
  expect(queue.isCurrent(survey)).toBe(true)
  image.apply({ type: 'partition', topicId: 'T', index: 0, ...roles, partitionEpoch: 1, replicas: [1, 0, 3] })
  expect(queue.isCurrent(survey)).toBe(false)
})

test('a move waits until the replicas that stay are in the ISR', () => {
  const queue = drain(1, { isr: [1] })
  expect([queue.length, queue.ready(10)]).toEqual([1, []])
})

test('a plan gives a broker only what fits, and names it when the rest has to wait', () => {
  const planned = (spareBytes: number): MoveQueue => drain(5, { spareBytes: id => (id === 2 ? spareBytes : 1e6) })
  // Only broker 2 keeps both racks of a partition.
  expect(planned(3 * PLANNED_BYTES)).toMatchObject({ length: 2, lowSpaceIds: [] })
  expect(planned(PLANNED_BYTES)).toMatchObject({ length: 0, lowSpaceIds: [2] })
})

test('moves that start together must fit together, and those of unknown space stay queued', () => {
  const queue = drain(5)
  const startedCount = (spareBytes?: number): number =>
    queue.take(
      3,
      () => PLANNED_BYTES,
      () => spareBytes
    ).length
  expect([startedCount(undefined), queue.length]).toEqual([0, 5])
  expect([startedCount(3 * PLANNED_BYTES), queue.length]).toEqual([2, 2])
})
