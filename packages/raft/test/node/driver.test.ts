import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { SeededPrng } from '../../../testkit/src/seeded-prng.ts'
import type { Membership } from '../../src/core/entry.ts'
import type { MembershipChange } from '../../src/core/membership.ts'
import { changeMembers, Driver, type DriverOptions } from '../../src/node/driver.ts'
import { Counter } from '../counter.ts'
import { SimDisk } from '../sim/disk.ts'

/** A node whose disk operations complete only when the test triggers them. */
function start(members: string[], options: Partial<DriverOptions<number>> = {}) {
  const membership = { voters: members.map(id => ({ id, address: `${id}:1` })), learners: [] }
  const pending: (() => void)[] = []
  let driver: Driver<number> | null = null
  const world = {
    isWriteLate: false,
    later: (run: () => void) => void pending.push(run),
    enter: (run: () => void) => run(),
    point() {},
    synced() {},
    failed() {}
  }
  new SimDisk({ index: 0, term: 0, membership }).open(world, ({ stored, storage }) => {
    driver = new Driver({
      id: 'n1',
      stored,
      storage,
      machine: new Counter(),
      prng: new SeededPrng(1),
      snapshotAfterBytes: 1_000_000,
      keepEntries: 0,
      send() {},
      ...options
    })
  })
  const finishDisk = (): void => {
    while (pending.length > 0) pending.shift()?.()
  }
  return { driver: driver as unknown as Driver<number>, finishDisk }
}

test('a starting node reports its membership before it receives a message', () => {
  const seen: Membership[] = []
  start(['n1', 'n2', 'n3'], { onMembership: membership => void seen.push(membership) })
  expect(seen.map(({ voters }) => voters.map(({ id }) => id))).toEqual([['n1', 'n2', 'n3']])
})

test('onLeading follows the no-op entry, and onDeposed the loss of leadership', () => {
  const events: string[] = []
  const { driver, finishDisk } = start(['n1'], {
    onLeading: term => void events.push(`leads term ${term}`),
    onDeposed: () => void events.push('deposed')
  })
  expect(events).toEqual([])
  finishDisk()
  expect(events).toEqual(['leads term 1'])
  driver.propose(Buffer.from('x'), ({ isDone }) => void events.push(`proposal done: ${isDone}`))
  driver.receive({ from: 'n2', to: 'n1', term: 9, body: { kind: 'heartbeat', commitIndex: 0, round: 0 } })
  expect(events).toEqual(['leads term 1', 'proposal done: false', 'deposed'])
})

test('a command proposed during an apply is applied after it', () => {
  const { driver, finishDisk } = start(['n1'])
  finishDisk()
  const results: unknown[] = []
  driver.propose(Buffer.from('a'), first => {
    results.push(first)
    driver.propose(Buffer.from('b'), second => void results.push(second))
  })
  finishDisk()
  expect(results).toEqual([
    { isDone: true, result: 1 },
    { isDone: true, result: 2 }
  ])
})

test('changeMembers reports a lagging learner, and the loss of leadership', async () => {
  const clock = new ManualClock()
  const { driver, finishDisk } = start(['n1'])
  finishDisk()
  const change = async (of: MembershipChange) => {
    let response: unknown = 'none yet'
    void changeMembers(driver, of, clock).then(outcome => (response = outcome))
    finishDisk()
    for (let tick = 0; tick < 40; tick++) {
      driver.tick()
      finishDisk()
      clock.advance(50)
      await Promise.resolve()
    }
    return response
  }
  expect(await change({ kind: 'add-learner', member: { id: 'n2', address: 'n2:1' } })).toBeNull()
  expect(await change({ kind: 'promote', id: 'n2' })).toBe('not-caught-up')
  const { index, term } = driver.raft.log.last
  const body = { kind: 'append-result', outcome: 'accepted', at: { index, term }, previousIndex: 0 } as const
  driver.receive({ from: 'n2', to: 'n1', term, body: { ...body, isRecovering: false } })
  // The learner becomes a voter, and stops responding.
  expect(await change({ kind: 'promote', id: 'n2' })).toBe('unknown')
  expect(driver.raft.role).not.toBe('leader')
})

test('a pending change of members ends when the node stops', async () => {
  const clock = new ManualClock()
  const { driver, finishDisk } = start(['n1'])
  finishDisk()
  let isStopped = false
  const outcomes: unknown[] = []
  // The first change is never persisted, and the second waits for it.
  for (const id of ['n2', 'n3']) {
    const change = { kind: 'add-learner', member: { id, address: `${id}:1` } } as const
    void changeMembers(driver, change, clock, () => isStopped).then(outcome => outcomes.push(outcome))
  }
  const wait = async (): Promise<void> => {
    clock.advance(50)
    await new Promise(setImmediate)
  }
  await wait()
  expect(outcomes).toEqual([])
  isStopped = true
  await wait()
  expect(outcomes).toEqual(['unknown', 'not-leader'])
})

test('a change of members that a new leader has overwritten is not reported as committed', async () => {
  const clock = new ManualClock()
  const { driver, finishDisk } = start(['n1'])
  finishDisk()
  const previous = driver.raft.log.last
  const outcome = changeMembers(driver, { kind: 'add-learner', member: { id: 'n3', address: 'n3:1' } }, clock)
  const index = previous.index + 1
  const entries = [{ index, term: 9, kind: 'command', command: Buffer.from('x') }] as const
  driver.receive({ from: 'n2', to: 'n1', term: 9, body: { kind: 'append', previous, entries, commitIndex: index } })
  finishDisk()
  clock.advance(50)
  expect(await outcome).toBe('unknown')
})
