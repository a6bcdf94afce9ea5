import { expect, test } from 'vitest'
import { SeededPrng } from '../../../testkit/src/seeded-prng.ts'
import type { Entry, Membership } from '../../src/core/entry.ts'
import type { Message } from '../../src/core/messages.ts'
import type { RaftLimits } from '../../src/core/options.ts'
import { Raft } from '../../src/core/raft.ts'

function membershipOf(...ids: string[]): Membership {
  return { voters: ids.map(id => ({ id, address: '' })), learners: [] }
}

function node(members: Membership, options: { entries?: Entry[]; limits?: Partial<RaftLimits> } = {}): Raft {
  const { entries = [], limits = {} } = options
  const snapshot = { index: 0, term: 0, membership: members }
  const vote = { term: entries.at(-1)?.term ?? 0, vote: null }
  return new Raft({ id: 'n1', stored: { vote, snapshot, entries, recoverTo: null }, prng: new SeededPrng(1), limits })
}

/** Executes all Readys with instant fsyncs, and returns the messages to send. */
function settle(raft: Raft): Message[] {
  const sent: Message[] = []
  for (let ready = raft.takeReady(); ready !== null; ready = raft.takeReady()) {
    sent.push(...ready.messages)
    if (ready.write !== null) raft.persisted(ready.write.sequence)
  }
  return sent
}

function command(index: number, term: number): Entry {
  return { kind: 'command', command: new Uint8Array(1), index, term }
}

test('a quorum of one leads at once, without a tick', () => {
  const raft = node(membershipOf('n1'))
  expect(settle(raft)).toEqual([])
  expect([raft.role, raft.commitIndex]).toEqual(['leader', 1])
})

test('a node campaigns at its first tick, so a restarted cluster waits for no election timeout', () => {
  const raft = node(membershipOf('n1', 'n2', 'n3'))
  expect(settle(raft)).toEqual([])
  raft.tick()
  expect(settle(raft).map(({ to, body }) => [to, body.kind])).toEqual([
    ['n2', 'pre-vote'],
    ['n3', 'pre-vote']
  ])
})

test('a rejected proposal has a reason', () => {
  expect(node(membershipOf('n1', 'n2')).propose(new Uint8Array(1))).toBe('not-leader')
  const raft = node(membershipOf('n1'), { limits: { commandBytesMax: 10, uncommittedBytesMax: 100 } })
  settle(raft)
  expect(raft.propose(new Uint8Array(11))).toBe('too-large')
  expect(raft.propose(new Uint8Array(10))).toEqual({ index: 2, term: 1 })
  expect(raft.propose(new Uint8Array(10))).toEqual({ index: 3, term: 1 })
  expect(raft.propose(new Uint8Array(10))).toEqual({ index: 4, term: 1 })
  expect(raft.propose(new Uint8Array(10))).toBe('busy')
  settle(raft)
  expect(raft.propose(new Uint8Array(10))).toEqual({ index: 5, term: 1 })
})

test('a membership without voters, or a change that changes nothing, is rejected', () => {
  const raft = node(membershipOf('n1'))
  settle(raft)
  expect(raft.changeMembership({ kind: 'remove', id: 'n1' })).toBe('senseless')
  expect(raft.changeMembership({ kind: 'remove', id: 'n2' })).toBe('senseless')
  expect(raft.changeMembership({ kind: 'promote', id: 'n1' })).toBe('senseless')
  expect(raft.changeMembership({ kind: 'demote', id: 'n1' })).toBe('senseless')
  expect(raft.changeMembership({ kind: 'demote', id: 'n2' })).toBe('senseless')
  expect(raft.changeMembership({ kind: 'add-learner', member: { id: 'n1', address: '' } })).toBe('senseless')
})

test('an address change keeps the role of the member', () => {
  const raft = node(membershipOf('n1'))
  settle(raft)
  raft.changeMembership({ kind: 'move', member: { id: 'n1', address: 'b:1' } })
  expect(raft.membership).toEqual({ voters: [{ id: 'n1', address: 'b:1' }], learners: [] })
  settle(raft)
  expect(raft.changeMembership({ kind: 'move', member: { id: 'n1', address: 'b:1' } })).toBe('senseless')
  expect(raft.changeMembership({ kind: 'move', member: { id: 'n2', address: 'b:1' } })).toBe('senseless')
})

test('a lagging learner is not promoted', () => {
  const raft = node(membershipOf('n1'), { limits: { promotionLagMax: 2 } })
  settle(raft)
  raft.changeMembership({ kind: 'add-learner', member: { id: 'n2', address: '' } })
  settle(raft)
  raft.propose(new Uint8Array(1))
  expect(raft.changeMembership({ kind: 'promote', id: 'n2' })).toBe('not-caught-up')
})

test('a learner clears its leader after the election timeout', () => {
  const raft = node({ ...membershipOf('n2', 'n3'), learners: [{ id: 'n1', address: '' }] })
  const heartbeat = { from: 'n2', to: 'n1', term: 1, body: { kind: 'heartbeat', commitIndex: 0, round: 1 } } as const
  raft.step(heartbeat)
  raft.tick()
  expect(raft.leader).toBe('n2')
  for (let ticks = 0; ticks < 100; ticks++) raft.tick()
  expect([raft.leader, raft.role]).toEqual([null, 'follower'])
  raft.step(heartbeat)
  expect(raft.leader).toBe('n2')
})

test('a snapshot that arrives too late does not replace a log that has more', () => {
  const membership = membershipOf('n1', 'n2', 'n3')
  const raft = node(membership, { entries: [command(1, 1), command(2, 1), command(3, 1)] })
  expect(raft.snapshotInstalled({ index: 2, term: 1, membership })).toBe(false)
  settle(raft)
  expect([raft.commitIndex, raft.log.lastIndex]).toEqual([2, 3])
  // A snapshot that conflicts with the log does replace it.
  expect(raft.snapshotInstalled({ index: 3, term: 2, membership })).toBe(true)
  expect([raft.commitIndex, raft.appliedIndex, raft.log.firstIndex, raft.log.lastIndex]).toEqual([3, 3, 4, 3])
})

test('inconsistent limits are rejected', () => {
  const members = membershipOf('n1')
  expect(() => node(members, { limits: { electionTicks: 2, heartbeatTicks: 1 } })).toThrow(/three times/)
  expect(() => node(members, { limits: { readsMax: 0 } })).toThrow(/readsMax/)
})

test('a message addressed to another node is ignored', () => {
  const raft = node(membershipOf('n1', 'n2'))
  raft.step({ from: 'n2', to: 'n9', term: 7, body: { kind: 'heartbeat', commitIndex: 0, round: 1 } })
  expect([raft.term, settle(raft)]).toEqual([0, []])
})
