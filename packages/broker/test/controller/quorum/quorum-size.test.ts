import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { nextVoter, targetVoterCount, voterToDemote } from '../../../src/controller/quorum/quorum-size.ts'

test('the first brokers vote, always an odd number of them', () => {
  expect([1, 2, 3, 4, 5, 6, 9].map(targetVoterCount)).toEqual([1, 1, 3, 3, 5, 5, 5])
})

interface QuorumShape {
  readonly voters: string
  readonly learners?: string
  /** The members that are down, and those that were decommissioned. */
  readonly down?: string
  readonly left?: string
}

/** Builds the quorum's membership from strings with one letter per member. */
function membersOf({ voters, learners = '', down = '', left = '' }: QuorumShape) {
  const isIn = (ids: string) => (id: string) => !ids.includes(id)
  return {
    voters: Array.from(voters),
    learners: Array.from(learners),
    isAlive: isIn(down),
    isRegistered: isIn(left),
    rackOf: () => null
  }
}

test('the next voter is a live, registered learner', () => {
  const next = (some: QuorumShape) => nextVoter(membersOf(some))
  expect(next({ voters: 'a', learners: 'b' })).toBeNull()
  expect(next({ voters: 'a', learners: 'bcd', down: 'b' })).toBe('c')
  expect(next({ voters: 'a', learners: 'bc', down: 'bc' })).toBeNull()
  // A quorum that grows from one voter to three briefly has two.
  expect(next({ voters: 'ac', learners: 'b' })).toBe('b')
  expect(next({ voters: 'a', learners: 'bc', left: 'b' })).toBeNull()
  expect(next({ voters: 'a', learners: 'b', left: 'a' })).toBe('b')
})

test('after decommissioning, surplus voters are demoted, but never the leader', () => {
  const spare = (some: QuorumShape, leader: string) => voterToDemote(membersOf(some), id => id === leader)
  expect(spare({ voters: 'abc' }, 'a')).toBeNull()
  expect(spare({ voters: 'ab' }, 'b')).toBe('a')
  expect(spare({ voters: 'ab' }, 'a')).toBe('b')
  expect(spare({ voters: 'abcde' }, 'a')).toBeNull()
  expect(spare({ voters: 'a', learners: 'b' }, 'a')).toBeNull()
  // A decommissioned voter is demoted first, unless another one is down and counts against the majority.
  expect(spare({ voters: 'abc', left: 'b' }, 'a')).toBe('b')
  expect(spare({ voters: 'abc', left: 'b', down: 'c' }, 'a')).toBe('c')
  expect(spare({ voters: 'ab', left: 'a' }, 'a')).toBeNull()
  expect(spare({ voters: 'abc', learners: 'd', left: 'b', down: 'c' }, 'a')).toBeNull()
})

test('a live voter that cannot vote is demoted before a decommissioned one whose vote is needed', () => {
  const members = membersOf({ voters: 'abc', left: 'b' })
  const [isLeader, canVote] = [(id: string) => id === 'a', (id: string) => id !== 'c']
  expect(voterToDemote(members, isLeader, canVote)).toBe('c')
})

test('in any order of decommissioning, the remaining brokers keep a majority and end up as the only voters', () => {
  for (const leavers of ['bc', 'ab', 'ac', 'bcde', 'abcd', 'abce']) {
    const all = leavers.length > 2 ? 'abcde' : 'abc'
    let [voters, learners, leader, left] = [Array.from(all), [] as string[], 'a', '']
    /** As ClusterReconciler and Membership do, until nothing changes. */
    const settle = () => {
      for (let changes = 0; changes < 20; changes++) {
        const members = {
          voters,
          learners,
          isAlive: () => true,
          isRegistered: (id: string) => !left.includes(id),
          rackOf: () => null
        }
        const out = voterToDemote(members, id => id === leader)
        const next = nextVoter(members)
        if (out !== null) [voters, learners] = [voters.filter(id => id !== out), [...learners, out]]
        else if (left.includes(leader) && voters.some(members.isRegistered))
          leader = voters.find(members.isRegistered) as string
        else if (next !== null) [voters, learners] = [[...voters, next], learners.filter(id => id !== next)]
        else return
      }
      expect.fail('it does not settle')
    }
    for (const id of leavers) {
      left += id
      settle()
      expect(voters.filter(voter => left.includes(voter))).toEqual([])
      learners = learners.filter(learner => !left.includes(learner))
    }
    expect(voters).toHaveLength(1)
  }
})

test('in whatever order brokers join, voters settle, and with three racks the quorum survives the loss of any', async () => {
  const rack = fc.constantFrom('a', 'a', 'b', 'c', 'd', null)
  await fc.assert(
    fc.property(fc.array(rack, { minLength: 1, maxLength: 9 }), fc.nat(), (racks, leaderChoice) => {
      let voters = [0]
      let learners: number[] = []
      const rackOf = (id: number): string | null => racks[id] ?? null
      const step = (): boolean => {
        const members = { voters, learners, isAlive: () => true, isRegistered: () => true, rackOf }
        const out = voterToDemote(members, id => id === voters[leaderChoice % voters.length])
        const next = nextVoter(members)
        if (out !== null) [voters, learners] = [voters.filter(id => id !== out), [...learners, out]]
        else if (next !== null) [voters, learners] = [[...voters, next], learners.filter(id => id !== next)]
        return out !== null || next !== null
      }
      for (let id = 1; id < racks.length; id++) {
        learners.push(id)
        for (let steps = 0; step(); steps++) expect(steps).toBeLessThan(10)
      }
      expect(voters.length % 2).toBe(1)
      const isSpreadable = new Set(racks.map((name, id) => name ?? id)).size >= 3
      const mostInOneRack = Math.max(...Array.from('abcd', name => voters.filter(id => rackOf(id) === name).length))
      if (isSpreadable) expect(mostInOneRack * 2).toBeLessThan(voters.length)
      else expect(voters).toHaveLength(targetVoterCount(racks.length))
    }),
    { numRuns: 500 }
  )
})

test('voters are not swapped between racks while one is down', () => {
  const rackOf = (id: string): string => (id === 'b' ? 'a' : id)
  expect(nextVoter({ ...membersOf({ voters: 'abc', learners: 'd' }), rackOf })).toBe('d')
  expect(nextVoter({ ...membersOf({ voters: 'abc', learners: 'd', down: 'c' }), rackOf })).toBeNull()
})

test('an odd number of voters grows only if two learners can be promoted', () => {
  expect(nextVoter(membersOf({ voters: 'a', learners: 'bc', down: 'c' }))).toBeNull()
  expect(nextVoter(membersOf({ voters: 'abc', learners: 'de', down: 'e' }))).toBeNull()
  expect(nextVoter(membersOf({ voters: 'abc', learners: 'de' }))).toBe('d')
  // A decommissioned voter is still replaced.
  expect(nextVoter(membersOf({ voters: 'a', learners: 'bcd', left: 'a', down: 'cd' }))).toBe('b')
})
