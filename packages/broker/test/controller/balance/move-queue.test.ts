import { expect, test } from 'vitest'
import { MoveQueue } from '../../../src/controller/balance/move-queue.ts'
import type { BalanceSurvey } from '../../../src/controller/balance/survey.ts'
import { INITIAL_BALANCE } from '../../../src/metadata/balance-state.ts'
import { MetadataState } from '../../../src/metadata/image.ts'

const PLANNED_BYTES = 100

/** Plans the drain of broker 1, whose partitions are on brokers 1 and 0. Brokers 0 and 3 share a rack. */
function drain(partitionCount: number, { fullIds = [] as number[], isr = [1, 0] } = {}): MoveQueue {
  const image = new MetadataState()
  for (const [nodeId, rack] of ['a', 'b', 'c', 'a'].entries())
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
  Array.from(queue.plan(() => PLANNED_BYTES, { balancesBytes: true }))
  return queue
}

const startsOf = (queue: MoveQueue, sizeBytes: number | undefined) =>
  Array.from({ length: 5 }, () => queue.take(10, () => sizeBytes).length)

test('only partitions that may be active are paced, by their share of the cluster', () => {
  expect(startsOf(drain(20), PLANNED_BYTES)).toEqual([10, 10, 0, 0, 0])
  expect(startsOf(drain(20), undefined)).toEqual([1, 0, 0, 0, 1])
  expect(startsOf(drain(200), PLANNED_BYTES + 1)).toEqual([2, 2, 2, 2, 2])
})

test('a move waits for a full broker rather than lose a rack or a replica', () => {
  expect([[3], [2], [2, 3]].map(fullIds => drain(1, { fullIds }).length)).toEqual([1, 0, 0])
})

test('a move waits until the replicas that stay are in the ISR', () => {
  const queue = drain(1, { isr: [1] })
  expect([queue.length, queue.ready(10)]).toEqual([1, []])
})
