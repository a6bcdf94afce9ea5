import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import {
  HangingSearch,
  type OpenTransactionPartitions,
  producerPartitionKey
} from '../../../src/coordinator/transaction/hanging.ts'
import { CoordinatorError } from '../../../src/rpc/coordinator-error.ts'

const OPEN = { topic: 't', partition: 1, producerId: 7, producerEpoch: 0, coordinatorEpoch: 0, lastTimestampMs: 0 }

test('a transaction hangs if no coordinator knows it, and only if all coordinators respond', async () => {
  const clock = new ManualClock()
  let found = [
    { ...OPEN, firstOffset: 5 },
    { ...OPEN, producerId: 8, firstOffset: 6 }
  ]
  let response: () => readonly OpenTransactionPartitions[] = () => []
  const queriedIds: (readonly number[])[] = []
  const search = new HangingSearch({
    clock,
    suspects: () => found,
    shardCount: () => 3,
    queryCoordinators: async ids => {
      queriedIds.push(ids)
      return response()
    },
    onBug: error => expect.fail(String(error))
  })
  const findHanging = async (): Promise<number[]> => {
    clock.advance(5_000)
    search.find()
    await new Promise(setImmediate)
    return search.find().map(({ firstOffset }) => firstOffset)
  }
  response = () => [
    { shards: [0, 1], places: [producerPartitionKey('t', 1, 8)] },
    { shards: [2], places: [producerPartitionKey('t', 2, 7)] }
  ]
  expect(await findHanging()).toEqual([5])
  expect(queriedIds).toEqual([[7, 8]])
  // The producer's next transaction is not considered hanging.
  found = [{ ...OPEN, firstOffset: 9 }]
  expect(search.find()).toEqual([])
  expect(await findHanging()).toEqual([9])
  response = () => [{ shards: [0, 1], places: [] }]
  expect(await findHanging()).toEqual([])
  response = () => {
    throw new CoordinatorError('COORDINATOR_NOT_AVAILABLE', 'gone')
  }
  expect(await findHanging()).toEqual([])
})
