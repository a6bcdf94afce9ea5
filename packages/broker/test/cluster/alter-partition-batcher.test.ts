import type { ErrorName } from '@streambus/protocol'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { AlterPartitionBatcher } from '../../src/cluster/alter-partition-batcher.ts'

const change = (index: number) => ({ topicId: 't', index, nodeId: 1, leaderEpoch: 0, partitionEpoch: 0, isr: [] })

function openBatcher() {
  const clock = new ManualClock()
  const requests: { readonly partitions: readonly number[]; readonly answer: PromiseWithResolvers<ErrorName[]> }[] = []
  const wishes = new AlterPartitionBatcher(clock, changes => {
    const answer = Promise.withResolvers<ErrorName[]>()
    requests.push({ partitions: changes.map(({ index }) => index), answer })
    return answer.promise
  })
  const asked = () => requests.map(({ partitions }) => partitions.join())
  return { clock, requests, wishes, asked }
}

test('the first change is sent at once, and those that arrive before its response are batched', async () => {
  const { requests, wishes, asked } = openBatcher()
  const responses = [0, 1, 2].map(index => wishes.submit(change(index)))
  expect(asked()).toEqual(['0'])
  requests[0]?.answer.resolve(['NONE'])
  expect(await responses[0]).toBe('NONE')
  expect(asked()).toEqual(['0', '1,2'])
  requests[1]?.answer.resolve(['INELIGIBLE_REPLICA', 'NONE'])
  expect(await Promise.all(responses)).toEqual(['NONE', 'INELIGIBLE_REPLICA', 'NONE'])
  void wishes.submit(change(3))
  expect(asked()).toEqual(['0', '1,2', '3'])
})

test('a lost response does not block the next batch, and its callers get the error', async () => {
  const { clock, requests, wishes, asked } = openBatcher()
  const lost = wishes.submit(change(0))
  const next = wishes.submit(change(1))
  clock.advance(499)
  expect(asked()).toEqual(['0'])
  clock.advance(1)
  expect(asked()).toEqual(['0', '1'])
  const third = wishes.submit(change(2))
  requests[0]?.answer.reject(new Error('lost'))
  await expect(lost).rejects.toThrow('lost')
  expect(asked()).toEqual(['0', '1'])
  requests[1]?.answer.resolve(['NONE'])
  expect(await next).toBe('NONE')
  requests[2]?.answer.resolve(['NONE'])
  expect(await third).toBe('NONE')
})
