import { describe, expect, test } from 'vitest'
import type { MemberSubscription } from '../../../../src/coordinator/group/assignor/assignor.ts'
import { uniformAssignor } from '../../../../src/coordinator/group/assignor/uniform.ts'
import { computeTarget, type TargetInput } from '../../../../src/coordinator/group/consumer/target-assignment.ts'
import type { TopicPartitions } from '../../../../src/coordinator/group/consumer/topic-partitions.ts'

const ORDERS: MemberSubscription = { instanceId: null, rackId: null, subscribedTopicIds: new Set(['orders']) }
const ON_LEAVE = { ...ORDERS, subscribedTopicIds: new Set<string>() }

const of = (...partitions: number[]): TopicPartitions =>
  new Map(partitions.length === 0 ? [] : [['orders', partitions]])

function compute(members: Record<string, MemberSubscription>, more: Partial<TargetInput> = {}) {
  return computeTarget({
    assignor: uniformAssignor,
    members: new Map(Object.entries(members)),
    target: new Map(),
    replaced: new Map(),
    partitionCounts: new Map([['orders', 4]]),
    ...more
  })
}

describe('the changed targets', () => {
  test('initially include all members, even those without partitions', () => {
    const { target, changed, removed } = compute({ a: ORDERS, b: ON_LEAVE })
    expect(target).toEqual(
      new Map([
        ['a', of(0, 1, 2, 3)],
        ['b', of()]
      ])
    )
    expect(changed).toEqual(target)
    expect(removed).toEqual([])
  })

  test('are empty when nothing changes, and targets keep their identity', () => {
    const before = compute({ a: ORDERS, b: ORDERS, c: ON_LEAVE }).target
    const { target, changed, removed } = compute({ a: ORDERS, b: ORDERS, c: ON_LEAVE }, { target: before })
    expect(changed.size + removed.length).toBe(0)
    for (const [memberId, partitions] of before) expect(target.get(memberId)).toBe(partitions)
  })

  test('include members that gain or lose partitions, and departed members are listed', () => {
    const before = new Map([
      ['a', of(0, 1)],
      ['b', of(2)],
      ['gone', of(3)]
    ])
    const { target, changed, removed } = compute({ a: ORDERS, b: ORDERS }, { target: before })
    expect(target).toEqual(
      new Map([
        ['a', of(0, 1)],
        ['b', of(2, 3)]
      ])
    )
    expect([...changed.keys()]).toEqual(['b'])
    expect(removed).toEqual(['gone'])
  })
})

describe('a rejoined static member', () => {
  const before = new Map([
    ['a', of(1, 3)],
    ['old', of(0, 2)]
  ])
  const replaced = new Map([['new', 'old']])

  test('inherits the target of its old member id', () => {
    const { target, changed, removed } = compute({ a: ORDERS, new: ORDERS }, { target: before, replaced })
    expect(target).toEqual(
      new Map([
        ['a', of(1, 3)],
        ['new', of(0, 2)]
      ])
    )
    expect([...changed.keys()]).toEqual(['new'])
    expect(removed).toEqual(['old'])
  })

  test('inherits nothing if the old id is still a member, or if it already has a target', () => {
    const both = compute({ a: ORDERS, old: ORDERS, new: ORDERS }, { target: before, replaced })
    expect(both.target.get('old')).toEqual(of(0))
    const again = new Map([...before, ['new', of(0, 2)]] as const)
    expect([...compute({ a: ORDERS, new: ORDERS }, { target: again, replaced }).changed.keys()]).toEqual([])
  })
})
