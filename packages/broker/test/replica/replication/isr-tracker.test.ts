import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  type FollowerContact,
  type IsrProposal,
  type IsrResponse,
  IsrTracker
} from '../../../src/replica/isr-tracker.ts'
import { hostOf, ManualClock, rolesOf, settle, TOPIC_ID } from './replicas.ts'

interface SentProposal {
  readonly proposal: IsrProposal
  readonly response: (response: IsrResponse) => void
  readonly fail: () => void
}

/** Broker 1 leads, and the test is the controller. */
function setup(isr: readonly number[] = [1, 2, 3], lastPauseEndMs = () => 0) {
  const clock = new ManualClock()
  const proposals: SentProposal[] = []
  const alterIsr = (proposal: IsrProposal): Promise<IsrResponse> =>
    new Promise((resolve, reject) => {
      proposals.push({ proposal, response: resolve, fail: () => reject(new Error('no answer')) })
    })
  const host = hostOf(clock, { alterIsr, lastPauseEndMs })
  const inSync = new IsrTracker(rolesOf(isr), { host, topicId: TOPIC_ID, index: 0, startOffset: 0, onChange() {} })
  const contacts = new Map<number, FollowerContact & { lastContactMs: number }>()
  const onFetch = (brokerId: number, offset: number, leader: { logEndOffset: number; highWatermark: number }): void => {
    const contact = contacts.get(brokerId) ?? { brokerId, brokerEpoch: 1, lastContactMs: 0 }
    contacts.set(brokerId, contact)
    contact.lastContactMs = clock.monotonicMs()
    inSync.updateFollowerFetchState(contact, offset, leader)
  }
  const membersOf = ({ proposal }: SentProposal): number[] => proposal.isr.map(({ brokerId }) => brokerId)
  return { clock, proposals, inSync, onFetch, membersOf }
}

test('planted: an ISR change without a response counts as rejected', async () => {
  const { clock, proposals, inSync, onFetch, membersOf } = setup([1, 2])
  const leader = { logEndOffset: 10, highWatermark: 10 }
  onFetch(2, 10, leader)
  onFetch(3, 10, leader)
  expect(proposals.map(membersOf)).toEqual([[1, 2, 3]])
  proposals[0]?.fail()
  await settle()
  // Broker 3 stops fetching. The controller may have it in the ISR, and elect it next.
  for (let ms = 0; ms < 40_000; ms += 1_000) {
    clock.advance(1_000)
    onFetch(2, 20, { logEndOffset: 20, highWatermark: 10 })
    inSync.tick({ logEndOffset: 20, highWatermark: 10 })
  }
  expect(inSync.ackedOffset(20, 1)).toBe(10)
  // The same proposal is resent, because it may have been applied.
  expect(proposals.slice(1).map(({ proposal }) => proposal)).toEqual([{ ...proposals[0]?.proposal, isRetry: true }])
})

test('planted: a follower that lacks committed records stays in the ISR', () => {
  const { proposals, onFetch, membersOf } = setup()
  onFetch(2, 10, { logEndOffset: 10, highWatermark: 10 })
  onFetch(3, 4, { logEndOffset: 10, highWatermark: 10 })
  expect(proposals.map(membersOf)).toEqual([[1, 2]])
})

test('no follower times out because of a process pause of the leader', () => {
  let lastPauseEndMs = 0
  const { clock, proposals, inSync, onFetch } = setup([1, 2, 3], () => lastPauseEndMs)
  const leader = { logEndOffset: 10, highWatermark: 10 }
  for (const brokerId of [2, 3]) onFetch(brokerId, 10, leader)
  clock.advance(5_000)
  lastPauseEndMs = clock.monotonicMs()
  inSync.tick(leader)
  expect(proposals).toEqual([])
  clock.advance(1_501)
  inSync.tick(leader)
  expect(proposals).toHaveLength(1)
})

test('a follower leaves the ISR after the session timeout if it stops fetching, or after the lag limit', () => {
  const { clock, proposals, inSync, onFetch, membersOf } = setup()
  const leader = { logEndOffset: 10, highWatermark: 5 }
  onFetch(2, 5, leader)
  onFetch(3, 5, leader)
  clock.advance(1_400)
  onFetch(2, 6, leader)
  inSync.tick(leader)
  expect(proposals).toEqual([])
  clock.advance(200)
  inSync.tick(leader)
  expect(proposals.map(membersOf)).toEqual([[1, 2]])
  inSync.update({ ...rolesOf([1, 2]), partitionEpoch: 2 })
  for (let ms = 0; ms < 31_000; ms += 1_000) {
    clock.advance(1_000)
    onFetch(2, 7, { ...leader, logEndOffset: 10 + ms })
    inSync.tick({ ...leader, logEndOffset: 10 + ms })
  }
  expect(proposals.slice(1).map(membersOf)).toEqual([[1]])
})

test('an idle partition keeps its ISR, however long no fetch lists it', () => {
  const { clock, proposals, inSync, onFetch } = setup([1, 2])
  const leader = { logEndOffset: 10, highWatermark: 10 }
  const contact = { brokerId: 2, brokerEpoch: 1, lastContactMs: 0 }
  inSync.updateFollowerFetchState(contact, 10, leader)
  onFetch(3, 0, leader)
  for (let ms = 0; ms < 100_000; ms += 500) {
    clock.advance(500)
    // The follower's session fetches other partitions.
    contact.lastContactMs = clock.monotonicMs()
    inSync.tick(leader)
  }
  // A record is appended, which the follower has not fetched yet.
  inSync.tick({ logEndOffset: 11, highWatermark: 10 })
  expect(proposals).toEqual([])
})

type Step =
  | { readonly kind: 'heard'; readonly broker: number; readonly more: number }
  | { readonly kind: 'append' | 'review' | 'lose' | 'tell' }
  | { readonly kind: 'wait'; readonly ms: number }

const STEPS: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant('heard' as const), broker: fc.constantFrom(2, 3), more: fc.nat(4) }),
    fc.record({ kind: fc.constantFrom('append' as const, 'review' as const, 'lose' as const, 'tell' as const) }),
    fc.record({ kind: fc.constant('wait' as const), ms: fc.constantFrom(50, 600, 2_000) })
  ),
  { maxLength: 60 }
)

test('nothing is acknowledged that an ISR member lacks, even if AlterPartition responses are lost', async () => {
  await fc.assert(
    fc.property(STEPS, async steps => {
      const { clock, proposals, inSync, onFetch, membersOf } = setup()
      // The controller's partition state, and each broker's log end offset.
      let decided = rolesOf([1, 2, 3])
      const ends = new Map([
        [1, 0],
        [2, 0],
        [3, 0]
      ])
      let highWatermark = 0
      for (const step of steps) {
        const logEndOffset = ends.get(1) as number
        if (step.kind === 'append') ends.set(1, logEndOffset + 1)
        else if (step.kind === 'wait') clock.advance(step.ms)
        else if (step.kind === 'review') inSync.tick({ logEndOffset, highWatermark })
        else if (step.kind === 'heard') {
          const end = Math.min(logEndOffset, (ends.get(step.broker) as number) + step.more)
          ends.set(step.broker, end)
          onFetch(step.broker, end, { logEndOffset, highWatermark })
        } else {
          // The controller processes the next proposal, and its response may be lost.
          const next = proposals.shift()
          if (next === undefined) continue
          const isCurrent = next.proposal.partitionEpoch === decided.partitionEpoch
          if (isCurrent) decided = { ...rolesOf(membersOf(next)), partitionEpoch: decided.partitionEpoch + 1 }
          if (step.kind === 'lose') next.fail()
          else if (isCurrent) next.response({ kind: 'accepted', ...decided })
          else {
            next.response({ kind: 'superseded' })
            inSync.update(decided)
          }
        }
        await settle()
        highWatermark = Math.max(highWatermark, inSync.ackedOffset(ends.get(1) as number, 1))
        for (const id of decided.isr) expect(ends.get(id)).toBeGreaterThanOrEqual(highWatermark)
      }
    })
  )
})

test('planted: a leader commits while a fenced replica is still eligible', async () => {
  const { clock, proposals, inSync, onFetch, membersOf } = setup()
  onFetch(2, 10, { logEndOffset: 10, highWatermark: 5 })
  inSync.update({ ...rolesOf([1, 2]), partitionEpoch: 2, eligible: [3] })
  expect(inSync.ackedOffset(10, 2)).toBe(-1)
  inSync.releaseEligible(3)
  expect(proposals).toEqual([])
  inSync.releaseEligible(2)
  // The controller's minimum is higher: nothing changes, and the proposal is not repeated at once.
  proposals[0]?.response({ kind: 'accepted', partitionEpoch: 2, isr: [1, 2], eligible: [3] })
  await settle()
  inSync.releaseEligible(2)
  expect([proposals.map(membersOf), inSync.ackedOffset(10, 2)]).toEqual([[[1, 2]], -1])
  clock.advance(200)
  inSync.releaseEligible(2)
  proposals[1]?.response({ kind: 'accepted', partitionEpoch: 3, isr: [1, 2] })
  await settle()
  expect(inSync.ackedOffset(10, 2)).toBe(10)
})

test.each([
  { kind: 'far behind', offsets: [10, 20], roundTripMs: 10 },
  { kind: 'one slow fetch behind', offsets: [10, 100], roundTripMs: 1_200 }
])('no write waits for a follower outside the ISR that is $kind', ({ offsets, roundTripMs }) => {
  const { clock, inSync, onFetch } = setup([1, 2])
  for (const [at, offset] of offsets.entries()) {
    const leader = { logEndOffset: 100 + 10 * at, highWatermark: 100 + 10 * at }
    clock.advance(roundTripMs)
    onFetch(2, leader.logEndOffset, leader)
    onFetch(3, offset, leader)
    expect(inSync.ackedOffset(leader.logEndOffset, 1)).toBe(leader.logEndOffset)
  }
})

test('a follower that is always one quick fetch behind joins the ISR under continuous writes', () => {
  const { clock, proposals, inSync, onFetch, membersOf } = setup([1, 2])
  const leader = { logEndOffset: 100, highWatermark: 100 }
  for (let round = 0; round < 3; round++) {
    const sentOffset = leader.logEndOffset
    clock.advance(10)
    leader.logEndOffset += 10
    onFetch(2, leader.logEndOffset, leader)
    leader.highWatermark = Math.max(leader.highWatermark, inSync.ackedOffset(leader.logEndOffset, 1))
    onFetch(3, sentOffset, leader)
  }
  expect(proposals.map(membersOf)).toEqual([[1, 2, 3]])
})

test('a follower that returns with an empty log leaves the ISR, and one that has not fetched yet stays', () => {
  const { proposals, onFetch, membersOf } = setup()
  onFetch(3, 0, { logEndOffset: 10, highWatermark: 10 })
  expect(proposals.map(membersOf)).toEqual([[1, 2]])
})

test('the high watermark still waits for a joining follower after a metadata change', () => {
  const { inSync, onFetch } = setup([1, 2])
  onFetch(3, 10, { logEndOffset: 10, highWatermark: 10 })
  inSync.update(rolesOf([1], 1, 2))
  expect(inSync.ackedOffset(20, 1)).toBe(10)
})

test('the furthest log end of the followers is known once all have fetched, also from offset 0', () => {
  const { inSync, onFetch } = setup([1])
  const leader = { logEndOffset: 10, highWatermark: 10 }
  onFetch(2, 4, leader)
  expect(inSync.furthestFollowerEnd).toBe(Number.POSITIVE_INFINITY)
  onFetch(3, 0, leader)
  expect(inSync.furthestFollowerEnd).toBe(4)
})

test.each([
  ['leaves the ISR if it repeats its fetch offset', 5, 5, [[1]]],
  ['stays in the ISR if its fetch offset advances', 5, 6, []],
  ['stays in the ISR if it fetches from the log end again', 10, 10, []]
])('a stuck follower %s', (_, firstOffset, nextOffset, proposed) => {
  const { clock, proposals, inSync, onFetch, membersOf } = setup([1, 2])
  const leader = { logEndOffset: 10, highWatermark: 5 }
  onFetch(2, firstOffset, leader)
  inSync.markStuck(2)
  clock.advance(1_501)
  onFetch(2, nextOffset, leader)
  expect(proposals.map(membersOf)).toEqual(proposed)
})

test('a follower that has not created its replica yet leaves the ISR only after a write, or the maximum lag', () => {
  for (const [hasWrite, leavesAtMs] of [
    [true, 12_000],
    [false, 31_000]
  ] as const) {
    const { clock, proposals, inSync, onFetch } = setup()
    const startMs = clock.monotonicMs()
    const leader = { logEndOffset: 0, highWatermark: 0 }
    while (proposals.length === 0) {
      clock.advance(1_000)
      if (hasWrite && clock.monotonicMs() - startMs === 10_000) {
        leader.logEndOffset = 1
        inSync.appended()
      }
      onFetch(2, leader.logEndOffset, leader)
      inSync.tick(leader)
    }
    expect(clock.monotonicMs() - startMs).toBe(leavesAtMs)
  }
})
