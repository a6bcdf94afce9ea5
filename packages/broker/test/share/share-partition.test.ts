// The semantics of a share partition, through the share handlers.
import { DELAY_MS_MAX, errorByCode, type ShareFetchResponse } from '@streambus/protocol'
import { readCodec } from '@streambus/protocol/records'
import { describe, expect, test } from 'vitest'
import {
  acksOf,
  acquiredIn,
  firstOf,
  type NewRecord,
  openShareFixture,
  plain,
  range,
  type Settings
} from './share-fixture.ts'

async function openWith(records: readonly NewRecord[], settings: Settings = {}) {
  const fixture = await openShareFixture(settings)
  await fixture.add(records)
  return { fixture, a: await fixture.member('a') }
}

const countsOf = (response: ShareFetchResponse) =>
  acquiredIn(response).map(({ offset, deliveryCount }) => `${offset}#${deliveryCount}`)

describe('acquisition', () => {
  test.each(['none', 'gzip', 'lz4'] as const)('a member gets only the records that it acquired (%s)', async codec => {
    const fixture = await openShareFixture()
    await fixture.add(plain(10), { codec })
    await fixture.add(plain(3), { codec })
    const a = await fixture.member('a')
    expect(acquiredIn(await a.send({ maxRecords: 4 })).map(({ value }) => value)).toEqual(['0', '1', '2', '3'])
    expect(await a.release(1, 3)).toBe('NONE')
    expect(countsOf(await a.send({ maxRecords: 8 }))).toEqual(['1#2', '3#2', ...range(4, 10).map(at => `${at}#1`)])
    expect(readCodec(firstOf(await a.send()).records, 0)).toBe(codec)
  })

  test('a slow record does not block its partition', async () => {
    const { fixture, a } = await openWith(plain(1000), { locksMax: 100 })
    expect(await a.fetch({ maxRecords: 1 })).toEqual([0])
    const done = []
    for (let offsets = await a.fetch(); offsets.length > 0;) {
      expect(offsets.length).toBeLessThanOrEqual(99)
      done.push(...offsets)
      offsets = await a.fetch({ acks: acksOf('accept', offsets) })
    }
    expect(done).toEqual(range(1, 1000))
    expect(fixture.coordinator.stateOf(0).progress).toMatchObject({
      startOffset: 0,
      nextOffset: 1000,
      unfinishedCount: 1
    })
    expect(fixture.coordinator.stateOf(0).pages.size).toBe(1)
  })

  test('members share the backlog and the lock limit', async () => {
    const fixture = await openShareFixture({ locksMax: 100 })
    const workers = await Promise.all(['a', 'b', 'c', 'd'].map(name => fixture.member(name)))
    const parked = workers.map(member => member.fetch({ maxWaitMs: 1000 }))
    await fixture.add(plain(8))
    expect((await Promise.all(parked)).map(({ length }) => length)).toEqual([2, 2, 1, 1])
    await fixture.add(plain(1000))
    expect(await workers[0]?.fetch()).toHaveLength(25)
  })

  test('partitions are served round-robin', async () => {
    const fixture = await openShareFixture({}, { partitionCount: 3 })
    for (const partition of [0, 1, 2]) await fixture.add(plain(10), { partition })
    const a = await fixture.member('a')
    const served = []
    for (const _ of range(0, 4)) served.push(acquiredIn(await a.send({ maxRecords: 1 }))[0]?.partition)
    expect(served).toEqual([0, 1, 2, 0])
  })

  test('MaxBytes limits a response, except for its first record', async () => {
    const { a } = await openWith(range(0, 5).map(() => 'x'.repeat(1000)))
    expect(await a.fetch({ maxBytes: 10 })).toEqual([0])
    expect(await a.fetch({ maxBytes: 2500 })).toEqual([1, 2])
  })

  test('a fetch waits for MinBytes until MaxWaitMs', async () => {
    const { fixture, a } = await openWith(['small'])
    const parked = a.fetch({ minBytes: 1000, maxWaitMs: 500 })
    await fixture.add(['small'])
    expect(fixture.plane.parked.count).toBe(1)
    await fixture.advance(500)
    expect(await parked).toEqual([0, 1])
    const next = a.fetch({ minBytes: 1000, maxWaitMs: 500 })
    await fixture.add(['x'.repeat(1000)])
    expect(await next).toEqual([2])
  })

  test('a poison record does not use up the delivery attempts of its neighbors', async () => {
    const fixture = await openShareFixture()
    await fixture.add(plain(100))
    const sizes = []
    for (let isEmpty = false, turn = 0; !isEmpty; turn++) {
      const member = await fixture.member(`w${turn}`)
      const offsets = await member.fetch()
      if (offsets.includes(7)) sizes.push(offsets.length)
      else await member.accept(...offsets)
      member.disconnect()
      isEmpty = offsets.length === 0
    }
    expect(sizes).toEqual([100, 100, 100, 50, 1])
    expect(fixture.events).toMatchObject({ completed: 99, discarded: 1 })
  })

  test.each([
    ['latest', []],
    ['earliest', [0, 1]],
    [{ durationMs: 5000 }, [1]]
  ] as const)('a new group starts at %o', async (offsetReset, expected) => {
    const fixture = await openShareFixture({ offsetReset })
    await fixture.add(['old'])
    await fixture.advance(10_000)
    await fixture.add(['recent'])
    expect(await (await fixture.member('a')).fetch()).toEqual(expected)
  })
})

describe('locks', () => {
  test('a lock expires unless it is renewed', async () => {
    const { fixture, a } = await openWith(plain(2))
    await a.fetch()
    await fixture.advance(20_000)
    expect(await a.renew(0)).toBe('NONE')
    const parked = (await fixture.member('b')).send({ maxWaitMs: 60_000 })
    await fixture.advance(10_000)
    expect(countsOf(await parked)).toEqual(['1#2'])
    expect([await a.accept(1), await a.renew(1), await a.accept(0)]).toEqual([
      'INVALID_RECORD_STATE',
      'INVALID_RECORD_STATE',
      'NONE'
    ])
    expect([await a.accept(0), await a.renew(0)]).toEqual(['NONE', 'INVALID_RECORD_STATE'])
  })

  test.each([
    ['reversed', [{ firstOffset: 2, lastOffset: 1, acknowledgeTypes: [1] }], 'INVALID_REQUEST'],
    ['overlapping', acksOf('accept', [0]), 'INVALID_REQUEST'],
    ['with too few types', [{ firstOffset: 1, lastOffset: 3, acknowledgeTypes: [1, 1] }], 'INVALID_REQUEST'],
    ['of an unknown type', [{ firstOffset: 1, lastOffset: 1, acknowledgeTypes: [5] }], 'INVALID_REQUEST'],
    ['without IsRenewAck', acksOf('renew', [1]), 'INVALID_REQUEST'],
    ['that calls a record a gap', acksOf('gap', [1]), 'INVALID_REQUEST'],
    ['beyond the end', [{ firstOffset: 1, lastOffset: 2 ** 53 - 1, acknowledgeTypes: [1] }], 'INVALID_REQUEST'],
    ['of a record that is not locked', acksOf('accept', [4]), 'INVALID_RECORD_STATE']
  ])('an acknowledgement %s changes nothing', async (_name, acks, error) => {
    const { fixture, a } = await openWith(plain(5))
    await a.fetch({ maxRecords: 4 })
    expect(await a.acknowledge([...acksOf('accept', [0]), ...acks])).toBe(error)
    expect(await fixture.stats()).toMatchObject({ startOffset: 0, inFlight: 4 })
  })

  test('a record that is given back unstarted loses no attempt and does not back off', async () => {
    const { a } = await openWith(['v'], { backoffMs: 1000, deliveryCountLimit: 1 })
    await a.fetch()
    expect(countsOf(await a.send({ acks: acksOf('unstarted', [0]) }))).toEqual(['0#1'])
  })

  test('renewals can be disabled', async () => {
    const { a } = await openWith(['v'], { isRenewEnabled: false })
    await a.fetch()
    expect(await a.renew(0)).toBe('INVALID_RECORD_STATE')
  })

  test('retries back off exponentially, with jitter, and hold no lock', async () => {
    const { fixture, a } = await openWith(plain(100), { backoffMs: 1000, backoffMaxMs: 3000, deliveryCountLimit: 10 })
    await a.fetch()
    for (const longestMs of [1000, 2000, 3000, 3000]) {
      await a.release(...range(0, 100))
      await fixture.advance(longestMs / 2 - 1)
      expect(await fixture.stats()).toMatchObject({ backingOff: 100, inFlight: 0 })
      await fixture.advance(longestMs / 4)
      expect((await fixture.stats()).ready).toSatisfy(ready => ready > 25 && ready < 75)
      await fixture.advance(longestMs / 4 + 1)
      expect(await a.fetch()).toHaveLength(100)
    }
  })
})

describe('delays', () => {
  test('a clock that was ahead does not strand a retry', async () => {
    const { fixture, a } = await openWith(['v'], { backoffMs: 1000, backoffMaxMs: 5000 })
    await a.fetch()
    fixture.clock.jumpWall(1e10)
    await a.release(0)
    fixture.clock.jumpWall(-1e10)
    expect(await fixture.stats()).toMatchObject({ backingOff: 1 })
    await fixture.advance(5000)
    expect(await a.fetch()).toEqual([0])
  })

  test('many deleted records are removed in steps', async () => {
    const { fixture, a } = await openWith([...range(0, 15_000).map(() => ({ delay: 9000 })), 'last'], {
      isDelayEnabled: true
    })
    await a.fetch({ maxWaitMs: 1000 })
    fixture.plane.leader('t').deleteRecordsBefore(15_000)
    expect((await fixture.stats()).delayed).toBeGreaterThan(0)
    await fixture.advance(0)
    expect(fixture.events).toMatchObject({ deleted: 15_000 })
  })

  test('a delayed record waits, also across a failover, and holds up no other', async () => {
    const records = [{ delay: DELAY_MS_MAX }, { delay: ' 1000.5 ' }, { delay: 0 }, {}]
    const { fixture, a } = await openWith(records, { isDelayEnabled: true })
    expect(await a.fetch()).toEqual([2, 3])
    await a.accept(2, 3)
    fixture.failOver()
    const parked = (await fixture.member('b')).fetch({ maxWaitMs: 5000 })
    await fixture.advance(1000)
    expect(await fixture.stats()).toMatchObject({ delayed: 2, oldestAgeMs: null })
    await fixture.advance(1)
    expect(await parked).toEqual([1])
    fixture.clock.jumpWall(DELAY_MS_MAX)
    expect(await fixture.stats()).toMatchObject({ delayed: 0, ready: 1, oldestAgeMs: DELAY_MS_MAX })
  })

  test('the oldest record is the one that has been due longest', async () => {
    const { fixture } = await openWith([{ delay: 7000 }, {}], { isDelayEnabled: true })
    await fixture.advance(7001)
    expect(await fixture.stats()).toMatchObject({ ready: 2, oldestAgeMs: 7001 })
  })

  test('the header means nothing to a group without the setting', async () => {
    const { a } = await openWith([{ delay: 5000 }])
    expect(await a.fetch()).toEqual([0])
  })

  const INVALID = ['soon', '-1', '1e3', '', DELAY_MS_MAX + 1, '0'.repeat(100)].map(delay => ({ delay }))

  test('a record with an invalid header is delivered at once, or dead-lettered', async () => {
    const { fixture, a } = await openWith(INVALID, { isDelayEnabled: true })
    expect(await a.fetch()).toEqual(range(0, 6))
    fixture.settings = { ...fixture.settings, deadLetterTopic: 'dlq.t' }
    await fixture.add(INVALID.slice(0, 1))
    expect(await a.fetch()).toEqual([])
    await expect.poll(() => fixture.letters).toEqual(['6 invalid_delay 0'])
    expect(fixture.events).toMatchObject({ invalidDelay: 7 })
  })

  test('a parked fetch reads past any number of delayed records, up to the limit', async () => {
    const { fixture, a } = await openWith([{}], { isDelayEnabled: true, waitingMax: 20_002 })
    await a.fetch()
    for (const _ of range(0, 4)) await fixture.add(range(0, 5000).map(() => ({ delay: 20_000 })))
    await fixture.add(['now', 'beyond the limit'])
    expect(await a.fetch({ maxWaitMs: 1000 })).toEqual([20_001])
    expect(await a.fetch()).toEqual([])
    expect(await a.fetch({ acks: acksOf('accept', [0]) })).toEqual([20_002])
  })
})

describe('key ordering', () => {
  const keyed = (keys: string) => Array.from(keys, key => ({ key: key === '-' ? null : key }))

  test('one record of a key is in flight, and a retry keeps its place', async () => {
    const { a } = await openWith(keyed('aab--a'), { isKeyOrdered: true })
    expect(await a.fetch()).toEqual([0, 2, 3, 4])
    expect(await a.fetch({ acks: acksOf('release', [0]) })).toEqual([0])
    expect(await a.fetch({ acks: acksOf('accept', [0]) })).toEqual([1])
    expect(await a.fetch({ acks: acksOf('reject', [1]) })).toEqual([5])
  })

  test('locks survive a disconnect and a failover until they expire', async () => {
    const { fixture, a } = await openWith(keyed('abab'), { isKeyOrdered: true })
    await a.fetch()
    a.disconnect()
    expect(await (await fixture.member('b')).fetch()).toEqual([])
    fixture.failOver()
    const [again, b] = [await fixture.member('a'), await fixture.member('b')]
    expect(await b.fetch()).toEqual([])
    expect([await b.accept(0), await again.accept(0)]).toEqual(['INVALID_RECORD_STATE', 'NONE'])
    await fixture.advance(30_000)
    expect([...countsOf(await b.send()), ...countsOf(await b.send())]).toEqual(['1#2', '2#1'])
  })

  test('the records behind a hot key are limited', async () => {
    const { fixture, a } = await openWith(keyed('aaaab'), { isKeyOrdered: true, blockedMax: 3 })
    expect(await a.fetch()).toEqual([0])
    expect(await fixture.stats()).toMatchObject({ blockedByKey: 3, nextOffset: 4 })
    expect(await a.fetch({ acks: acksOf('accept', [0]) })).toEqual([1, 4])
  })

  test('it can be turned on while records are in flight', async () => {
    const { fixture, a } = await openWith(keyed('aaa'))
    await a.fetch()
    await a.release(0, 1, 2)
    fixture.settings = { ...fixture.settings, isKeyOrdered: true }
    await a.fetch()
    expect(await a.fetch({ maxWaitMs: 1000 })).toEqual([0])
  })
})

describe('dead letters', () => {
  const DLQ = { deadLetterTopic: 'dlq.t', deliveryCountLimit: 2, isKeyOrdered: true }

  test.each(['promotion', 'member'])("a mirror's copy writes no dead letter before its first %s", async event => {
    const fixture = await openShareFixture({ ...DLQ, isDelayEnabled: true })
    await fixture.add([{ delay: 'soon' }])
    const { replica } = fixture.plane.leader('t', 0)
    replica.updateLimits({ ...replica.limits, isMirrored: true })
    expect(await fixture.stats()).toMatchObject({ deadLettersPending: 1 })
    await fixture.advance(5000)
    expect(fixture.letters).toEqual([])
    if (event === 'member') await (await fixture.member('a')).fetch()
    else replica.updateLimits({ ...replica.limits, isMirrored: false })
    await fixture.advance(5000)
    await expect.poll(() => fixture.letters).toEqual(['0 invalid_delay 0'])
  })

  test('a record stays in flight and blocks its key until its dead letter is durable, also across a failover', async () => {
    const { fixture, a } = await openWith([{ key: 'a' }, { key: 'b' }, { key: 'a' }], DLQ)
    fixture.letterError = ({ record }) => (record.offset === 0 ? new Error('too large') : null)
    await a.fetch()
    expect([await a.reject(0), await a.release(1), await a.fetch(), await a.release(1)]).toEqual([
      'NONE',
      'NONE',
      [1],
      'NONE'
    ])
    await fixture.advance(1000)
    await expect.poll(() => fixture.letters).toEqual(['1 exhausted 2'])
    fixture.broker.shares.close()
    fixture.failOver()
    const b = await fixture.member('b')
    expect(await b.fetch()).toEqual([])
    expect(await fixture.stats()).toMatchObject({ startOffset: 0, deadLettersPending: 1 })
    await fixture.settle()
    fixture.letterError = () => null
    const parked = b.fetch({ maxWaitMs: 5000 })
    await fixture.advance(1000)
    expect(await parked).toEqual([2])
    expect(fixture.letters).toContain('0 rejected 1')
  })

  test('a deposed leader writes none', async () => {
    const { fixture, a } = await openWith(['v'], { ...DLQ, isKeyOrdered: false, deliveryCountLimit: 1 })
    await a.fetch()
    fixture.failOver()
    const b = await fixture.member('b')
    await b.accept(...(await b.fetch()))
    await fixture.advance(30_000)
    expect(fixture.events).toMatchObject({ completed: 1, closed: 1 })
    expect(fixture.letters).toEqual([])
  })
})

describe('state', () => {
  test('responses wait for the commit', async () => {
    const { fixture, a } = await openWith(plain(2))
    await a.fetch({ maxRecords: 1 })
    const gate = Promise.withResolvers<void>()
    fixture.coordinator.gate = gate.promise
    const responses: unknown[] = []
    const pending = [a.accept(0), a.fetch()].map(each => each.then(result => responses.push(result)))
    await fixture.settle()
    expect(responses).toEqual([])
    gate.resolve()
    await Promise.all(pending)
    expect(responses).toEqual(['NONE', [1]])
  })

  test('a deposed leader delivers and confirms nothing', async () => {
    const { fixture, a } = await openWith(plain(2))
    await a.fetch({ maxRecords: 1 })
    fixture.failOver()
    expect(countsOf(await (await fixture.member('b')).send())).toEqual(['0#1', '1#1'])
    const response = await a.send({ acks: acksOf('accept', [0]) })
    const { errorCode, acknowledgeErrorCode } = firstOf(response)
    expect([errorCode, acknowledgeErrorCode].map(code => errorByCode(code).name)).toEqual(
      Array(2).fill('NOT_LEADER_OR_FOLLOWER')
    )
    expect(acquiredIn(response)).toEqual([])
  })

  test('an idle leader notices that the offsets were reset', async () => {
    const { fixture, a } = await openWith(plain(2))
    await a.accept(...(await a.fetch()))
    fixture.coordinator.reset(0, 1)
    await fixture.advance(5000)
    expect(await a.fetch({ maxWaitMs: 1000 })).toEqual([1])
  })

  test('a position beyond the log end moves back to it', async () => {
    const fixture = await openShareFixture()
    fixture.coordinator.reset(0, 99)
    const a = await fixture.member('a')
    await fixture.add(['v'])
    expect(await a.fetch()).toEqual([0])
  })

  test('deleted records are counted, and an acquired one can still be accepted', async () => {
    const records = [{ key: 'a' }, { key: 'a' }, { delay: 9000 }, { key: 'a' }]
    const { fixture, a } = await openWith(records, { isKeyOrdered: true, isDelayEnabled: true })
    await a.fetch()
    fixture.plane.leader('t').deleteRecordsBefore(3)
    expect(await fixture.stats()).toMatchObject({ inFlight: 1, delayed: 0, blockedByKey: 1 })
    expect(await a.fetch({ acks: acksOf('accept', [0]) })).toEqual([3])
    expect(fixture.events).toMatchObject({ deleted: 2, completed: 1 })
  })

  test('an unused share partition is unloaded, and leaves no timer', async () => {
    const fixture = await openShareFixture()
    const { timerCount } = fixture.clock
    const a = await fixture.member('a')
    a.disconnect()
    await fixture.settle()
    await fixture.advance(130_000)
    expect(fixture.events).toMatchObject({ closed: 1 })
    expect(fixture.clock.timerCount).toBeLessThanOrEqual(timerCount)
  })
})

test.for(['dlq.t', null])(
  'a stalled member cannot complete a dead record; dead-letter topic: %s',
  async deadLetterTopic => {
    const { fixture, a } = await openWith(plain(3), { deadLetterTopic, deliveryCountLimit: 1 })
    await a.fetch()
    await a.accept(0, 2)
    await fixture.advance(31_000)
    await fixture.advance(1_000)
    expect(await fixture.stats()).toMatchObject({ startOffset: 3 })
    expect(await a.accept(0, 1, 2)).toBe('INVALID_RECORD_STATE')
    expect([await a.accept(0, 2), await a.reject(1)]).toEqual(['NONE', 'NONE'])
  }
)
