import { stampOffsetAndEpoch } from '@streambus/protocol/records'
import { expect, test, vi } from 'vitest'
import type { IsrProposal } from '../../../src/replica/isr-tracker.ts'
import { StuckLeaders } from '../../../src/replica/replication/stuck-leaders.ts'
import { batchOf, hostOf, Leadership, ManualClock, newReplica, rolesOf } from './replicas.ts'

const TICK_MS = 250
const LONG_MS = 120_000

interface Situation {
  readonly isr: readonly number[]
  readonly eligible: readonly number[]
  readonly live: readonly number[]
  readonly fetching: readonly number[]
}

const CUT_OFF: Situation = { isr: [1], eligible: [2], live: [2, 3], fetching: [] }

/** Broker 1 leads replicas 1 to 3, with a minimum ISR of 2. */
function setup({ isr, eligible, live, fetching }: Situation) {
  const clock = new ManualClock()
  const { replica } = newReplica(clock, { minInsyncReplicas: 2 })
  const proposals: IsrProposal[] = []
  const host = hostOf(clock, { alterIsr: proposal => new Promise(() => void proposals.push(proposal)) })
  const isLive = (id: number): boolean => live.includes(id)
  const stuck = new StuckLeaders({ clock, isLive, isFetching: id => fetching.includes(id), onYield() {} })
  let epoch = 0
  let leadership: Leadership | undefined
  /** Starts a leader epoch. Returns the simulated time until the leader resigns, or null if it never does. */
  const lead = (): number | null => {
    leadership?.end('NOT_LEADER_OR_FOLLOWER')
    leadership = new Leadership(replica, ++epoch)
    leadership.update({ ...rolesOf(isr, epoch), eligible }, host)
    for (let ms = 0; ms <= LONG_MS; ms += TICK_MS, clock.advance(TICK_MS)) {
      stuck.check(leadership)
      if (proposals.splice(0).some(({ isYielding }) => isYielding)) return ms
    }
    return null
  }
  return { replica, lead }
}

test.each<[string, Partial<Situation>]>([
  ['the ISR has its minimum size', { isr: [1, 2], eligible: [] }],
  ['a follower is catching up', { fetching: [3] }],
  ['the followers are down', { live: [] }],
  ['too few followers are live to commit without it', { live: [2] }],
  ['no follower is electable', { eligible: [] }]
])('a leader does not yield if %s', (_, situation) => {
  expect(setup({ ...CUT_OFF, ...situation }).lead()).toBeNull()
})

test('the wait before a leader yields doubles up to a minute until a record is committed', () => {
  const { replica, lead } = setup(CUT_OFF)
  expect(Array.from({ length: 7 }, lead)).toEqual([2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000])
  const batch = batchOf('a')
  stampOffsetAndEpoch(batch, 0, 0, 7)
  replica.appendAsFollower(batch, 7)
  replica.updateHighWatermark(1)
  expect(lead()).toBe(2_000)
})

test('a leader whose fsync is already overdue yields at once, but only the first time', () => {
  const { replica, lead } = setup({ ...CUT_OFF, isr: [1, 2, 3], eligible: [] })
  replica.directory.setStall('an fsync has been pending for 5 s', null)
  expect([lead(), lead()]).toEqual([0, 4_000])
})

test('an idle leader is checked until a stall of its disk or a segment roll has ended', () => {
  const clock = new ManualClock()
  const { replica } = newReplica(clock)
  const leadership = new Leadership(replica, 1)
  leadership.update(rolesOf([1, 2, 3]), hostOf(clock))
  for (const brokerId of [2, 3])
    leadership.onFollowerFetch({ brokerId, brokerEpoch: 1, lastContactMs: clock.monotonicMs() }, 0)
  for (const unfinished of [
    vi.spyOn(replica.directory, 'isStalled', 'get'),
    vi.spyOn(replica.log, 'isSyncing', 'get')
  ]) {
    expect(leadership.tryQuiesce()).toHaveLength(2)
    unfinished.mockReturnValue(true)
    expect(leadership.tryQuiesce()).toBeNull()
    unfinished.mockRestore()
  }
})
