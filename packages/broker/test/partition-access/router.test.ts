import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { asOutcome, DataAccessError } from '../../src/partition-access/partition-access.ts'
import { InFlightLimit, Router } from '../../src/partition-access/router.ts'

const LOST = new DataAccessError('NETWORK_EXCEPTION', 'lost', true)
const NO_LEADER = new DataAccessError('LEADER_NOT_AVAILABLE', 'no leader')

/** Advances the clock until `run` has settled. */
async function timed<T>(run: (router: Router) => Promise<T>): Promise<{ outcome: unknown; ms: number }> {
  const clock = new ManualClock()
  const startedMs = clock.monotonicMs()
  const settled: unknown[] = []
  void run(new Router(clock, () => false))
    .catch(asOutcome)
    .then(outcome => settled.push(outcome))
  for (;;) {
    await new Promise(setImmediate)
    if (settled.length > 0) return { outcome: settled[0], ms: clock.monotonicMs() - startedMs }
    clock.advance(25)
  }
}

test('keys are grouped by leader, and only the failed ones are retried, at their new leader', async () => {
  const leaders = new Map<string, number | DataAccessError>(Object.entries({ a: 1, b: 2, c: 1, d: NO_LEADER }))
  const requests: string[] = []
  const { outcome } = await timed(router =>
    router.each(
      ['a', 'b', 'c', 'd'],
      { locate: key => leaders.get(key) ?? 0, timeoutMs: 1_000 },
      async (brokerId, keys) => {
        requests.push(`${brokerId}: ${keys.join()}`)
        leaders.set('b', 3)
        if (brokerId === 2) throw LOST
        return keys.map(key => `${key}${brokerId}`)
      }
    )
  )
  expect(outcome).toEqual(['a1', 'b3', 'c1', NO_LEADER])
  expect(requests).toEqual(['1: a,c', '2: b', '3: b'])
})

test.each([
  [true, { errorName: 'INVALID_RECORD', isUncertain: true }],
  [false, { errorName: 'NETWORK_EXCEPTION', isUncertain: true }]
])('a lost response makes the result uncertain; retried if idempotent: %s', async (isIdempotent, wanted) => {
  const errors = [new DataAccessError('INVALID_RECORD', 'invalid'), LOST]
  const route = { locate: () => 1, timeoutMs: 1_000, isIdempotent }
  expect((await timed(router => router.one(route, () => Promise.reject(errors.pop())))).outcome).toMatchObject(wanted)
})

test('a broker that hangs costs the timeout, and a request that is still queued then is never sent', async () => {
  const limit = new InFlightLimit(1)
  const response = Promise.withResolvers<void>()
  let sent = 0
  const send = (): Promise<void> => {
    sent++
    return response.promise
  }
  const route = { locate: () => 1, timeoutMs: 1_000, limitOf: () => limit }
  const { outcome, ms } = await timed(router => Promise.all([0, 1].map(() => router.one(route, send).catch(asOutcome))))
  expect(outcome).toMatchObject([true, false].map(isUncertain => ({ errorName: 'REQUEST_TIMED_OUT', isUncertain })))
  response.resolve()
  await limit.run(async () => {})
  expect([ms, sent]).toEqual([1_000, 1])
})
