import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  type Candidate,
  type HeldPartition,
  planReplicas,
  type ReplicaPlanOptions
} from '../../src/cluster/replica-plan.ts'

const GIB = 2 ** 30
const range = (length: number) => Array.from({ length }, (_, i) => i)
const brokersOf = (count: number): Candidate[] => range(count).map(nodeId => ({ nodeId, rack: null }))
const spreadOf = (values: readonly number[]) => Math.max(...values) - Math.min(...values)

function balance(partitions: HeldPartition[], brokers: Candidate[], options: Partial<ReplicaPlanOptions> = {}) {
  const moves = planReplicas({
    partitions,
    brokers,
    isChosen: () => true,
    replicationFactor: null,
    isSpread: true,
    ...options
  })
  const targets = new Map(moves.map(({ topic, index, target }) => [`${topic}-${index}`, target]))
  const after = partitions.map(each => ({
    ...each,
    replicas: targets.get(`${each.topic}-${each.index}`) ?? each.replicas
  }))
  const added = moves.flatMap(({ replicas, target }) => target.filter(id => !replicas.includes(id)))
  /** Sums `weight` over each broker's replicas. */
  const loads = (weight: (partition: HeldPartition, nodeId: number) => number = () => 1) =>
    brokers.map(({ nodeId }) =>
      after.reduce((sum, each) => sum + (each.replicas.includes(nodeId) ? weight(each, nodeId) : 0), 0)
    )
  return { moves, after, added, loads }
}

/** Partitions placed round robin on the first `brokerCount` brokers. */
function roundRobin(count: number, brokerCount: number, factor: number, topicSize = count): HeldPartition[] {
  return range(count).map(index => ({
    topic: `t${Math.floor(index / topicSize)}`,
    index,
    replicas: range(factor).map(i => (index + i) % brokerCount)
  }))
}

const anyPartitions = fc
  .array(
    fc.record({
      topic: fc.constantFrom('a', 'b', 'c', 'd'),
      replicas: fc.shuffledSubarray(range(4), { minLength: 1, maxLength: 3 }),
      sizeBytes: fc.option(
        fc.nat(100).map(n => n ** 5),
        { nil: undefined }
      )
    }),
    { maxLength: 40, size: 'max' }
  )
  .map(partitions => partitions.map((each, index) => ({ ...each, index })))
const anyBrokers = fc
  .array(fc.constantFrom('x', 'y', 'z'), { minLength: 4, maxLength: 7 })
  .map(racks => racks.map((rack, nodeId) => ({ nodeId, rack })))

test('a plan keeps replication factors, uses every rack that it can, spares full brokers, and is stable', async () => {
  const property = fc.property(anyPartitions, anyBrokers, fc.subarray([0, 4]), (partitions, brokers, fullIds) => {
    const options = { fullIds, isChosen: ({ index }: HeldPartition) => index % 5 !== 0 }
    const { moves, after, added } = balance(partitions, brokers, options)
    const rackCount = (ids: readonly number[]) => new Set(ids.map(id => brokers[id]?.rack)).size
    for (const move of moves) {
      expect(options.isChosen(move)).toBe(true)
      expect([move.target.length, new Set(move.target).size]).toEqual([move.replicas.length, move.replicas.length])
      expect(rackCount(move.target)).toBeGreaterThanOrEqual(rackCount(move.replicas))
    }
    const usableRacks = rackCount(range(brokers.length).filter(id => !fullIds.includes(id)))
    for (const { replicas } of after.filter(options.isChosen))
      expect(rackCount(replicas)).toBeGreaterThanOrEqual(Math.min(replicas.length, usableRacks))
    expect(added.filter(id => fullIds.includes(id))).toEqual([])
    expect(balance(after, brokers, options).moves).toEqual([])
    const withoutSizes = after.map(each => ({ ...each, sizeBytes: undefined }))
    expect(balance(withoutSizes, brokers, options).moves).toEqual([])
  })
  await fc.assert(property, { numRuns: 200 })
})

test('without racks, replica counts differ by at most one, per topic and in total', async () => {
  const property = fc.property(anyPartitions, fc.integer({ min: 4, max: 7 }), (partitions, brokerCount) => {
    const { loads } = balance(partitions, brokersOf(brokerCount))
    expect(spreadOf(loads())).toBeLessThan(2)
    for (const name of 'abcd') expect(spreadOf(loads(({ topic }) => Number(topic === name)))).toBeLessThan(2)
  })
  await fc.assert(property)
})

test('in a balanced cluster that grows, only the new brokers get replicas, and all lead their share', async () => {
  const between = (min: number, max: number) => fc.integer({ min, max })
  const shapes = fc.tuple(between(1, 15), between(3, 5), between(1, 3), between(1, 3), fc.constantFrom(1, 100))
  const property = fc.property(shapes, ([turns, oldCount, newCount, factor, topicSize]) => {
    const partitions = roundRobin(turns * oldCount, oldCount, factor, topicSize)
    const { added, loads } = balance(partitions, brokersOf(oldCount + newCount))
    expect(added.filter(id => id < oldCount)).toEqual([])
    expect(spreadOf(loads(({ replicas }, id) => Number(replicas[0] === id)))).toBeLessThan(2)
  })
  await fc.assert(property, { numRuns: 300 })
})

test.each([1, 30])('large partitions are spread, with %i partitions per topic', topicSize => {
  const partitions = roundRobin(30, 3, 1, topicSize).map(each => ({
    ...each,
    sizeBytes: each.index % 3 === 0 ? GIB : 0
  }))
  const { loads } = balance(partitions, brokersOf(5))
  expect(loads()).toEqual([6, 6, 6, 6, 6])
  expect(loads(({ sizeBytes = 0 }) => sizeBytes / GIB)).toEqual([2, 2, 2, 2, 2])
})

test('neither an unknown size nor a small difference in bytes causes a move', () => {
  const movesWith = (even: number, odd: number | undefined) => {
    const partitions = roundRobin(8, 2, 1).map(each => ({ ...each, sizeBytes: each.index % 2 === 0 ? even : odd }))
    return balance(partitions, brokersOf(2)).moves.length
  }
  expect([movesWith(GIB, 0), movesWith(GIB, undefined), movesWith(GIB / 100, 0)]).toEqual([4, 0, 0])
})

test('10,000 partitions with racks and sizes are balanced', { timeout: 60_000 }, () => {
  const brokers = range(12).map(nodeId => ({ nodeId, rack: `rack ${nodeId % 3}` }))
  const partitions = roundRobin(10_000, 6, 3, 2_000).map(each => ({ ...each, sizeBytes: each.index ** 2 * 100 }))
  const { loads, added } = balance(partitions, brokers)
  expect(spreadOf(loads())).toBe(0)
  const bytes = loads(({ sizeBytes = 0 }) => sizeBytes)
  expect(spreadOf(bytes) / Math.max(...bytes)).toBeLessThanOrEqual(0.1)
  expect(added.length).toBeLessThan(16_500)
})
