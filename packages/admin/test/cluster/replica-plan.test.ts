import { expect, test } from 'vitest'
import { type HeldPartition, planReplicas, type ReplicaPlanOptions } from '../../src/cluster/replica-plan.ts'

const brokers = (...ids: number[]) => ids.map(nodeId => ({ nodeId, rack: null as string | null }))

function partitionsOf(topic: string, ...replicas: number[][]): HeldPartition[] {
  return replicas.map((own, index) => ({ topic, index, replicas: own }))
}

function plan(partitions: HeldPartition[], options: Partial<ReplicaPlanOptions> = {}) {
  const defaults = { isChosen: () => true, brokers: brokers(1, 2, 3), replicationFactor: null, isSpread: false }
  const moves = planReplicas({ ...defaults, partitions, ...options })
  const target = new Map(moves.map(move => [`${move.topic}-${move.index}`, move.target]))
  const after = partitions.map(each => target.get(`${each.topic}-${each.index}`) ?? each.replicas)
  const count = (of: (replicas: readonly number[]) => readonly number[]) =>
    [1, 2, 3].map(id => after.flatMap(of).filter(each => each === id).length)
  return { moves, after, held: count(each => each), led: count(each => each.slice(0, 1)) }
}

const single = () => partitionsOf('t', ...Array.from({ length: 9 }, () => [1]))

test('after growing from one broker to three, each has every partition and leads a third', () => {
  const { after, held, led } = plan(single(), { replicationFactor: 3 })
  expect(after.every(replicas => new Set(replicas).size === 3)).toBe(true)
  expect([held, led]).toEqual([
    [9, 9, 9],
    [3, 3, 3]
  ])
})

test('lowering the replication factor keeps the preferred leader and the balance', () => {
  const partitions = partitionsOf('t', [1, 2, 3], [2, 3, 1], [3, 1, 2])
  const { after, held } = plan(partitions, { replicationFactor: 2 })
  expect(after.map(([first]) => first)).toEqual([1, 2, 3])
  expect(held).toEqual([2, 2, 2])
})

test('the replicas of a leaving broker move to others, or are dropped if too few remain', () => {
  const partitions = partitionsOf('t', [3, 1], [1, 2], [2, 3])
  expect(plan(partitions, { brokers: brokers(1, 2) }).moves).toMatchObject([
    { index: 0, target: [1, 2] },
    { index: 2, target: [2, 1] }
  ])
  const { after } = plan(partitionsOf('t', [3, 1, 2]), { brokers: brokers(1, 2) })
  expect(after).toEqual([[1, 2]])
})

test('balancing moves as few replicas as possible, and none if already balanced', () => {
  const { held, led, moves, after } = plan(single(), { isSpread: true })
  expect([held, led, moves.length]).toEqual([[3, 3, 3], [3, 3, 3], 6])
  expect(plan(partitionsOf('t', ...after.map(each => [...each])), { isSpread: true }).moves).toEqual([])
  const topics = ['a', 'b', 'c', 'd'].flatMap(topic => partitionsOf(topic, [1]))
  expect(Math.max(...plan(topics, { isSpread: true }).held)).toBe(2)
})

test('new replicas prefer other racks', () => {
  const racks = [
    { nodeId: 1, rack: 'a' },
    { nodeId: 2, rack: 'a' },
    { nodeId: 3, rack: 'b' }
  ]
  const { after } = plan(partitionsOf('t', [1], [2]), { brokers: racks, replicationFactor: 2 })
  expect(after.every(replicas => replicas.includes(3))).toBe(true)
})

test('only selected partitions move, and the others count as load', () => {
  const partitions = [...partitionsOf('busy', [2], [2], [2]), ...partitionsOf('t', [1])]
  const { moves } = plan(partitions, { isChosen: ({ topic }) => topic === 't', replicationFactor: 2 })
  expect(moves).toMatchObject([{ topic: 't', target: expect.arrayContaining([1, 3]) }])
})

test('leaders are balanced within each topic, regardless of other topics', () => {
  const large = partitionsOf(
    'offsets',
    ...Array.from({ length: 50 }, (_, i) => (i < 12 ? [1, 2, 3] : [(i % 2) + 2, 1]))
  )
  const own = partitionsOf('t', ...Array.from({ length: 6 }, () => [1, 2, 3]))
  const { after, moves } = plan([...large, ...own], { isChosen: ({ topic }) => topic === 't', isSpread: true })
  const leaders = after.slice(50).map(([first]) => first)
  expect([1, 2, 3].map(id => leaders.filter(each => each === id).length)).toEqual([2, 2, 2])
  expect(moves.length).toBe(4)
})
