import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Replica } from '../../../src/replica/replica.ts'
import { FollowerFetchState } from '../../../src/replica/replication/follower-fetch-state.ts'
import {
  batchOf,
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  NO_EVENTS,
  newReplica,
  responseIn,
  sendFetch,
  settle
} from './replicas.ts'

interface Term {
  readonly leader: number
  /** The number of batches that this leader writes. */
  readonly writes: number
  /** How many responses, of one batch each, every follower gets before the next election. */
  readonly responses: readonly number[]
}

const TERMS: fc.Arbitrary<Term[]> = fc.array(
  fc.record({
    leader: fc.nat(2),
    writes: fc.nat(3),
    responses: fc.tuple(fc.nat(4), fc.nat(4), fc.nat(4))
  }),
  { maxLength: 8 }
)

const ENOUGH = 100

function bytesOf({ log }: Replica): string {
  if (log.logEndOffset === 0) return ''
  const read = log.read({ fromOffset: 0, untilOffset: log.logEndOffset, bytesMax: 1 << 20, minOneBatch: true })
  const text = read.buffer?.toString('hex') ?? ''
  read.release()
  return text
}

/** Any replica may be elected, whatever its log holds, which is the worst case. */
async function lead(replicas: readonly Replica[], { leader, writes, responses }: Term, epoch: number): Promise<void> {
  const clock = new ManualClock()
  const leadership = new Leadership(replicas[leader] as Replica, epoch)
  // Broker 9 never fetches, so nothing is committed, and any record may be truncated.
  const roles = { leader: 1, leaderEpoch: epoch, partitionEpoch: 1, replicas: [1, 2, 9], isr: [1, 2, 9] }
  leadership.update(roles, hostOf(clock))
  for (let i = 0; i < writes; i++) leadership.appendInternal(batchOf(`${epoch}.${i}`))
  for (const [i, replica] of replicas.entries()) {
    if (i === leader) continue
    const sessions = followerSessionsFor(clock, leadership)
    const following = new FollowerFetchState(replica, {
      leader: 1,
      leaderEpoch: epoch,
      events: NO_EVENTS,
      onDurable() {}
    })
    for (let count = 0; count < (responses[i] as number); count++) {
      await settle()
      const response = responseIn(await sendFetch(sessions, [following.request(1)]))
      if (response === undefined) break
      following.accept(response)
    }
    await settle()
    following.end()
    sessions.close()
  }
  leadership.end('NOT_LEADER_OR_FOLLOWER')
}

async function expectConvergence(terms: readonly Term[]): Promise<void> {
  const replicas = [0, 1, 2].map(() => newReplica().replica)
  for (const [i, term] of terms.entries()) await lead(replicas, term, i + 1)
  await lead(replicas, { leader: 0, writes: 1, responses: [ENOUGH, ENOUGH, ENOUGH] }, terms.length + 1)
  const [first, ...others] = replicas.map(bytesOf)
  expect(others).toEqual([first, first])
}

test('planted: a leader checks the end offset of an epoch, but not its number', async () => {
  // The second leader's batch lies where the third one has an older batch.
  await expectConvergence([
    { leader: 0, writes: 2, responses: [0, 0, 0] },
    { leader: 1, writes: 1, responses: [0, 0, 0] }
  ])
})

test('planted: a former leader keeps an epoch in which it wrote nothing', async () => {
  await expectConvergence([
    { leader: 0, writes: 2, responses: [0, 0, 0] },
    { leader: 1, writes: 0, responses: [0, 0, 0] }
  ])
})

test('after any sequence of leaders, all logs converge on that of the last leader', async () => {
  await fc.assert(fc.property(TERMS, expectConvergence))
})
