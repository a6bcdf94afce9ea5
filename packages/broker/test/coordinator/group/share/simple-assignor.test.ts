import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { MemberAssignment } from '../../../../src/coordinator/group/assignor/assignor.ts'
import { assignShares } from '../../../../src/coordinator/group/share/simple-assignor.ts'

const TOPICS = ['t', 'u', 'v']

interface Member {
  readonly topics?: readonly string[]
  readonly owned?: MemberAssignment | undefined
}

/** `counts` has the partition counts of the first TOPICS. By default, a member subscribes to all of those. */
function assign(counts: readonly number[], members: readonly Member[]): MemberAssignment[] {
  const partitionCounts = new Map(counts.map((count, i) => [TOPICS[i]!, count]))
  const specs = members.map(({ topics = partitionCounts.keys(), owned = new Map() }, i) => {
    return [`m${i}`, { instanceId: null, rackId: null, subscribedTopicIds: new Set(topics), owned }] as const
  })
  return [...assignShares({ members: new Map(specs), partitionCounts }).values()]
}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i)
const newMembers = (count: number): Member[] => range(count).map(() => ({}))
const owning = (assignments: readonly MemberAssignment[]): Member[] => assignments.map(owned => ({ owned }))
const namesOf = (assignment: MemberAssignment): string[] =>
  [...assignment].flatMap(([topic, partitions]) => partitions.map(partition => `${topic}-${partition}`))

const anyCounts = fc.array(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 3 })
/** May overlap with other members, and name partitions and topics that do not exist. */
const anyOwned = fc
  .array(fc.tuple(fc.constantFrom(...TOPICS, 'deleted'), fc.subarray(range(9))), { maxLength: 3 })
  .map(entries => new Map(entries))
const GROUP_SIZE = { minLength: 1, maxLength: 30, size: 'max' } as const
const RUNS = { numRuns: 300 }

test("with equal subscriptions, partitions have Kafka's number of members, and members are balanced", async () => {
  const property = fc.property(anyCounts, fc.array(anyOwned, GROUP_SIZE), (counts, owned) => {
    const shares = assign(counts, owning(owned)).map(namesOf)
    const partitions = counts.flatMap((count, i) => range(count).map(partition => `${TOPICS[i]}-${partition}`))
    const expected = range(Math.ceil(owned.length / partitions.length)).flatMap(() => partitions)
    expect(shares.flatMap(share => [...new Set(share)]).sort()).toEqual(expected.sort())
    const sizes = shares.map(({ length }) => length)
    expect(Math.min(...sizes)).toBeGreaterThanOrEqual(Math.max(1, Math.max(...sizes) - 1))
  })
  await fc.assert(property, RUNS)
})

test('with any subscriptions, partitions go to subscribers, no subscriber is idle, and the result is stable', async () => {
  const anyMembers = fc.array(fc.record({ topics: fc.subarray(TOPICS), owned: anyOwned }), GROUP_SIZE)
  const property = fc.property(anyCounts, anyMembers, (someCounts, members) => {
    const counts = TOPICS.map((_, i) => someCounts[i] ?? 1)
    const result = assign(counts, members)
    for (const [i, topic] of TOPICS.entries()) {
      const expected = members.some(({ topics }) => topics.includes(topic)) ? range(counts[i]!) : []
      expect(new Set(result.flatMap(each => each.get(topic) ?? []))).toEqual(new Set(expected))
    }
    for (const [i, { topics }] of members.entries()) {
      expect(topics).toEqual(expect.arrayContaining([...result[i]!.keys()]))
      expect(namesOf(result[i]!).length > 0).toBe(topics.length > 0)
    }
    const reloaded = members.map(({ topics }, i) => ({ topics, owned: result[i] })).reverse()
    expect(assign(counts, reloaded).reverse()).toEqual(result)
  })
  await fc.assert(property)
})

test('while partitions are not shared, only those of a joining or leaving member move', async () => {
  const property = fc.property(fc.integer({ min: 2, max: 12 }), fc.nat(40), fc.nat(), (size, surplus, pick) => {
    const counts = [size, surplus + 1]
    const before = assign(counts, newMembers(size))
    const joined = assign(counts, [...owning(before), {}])
    for (const [i, each] of before.entries()) expect(namesOf(each)).toEqual(expect.arrayContaining(namesOf(joined[i]!)))
    const rest = joined.toSpliced(pick % joined.length, 1)
    const left = assign(counts, owning(rest))
    for (const [i, each] of left.entries()) expect(namesOf(each)).toEqual(expect.arrayContaining(namesOf(rest[i]!)))
  })
  await fc.assert(property)
})

test('when a member joins, every other member keeps one of its partitions', () => {
  for (const count of [1, 2, 3, 7]) {
    for (let before = assign([count], [{}]); before.length < 25;) {
      const after = assign([count], [...owning(before), {}])
      expect(before.filter((each, i) => !namesOf(each).some(name => namesOf(after[i]!).includes(name)))).toEqual([])
      before = after
    }
  }
})

test('a member that owns all partitions displaces no other member', () => {
  const [all] = assign([6], [{}])
  const others = [new Map([['t', [0, 3]]]), new Map([['t', [1, 2]]])]
  expect(assign([6], owning([all!, ...others])).slice(1)).toEqual(others)
})

test('each topic is spread over the members', () => {
  const result = assign([2, 2], [...owning(assign([2, 2], [{}])), {}])
  expect(result.map(each => namesOf(each).sort().join())).toEqual(['t-0,u-0', 't-1,u-1'])
})

test('200 members that each own all 10,000 partitions get 50 each', () => {
  const [owned] = assign([10_000], [{}])
  const shares = assign(
    [10_000],
    range(200).map(() => ({ owned }))
  ).map(namesOf)
  expect([new Set(shares.map(({ length }) => length)), new Set(shares.flat()).size]).toEqual([new Set([50]), 10_000])
})
