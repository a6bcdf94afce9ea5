// Inspection, cancellation, retry and due times, error texts and suspects, through the share handlers.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { ErrorText } from '../../src/coordinator/group/share-state/error-text.ts'
import {
  acksOf,
  acquiredIn,
  firstOf,
  type NewRecord,
  openShareFixture,
  plain,
  range,
  type Settings,
  type ShareFixture
} from './share-fixture.ts'

const DAY_MS = 86_400_000

async function openWith(records: readonly NewRecord[], settings: Settings = {}) {
  const fixture = await openShareFixture({ deadLetterTopic: 'dlq.t', ...settings })
  await fixture.add(records)
  return { fixture, a: await fixture.member('a') }
}

async function failOver(fixture: ShareFixture, memberId = 'b') {
  await fixture.settle()
  fixture.broker.shares.close()
  fixture.failOver()
  return fixture.member(memberId)
}

/** Skips time as the testkit's `advanceTime` does. */
function skip({ clock }: ShareFixture, durationMs: number): void {
  const { skips = [] } = clock as { skips?: readonly object[] }
  Object.assign(clock, { skips: [...skips, { atMs: clock.wallMs(), durationMs }] })
  clock.advance(1)
}

const statesOf = (fixture: ShareFixture, count: number) =>
  Promise.all(range(0, count).map(async offset => (await fixture.partition.inspect(offset))?.state))
const cancel = (fixture: ShareFixture, ...offsets: number[]) =>
  Promise.all(offsets.map(offset => fixture.partition.cancel(offset)))

describe('inspect and cancel', () => {
  test('only waiting and available records are cancelled, which unblocks their keys', async () => {
    const keyed = [{ key: 'k', delay: 9000 }, { key: 'k' }, { key: 'k' }]
    const { fixture, a } = await openWith([...plain(5), ...keyed], {
      isKeyOrdered: true,
      isDelayEnabled: true,
      backoffMs: 1000
    })
    fixture.letterError = () => new Error('offline')
    await a.fetch({ maxRecords: 4 })
    await Promise.all([a.accept(0), a.reject(1), a.release(3)])
    expect((await statesOf(fixture, 9)).join()).toBe(
      ',deadLetterPending,inFlight,backingOff,ready,delayed,blocked,blocked,'
    )
    expect(await cancel(fixture, 0, 1, 2, 8, -1)).not.toContain(true)
    expect(await cancel(fixture, 3, 4, 6, 5)).not.toContain(false)
    expect(await fixture.stats()).toMatchObject({ ready: 1, delayed: 0, backingOff: 0, blockedByKey: 0 })
    await fixture.advance(10_000)
    expect(await a.fetch()).toEqual([7])
    expect(fixture.events['cancelled']).toBe(4)
  })

  test('planted: a job is cancelled although a worker that lost its lock may run it', async () => {
    const { fixture, a } = await openWith(plain(2))
    expect(await a.fetch({ maxRecords: 1 })).toEqual([0])
    await failOver(fixture)
    expect(await statesOf(fixture, 2)).toEqual(['ready', 'ready'])
    expect(await cancel(fixture, 0, 1)).toEqual([false, true])
  })

  test('an unread record is inspected without reading ahead, and cancelled within the limit', async () => {
    const { fixture } = await openWith(plain(12_000), { waitingMax: 11_000 })
    expect(await fixture.partition.inspect(11_500)).toMatchObject({ state: 'ready', record: { offset: 11_500 } })
    await expect(cancel(fixture, 11_000)).rejects.toThrow('max.waiting.records')
    expect((await fixture.stats()).nextOffset).toBe(0)
    expect(await cancel(fixture, 10_999)).toEqual([true])
    await failOver(fixture)
    expect(await fixture.partition.inspect(10_999)).toBeNull()
    expect((await fixture.stats()).ready).toBe(10_999)
  })

  test('a cancellation behind too many blocked records fails', async () => {
    const { fixture } = await openWith(
      range(0, 9).map(() => ({ key: 'k' })),
      { isKeyOrdered: true, blockedMax: 3 }
    )
    await expect(cancel(fixture, 8)).rejects.toThrow('max.blocked.records')
    expect(await fixture.partition.inspect(8)).toMatchObject({ state: 'blocked' })
  })

  test('records are cancelled while a burst becomes due', async () => {
    const records = range(0, 10_100).map(at => ({ delay: 20_000 - at }))
    const { fixture, a } = await openWith(records, { isDelayEnabled: true })
    await cancel(fixture, 10_099)
    skip(fixture, 20_000)
    expect(await cancel(fixture, 0, 2)).toEqual([true, true])
    expect(await fixture.stats()).toMatchObject({ ready: 10_097, delayed: 0 })
    expect(await a.fetch({ maxRecords: 2 })).toEqual([1, 3])
  })

  test.each(['failover', 'disconnect', 'expiry', 'upgrade'])(
    'a member may still hold its record after: %s',
    async event => {
      const { fixture, a } = await openWith([{ delay: 1 }, { delay: DAY_MS }], { isDelayEnabled: true })
      fixture.hasJobControl = event !== 'upgrade'
      await fixture.advance(1)
      expect(await a.fetch()).toEqual([0])
      if (event === 'disconnect') a.disconnect()
      if (event === 'expiry') await fixture.advance(31_000)
      const b = await failOver(fixture)
      expect(await b.fetch()).toEqual([0])
      await b.acknowledge(acksOf('unstarted', [0]))
      await failOver(fixture)
      fixture.hasJobControl = true
      expect(await cancel(fixture, 0, 1)).toEqual([false, event !== 'upgrade'])
    }
  )

  test('a delayed record in page format 1 may have been taken from a member', async () => {
    const { fixture } = await openWith([{ delay: 1 }], { isDelayEnabled: true })
    fixture.hasJobControl = false
    await fixture.add([{ delay: 1 }])
    const a = await fixture.member('a')
    await fixture.advance(1)
    const { pages } = fixture.coordinator.stateOf(0)
    const undelivered = pages.get(0) as Uint8Array
    expect(await a.fetch()).toEqual([0, 1])
    // In a failover, a release before format 2 restores the page exactly as it was before the delivery.
    pages.set(0, undelivered)
    fixture.hasJobControl = true
    await failOver(fixture)
    expect(await cancel(fixture, 0, 1)).toEqual([false, false])
  })

  test('a former leader confirms nothing', async () => {
    const { fixture } = await openWith(plain(1), { isDelayEnabled: true })
    const former = fixture.partition
    await fixture.settle()
    fixture.failOver()
    await (await fixture.member('b')).fetch()
    await expect(former.cancel(0)).rejects.toMatchObject({ errorName: 'NOT_LEADER_OR_FOLLOWER' })
  })
})

describe('move', () => {
  const move = (fixture: ShareFixture, offset: number, delayMs: number) =>
    fixture.partition.move(offset, fixture.clock.wallMs() + delayMs)

  test('a waiting record keeps its attempts and its key order, also after a failover', async () => {
    const settings = { isKeyOrdered: true, backoffMs: 60_000 }
    const { fixture, a } = await openWith([...plain(4), { key: 'k' }, { key: 'k' }], settings)
    fixture.letterError = () => new Error('offline')
    await a.fetch({ maxRecords: 4 })
    await Promise.all([a.accept(0), a.reject(1), a.release(3)])
    const results = await Promise.all([0, 0, 0, 0, 9000, 2000, 0].map((ms, offset) => move(fixture, offset, ms)))
    expect(results).toEqual(['notFound', 'dead', 'running', 'moved', 'moved', 'moved', 'notFound'])
    await a.accept(2)
    const b = await failOver(fixture)
    expect(acquiredIn(await b.send())).toMatchObject([{ offset: 3, deliveryCount: 2 }])
    await fixture.advance(8999)
    expect(await b.fetch()).toEqual([])
    await fixture.advance(1)
    expect(await b.fetch()).toEqual([4])
    await move(fixture, 5, 1000)
    await b.accept(4)
    expect(await b.fetch()).toEqual([])
    await fixture.advance(1000)
    expect(await b.fetch()).toEqual([5])
  })

  test('after any moves, each record is delivered once, at its last time', async () => {
    const moves = fc.array(fc.tuple(fc.nat(7), fc.nat(3)), { maxLength: 30, size: 'max' })
    const property = fc.property(moves, async steps => {
      const { fixture, a } = await openWith(plain(8))
      const seconds = range(0, 8).map(() => 0)
      for (const [offset, second] of steps) {
        await move(fixture, offset, second * 1000)
        seconds[offset] = second
      }
      for (const second of range(0, 5)) {
        expect(await a.fetch()).toEqual(range(0, 8).filter(offset => seconds[offset] === second))
        await fixture.advance(1000)
      }
    })
    await fc.assert(property, { numRuns: 30 })
  })

  test('only a later time must be within retention, and a former leader confirms nothing', async () => {
    const { fixture } = await openWith([{ delay: 7 * DAY_MS }], { isDelayEnabled: true })
    await expect(move(fixture, 0, 401 * DAY_MS)).rejects.toMatchObject({ errorName: 'INVALID_REQUEST' })
    await expect(move(fixture, 0, 8 * DAY_MS)).rejects.toMatchObject({ errorName: 'INVALID_TIMESTAMP' })
    expect(await move(fixture, 0, 7 * DAY_MS - 1000)).toBe('moved')
    const former = fixture.partition
    fixture.failOver()
    await fixture.member('b')
    await expect(former.move(0, 0)).rejects.toMatchObject({ errorName: 'NOT_LEADER_OR_FOLLOWER' })
  })
})

describe('retry and due times', () => {
  test('a retry time uses no attempt, and survives a failover', async () => {
    const { fixture, a } = await openWith(plain(1), { deliveryCountLimit: 2 })
    await a.release(...(await a.fetch()))
    expect(await a.acknowledge(acksOf('release', await a.fetch(), { retryDelayMs: DAY_MS }))).toBe('NONE')
    const b = await failOver(fixture)
    skip(fixture, DAY_MS - 1000)
    expect(await fixture.partition.inspect(0)).toMatchObject({ state: 'delayed', dueMs: fixture.clock.wallMs() + 999 })
    expect(await fixture.stats()).toMatchObject({ delayed: 1, oldestAgeMs: null })
    skip(fixture, 1000)
    expect(acquiredIn(await b.send())).toMatchObject([{ deliveryCount: 2 }])
  })

  test('a retry time must be valid, and within the retention of the record', async () => {
    const { fixture, a } = await openWith([{ delay: 5 * DAY_MS }], { isDelayEnabled: true })
    skip(fixture, 5 * DAY_MS)
    await a.fetch()
    expect(await a.acknowledge(acksOf('accept', [0], { retryDelayMs: 1 }))).toBe('INVALID_REQUEST')
    const results = []
    for (const days of [-1, 401, 1.99, 1.9])
      results.push(await a.acknowledge(acksOf('release', [0], { retryDelayMs: Math.round(days * DAY_MS) })))
    expect(results).toEqual(['INVALID_REQUEST', 'INVALID_REQUEST', 'POLICY_VIOLATION', 'NONE'])
  })

  test('a job at the end of its retention can be returned without a delay, and keeps its attempt', async () => {
    const { fixture, a } = await openWith(plain(1), { deliveryCountLimit: 1 })
    skip(fixture, 7 * DAY_MS - 1000)
    await a.fetch()
    expect(await a.acknowledge(acksOf('release', [0], { retryDelayMs: 1 }))).toBe('POLICY_VIOLATION')
    expect(await a.acknowledge(acksOf('release', [0], { retryDelayMs: 0 }))).toBe('NONE')
    expect(acquiredIn(await a.send())).toMatchObject([{ deliveryCount: 1 }])
  })

  test('a delay applies to a record that has copied the time of addition from another job', async () => {
    const { fixture, a } = await openWith([{ dueInMs: 0, delay: 9000 }], { isDelayEnabled: true })
    expect(await a.fetch()).toEqual([])
    await fixture.advance(9000)
    expect(await a.fetch()).toEqual([0])
  })

  test('a record with the time of its addition is due at its timestamp, and ages from then', async () => {
    const fixture = await openShareFixture({ isDelayEnabled: true, deadLetterTopic: 'dlq.t' })
    skip(fixture, 5 * DAY_MS)
    await fixture.add([90, 401, -3].map(days => ({ dueInMs: days * DAY_MS })))
    skip(fixture, 89 * DAY_MS)
    const a = await fixture.member('a')
    expect(await a.fetch()).toEqual([2])
    await a.accept(2)
    const b = await failOver(fixture)
    expect(fixture.letters).toEqual(['1 invalid_delay 0'])
    expect(await fixture.stats()).toMatchObject({ delayed: 1, oldestAgeMs: null })
    skip(fixture, DAY_MS)
    expect(await fixture.stats()).toMatchObject({ ready: 1, oldestAgeMs: 2 })
    expect(await b.fetch()).toEqual([0])
  })
})

test('a dead letter gets the error of the last attempt, also after a failover', async () => {
  const { fixture, a } = await openWith(plain(2), { deliveryCountLimit: 2 })
  fixture.letterError = () => new Error('offline')
  await a.acknowledge(acksOf('release', await a.fetch(), { errorMessage: 'first' }))
  await a.acknowledge(acksOf('release', await a.fetch(), { errorMessage: 'last', errorStack: 's'.repeat(9000) }))
  await a.acknowledge(acksOf('reject', await a.fetch(), { errorMessage: 'invalid' }))
  fixture.broker.shares.close()
  const errors: (ErrorText | null)[] = []
  fixture.letterError = ({ error }) => {
    errors.push(error)
    return null
  }
  await failOver(fixture)
  await expect
    .poll(() => errors)
    .toEqual([
      { message: 'last', stack: 's'.repeat(4096) },
      { message: 'invalid', stack: '' }
    ])
})

test('share.lock.retention.enable keeps locks through a disconnect and a failover, until they expire', async () => {
  const { fixture, a } = await openWith(plain(2), { isLockRetentionEnabled: true })
  expect(await a.send({ includeGroupInfo: true })).toMatchObject({
    deliveryCountLimit: 5,
    keepsLocks: true,
    hasJobControl: true
  })
  a.disconnect()
  const b = await failOver(fixture)
  expect(await b.fetch()).toEqual([])
  expect(await (await fixture.member('a')).accept(0)).toBe('NONE')
  await fixture.advance(31_000)
  expect(await b.fetch()).toEqual([1])
})

test('below JOB_CONTROL_VERSION, new features fail and pages keep format 1', async () => {
  const { fixture, a } = await openWith(plain(1))
  fixture.hasJobControl = false
  await expect(cancel(fixture, 0)).rejects.toThrow('streambus feature set metadata.version=')
  expect(await a.send({ includeGroupInfo: true, isolatesSuspects: true })).toMatchObject({ hasJobControl: false })
  expect(await a.acknowledge(acksOf('release', [0], { retryDelayMs: 5 }))).toBe('UNSUPPORTED_VERSION')
  expect(fixture.coordinator.stateOf(0).pages.get(0)?.[0]).toBe(1)
})

describe('suspects', () => {
  /** Runs members that crash on offset 0, with a failover after each crash. Returns the number of crashes. */
  async function drain(fixture: ShareFixture, maxRecords: number, { isolatesSuspects = true, isolates = true } = {}) {
    let member = await failOver(fixture)
    for (let crashes = 0; ;) {
      const response = await member.send({ maxRecords, isolatesSuspects })
      const offsets = acquiredIn(response).map(({ offset }) => offset)
      if (offsets.length === 0) return fixture.settle().then(() => crashes)
      if (isolates && firstOf(response).acquiredRecords.some(({ isSuspect }) => isSuspect)) {
        expect(offsets).toHaveLength(1)
        expect(await member.acknowledge(acksOf('isolated', offsets))).toBe('NONE')
        // Another record waits in the member while the suspect runs.
        offsets.push(...(await member.fetch({ maxRecords: 1, isolatesSuspects })))
      }
      if (!offsets.includes(0)) await member.accept(...offsets)
      else {
        member.disconnect()
        member = await failOver(fixture, `m${++crashes}`)
      }
    }
  }

  const cases = [1, 2, 3, 5].flatMap(limit => [1, 10, 100].map(concurrency => [limit, concurrency] as const))
  test.each(cases)('only the poison record is dead-lettered (limit %i, concurrency %i)', async (limit, concurrency) => {
    const { fixture } = await openWith(plain(concurrency + 4), { deliveryCountLimit: limit })
    expect(await drain(fixture, concurrency)).toBe(Math.max(3, limit))
    expect(fixture.letters).toEqual([`0 exhausted ${limit}`])
    expect(fixture.events['completed']).toBe(concurrency + 3)
  })

  test('a last attempt survives the first crash of another record', async () => {
    const { fixture, a } = await openWith(plain(2), { deliveryCountLimit: 2 })
    await a.fetch()
    await a.acknowledge([...acksOf('unstarted', [0]), ...acksOf('release', [1])])
    await drain(fixture, 10)
    expect(fixture.letters).toEqual(['0 exhausted 2'])
  })

  test('one crash makes no suspects', async () => {
    const { fixture, a } = await openWith(plain(100), { deliveryCountLimit: 2 })
    await a.fetch({ isolatesSuspects: true })
    a.disconnect()
    const response = await (await fixture.member('b')).send({ isolatesSuspects: true })
    expect(firstOf(response).acquiredRecords).toEqual([
      { firstOffset: 0, lastOffset: 99, deliveryCount: 2, isSuspect: false }
    ])
  })

  test.each([
    [false, 5],
    [true, 103]
  ])('a record that is never isolated still ends (isolatesSuspects: %s)', async (isolatesSuspects, crashes) => {
    const { fixture } = await openWith(plain(1))
    expect(await drain(fixture, 1, { isolatesSuspects, isolates: false })).toBe(crashes)
  })
})
