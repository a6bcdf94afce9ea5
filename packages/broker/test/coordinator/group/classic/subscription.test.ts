import { encodeAssignment, encodeSubscription } from '@streambus/protocol/consumer-protocol'
import { describe, expect, test } from 'vitest'
import { assignedPartitions, subscribedTopics } from '../../../../src/coordinator/group/classic/classic-member.ts'

const OTHER = Buffer.from('opaque')

describe('the topics of a classic consumer', () => {
  test('are decoded regardless of the fields that follow', () => {
    const metadata = encodeSubscription({ version: 3, topics: ['a', 'b'], rackId: 'r' })
    expect(subscribedTopics(metadata)).toEqual(['a', 'b'])
    // Truncated where the fields of version 1 begin.
    expect(
      subscribedTopics(metadata.subarray(0, encodeSubscription({ version: 0, topics: ['a', 'b'] }).length))
    ).toEqual(['a', 'b'])
  })

  test('are null for other data', () => {
    expect(subscribedTopics(OTHER)).toBeNull()
    expect(subscribedTopics(Buffer.alloc(0))).toBeNull()
  })
})

describe('the partitions of a classic consumer', () => {
  test('are decoded from its assignment, which may be empty', () => {
    const partitions = [{ topic: 'a', partitions: [2, 0] }]
    expect(assignedPartitions(encodeAssignment({ partitions }))).toEqual(new Map([['a', [2, 0]]]))
    const repeated = encodeAssignment({ partitions: [...partitions, { topic: 'a', partitions: [1] }] })
    expect(assignedPartitions(repeated)).toEqual(new Map([['a', [2, 0, 1]]]))
    expect(assignedPartitions(Buffer.alloc(0))).toEqual(new Map())
  })

  test('are null for other data', () => {
    expect(assignedPartitions(OTHER)).toBeNull()
  })
})
