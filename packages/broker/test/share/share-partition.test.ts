// The semantics of a share partition, through the share handlers.
import { DELAY_MS_MAX, errorByCode, type ShareFetchResponse } from '@streambus/protocol'
import { readCodec } from '@streambus/protocol/records'
import { describe, expect, test } from 'vitest'
import { acksOf, firstOf, jobsIn, type NewJob, openQueueRig, plain, range, type Settings } from './share-fixture.ts'

async function openWith(jobs: readonly NewJob[], settings: Settings = {}) {
  const rig = await openQueueRig(settings)
  await rig.add(jobs)
  return { rig, a: await rig.worker('a') }
}

const countsOf = (response: ShareFetchResponse) =>
  jobsIn(response).map(({ offset, deliveryCount }) => `${offset}#${deliveryCount}`)

describe('acquisition', () => {
  test.each(['none', 'gzip', 'lz4'] as const)('a member gets only the records that it acquired (%s)', async codec => {
    const rig = await openQueueRig()
    await rig.add(plain(10), { codec })
    await rig.add(plain(3), { codec })
    const a = await rig.worker('a')
    expect(jobsIn(await a.send({ maxRecords: 4 })).map(({ value }) => value)).toEqual(['0', '1', '2', '3'])
    expect(await a.release(1, 3)).toBe('NONE')
    expect(countsOf(await a.send({ maxRecords: 8 }))).toEqual(['1#2', '3#2', ...range(4, 10).map(at => `${at}#1`)])
    expect(readCodec(firstOf(await a.send()).records, 0)).toBe(codec)
  })

  test('a slow record does not block its partition', async () => {
    const { rig, a } = await openWith(plain(1000), { locksMax: 100 })
    expect(await a.fetch({ maxRecords: 1 })).toEqual([0])
    const done = []
    for (let offsets = await a.fetch(); offsets.length > 0; ) {
      expect(offsets.length).toBeLessThanOrEqual(99)
      done.push(...offsets)
      offsets = await a.fetch({ acks: acksOf('accept', offsets) })
    }
    expect(done).toEqual(range(1, 1000))
    expect(rig.coordinator.stateOf(0).progress).toMatchObject({ startOffset: 0, nextOffset: 1000, unfinishedCount: 1 })
    expect(rig.coordinator.stateOf(0).pages.size).toBe(1)
  })

  test('members share the backlog and the lock limit', async () => {
    const rig = await openQueueRig({ locksMax: 100 })
    const workers = await Promise.all(['a', 'b', 'c', 'd'].map(name => rig.worker(name)))
    const parked = workers.map(worker => worker.fetch({ maxWaitMs: 1000 }))
    await rig.add(plain(8))
    expect((await Promise.all(parked)).map(({ length }) => length)).toEqual([2, 2, 1, 1])
    await rig.add(plain(1000))
    expect(await workers[0]?.fetch()).toHaveLength(25)
  })

  test('partitions are served round-robin', async () => {
    const rig = await openQueueRig({}, { partitionCount: 3 })
    for (const partition of [0, 1, 2]) await rig.add(plain(10), { partition })
    const a = await rig.worker('a')
    const served = []
    for (const _ of range(0, 4)) served.push(jobsIn(await a.send({ maxRecords: 1 }))[0]?.partition)
    expect(served).toEqual([0, 1, 2, 0])
  })

  test('MaxBytes limits a response, except for its first record', async () => {
    const { a } = await openWith(range(0, 5).map(() => 'x'.repeat(1000)))
    expect(await a.fetch({ maxBytes: 10 })).toEqual([0])
    expect(await a.fetch({ maxBytes: 2500 })).toEqual([1, 2])
  })

  test('a fetch waits for MinBytes until MaxWaitMs', async () => {
    const { rig, a } = await openWith(['small'])
    const parked = a.fetch({ minBytes: 1000, maxWaitMs: 500 })
    await rig.add(['small'])
    expect(rig.plane.parked.count).toBe(1)
    await rig.advance(500)
    expect(await parked).toEqual([0, 1])
    const next = a.fetch({ minBytes: 1000, maxWaitMs: 500 })
    await rig.add(['x'.repeat(1000)])
    expect(await next).toEqual([2])
  })

  test('a poison record does not use up the delivery attempts of its neighbors', async () => {
    const rig = await openQueueRig()
    await rig.add(plain(100))
    const sizes = []
    for (let isEmpty = false, turn = 0; !isEmpty; turn++) {
      const worker = await rig.worker(`w${turn}`)
      const offsets = await worker.fetch()
      if (offsets.includes(7)) sizes.push(offsets.length)
      else await worker.accept(...offsets)
      worker.disconnect()
      isEmpty = offsets.length === 0
    }
    expect(sizes).toEqual([100, 100, 100, 50, 1])
    expect(rig.events).toMatchObject({ completed: 99, discarded: 1 })
  })

  test.each([
    ['latest', []],
    ['earliest', [0, 1]],
    [{ durationMs: 5000 }, [1]]
  ] as const)('a new group starts at %o', async (offsetReset, expected) => {
    const rig = await openQueueRig({ offsetReset })
    await rig.add(['old'])
    await rig.advance(10_000)
    await rig.add(['recent'])
    expect(await (await rig.worker('a')).fetch()).toEqual(expected)
  })
})

describe('locks', () => {
  test('a lock expires unless it is renewed', async () => {
    const { rig, a } = await openWith(plain(2))
    await a.fetch()
    await rig.advance(20_000)
    expect(await a.renew(0)).toBe('NONE')
    const parked = (await rig.worker('b')).send({ maxWaitMs: 60_000 })
    await rig.advance(10_000)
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
    const { rig, a } = await openWith(plain(5))
    await a.fetch({ maxRecords: 4 })
    expect(await a.acknowledge([...acksOf('accept', [0]), ...acks])).toBe(error)
    expect(await rig.stats()).toMatchObject({ startOffset: 0, inFlight: 4 })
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
    const { rig, a } = await openWith(plain(100), { backoffMs: 1000, backoffMaxMs: 3000, deliveryCountLimit: 10 })
    await a.fetch()
    for (const longestMs of [1000, 2000, 3000, 3000]) {
      await a.release(...range(0, 100))
      await rig.advance(longestMs / 2 - 1)
      expect(await rig.stats()).toMatchObject({ backingOff: 100, inFlight: 0 })
      await rig.advance(longestMs / 4)
      expect((await rig.stats()).ready).toSatisfy(ready => ready > 25 && ready < 75)
      await rig.advance(longestMs / 4 + 1)
      expect(await a.fetch()).toHaveLength(100)
    }
  })
})

describe('delays', () => {
  test('a clock that was ahead does not strand a retry', async () => {
    const { rig, a } = await openWith(['v'], { backoffMs: 1000, backoffMaxMs: 5000 })
    await a.fetch()
    rig.clock.jumpWall(1e10)
    await a.release(0)
    rig.clock.jumpWall(-1e10)
    expect(await rig.stats()).toMatchObject({ backingOff: 1 })
    await rig.advance(5000)
    expect(await a.fetch()).toEqual([0])
  })

  test('many deleted records are removed in steps', async () => {
    const { rig, a } = await openWith([...range(0, 15_000).map(() => ({ delay: 9000 })), 'last'], {
      isDelayEnabled: true
    })
    await a.fetch({ maxWaitMs: 1000 })
    rig.plane.leader('t').deleteRecordsBefore(15_000)
    expect((await rig.stats()).delayed).toBeGreaterThan(0)
    await rig.advance(0)
    expect(rig.events).toMatchObject({ deleted: 15_000 })
  })

  test('a delayed record waits, also across a failover, and holds up no other', async () => {
    const jobs = [{ delay: DELAY_MS_MAX }, { delay: ' 1000.5 ' }, { delay: 0 }, {}]
    const { rig, a } = await openWith(jobs, { isDelayEnabled: true })
    expect(await a.fetch()).toEqual([2, 3])
    await a.accept(2, 3)
    rig.failOver()
    const parked = (await rig.worker('b')).fetch({ maxWaitMs: 5000 })
    await rig.advance(1000)
    expect(await rig.stats()).toMatchObject({ delayed: 2, oldestAgeMs: null })
    await rig.advance(1)
    expect(await parked).toEqual([1])
    rig.clock.jumpWall(DELAY_MS_MAX)
    expect(await rig.stats()).toMatchObject({ delayed: 0, ready: 1, oldestAgeMs: DELAY_MS_MAX })
  })

  test('the oldest record is the one that has been due longest', async () => {
    const { rig } = await openWith([{ delay: 7000 }, {}], { isDelayEnabled: true })
    await rig.advance(7001)
    expect(await rig.stats()).toMatchObject({ ready: 2, oldestAgeMs: 7001 })
  })

  test('the header means nothing to a group without the setting', async () => {
    const { a } = await openWith([{ delay: 5000 }])
    expect(await a.fetch()).toEqual([0])
  })

  const INVALID = ['soon', '-1', '1e3', '', DELAY_MS_MAX + 1, '0'.repeat(100)].map(delay => ({ delay }))

  test('a record with an invalid header is delivered at once, or dead-lettered', async () => {
    const { rig, a } = await openWith(INVALID, { isDelayEnabled: true })
    expect(await a.fetch()).toEqual(range(0, 6))
    rig.settings = { ...rig.settings, deadLetterTopic: 'dlq.t' }
    await rig.add(INVALID.slice(0, 1))
    expect(await a.fetch()).toEqual([])
    await expect.poll(() => rig.letters).toEqual(['6 invalid_delay 0'])
    expect(rig.events).toMatchObject({ invalidDelay: 7 })
  })

  test('a parked fetch reads past any number of delayed records, up to the limit', async () => {
    const { rig, a } = await openWith([{}], { isDelayEnabled: true, waitingMax: 20_002 })
    await a.fetch()
    for (const _ of range(0, 4)) await rig.add(range(0, 5000).map(() => ({ delay: 20_000 })))
    await rig.add(['now', 'beyond the limit'])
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
    const { rig, a } = await openWith(keyed('abab'), { isKeyOrdered: true })
    await a.fetch()
    a.disconnect()
    expect(await (await rig.worker('b')).fetch()).toEqual([])
    rig.failOver()
    const [again, b] = [await rig.worker('a'), await rig.worker('b')]
    expect(await b.fetch()).toEqual([])
    expect([await b.accept(0), await again.accept(0)]).toEqual(['INVALID_RECORD_STATE', 'NONE'])
    await rig.advance(30_000)
    expect([...countsOf(await b.send()), ...countsOf(await b.send())]).toEqual(['1#2', '2#1'])
  })

  test('the records behind a hot key are limited', async () => {
    const { rig, a } = await openWith(keyed('aaaab'), { isKeyOrdered: true, blockedMax: 3 })
    expect(await a.fetch()).toEqual([0])
    expect(await rig.stats()).toMatchObject({ blockedByKey: 3, nextOffset: 4 })
    expect(await a.fetch({ acks: acksOf('accept', [0]) })).toEqual([1, 4])
  })

  test('it can be turned on while records are in flight', async () => {
    const { rig, a } = await openWith(keyed('aaa'))
    await a.fetch()
    await a.release(0, 1, 2)
    rig.settings = { ...rig.settings, isKeyOrdered: true }
    await a.fetch()
    expect(await a.fetch({ maxWaitMs: 1000 })).toEqual([0])
  })
})

describe('dead letters', () => {
  const DLQ = { deadLetterTopic: 'dlq.t', deliveryCountLimit: 2, isKeyOrdered: true }

  test('a record stays in flight and blocks its key until its dead letter is durable, also across a failover', async () => {
    const { rig, a } = await openWith([{ key: 'a' }, { key: 'b' }, { key: 'a' }], DLQ)
    rig.letterError = ({ record }) => (record.offset === 0 ? new Error('too large') : null)
    await a.fetch()
    expect([await a.reject(0), await a.release(1), await a.fetch(), await a.release(1)]).toEqual([
      'NONE',
      'NONE',
      [1],
      'NONE'
    ])
    await rig.advance(1000)
    await expect.poll(() => rig.letters).toEqual(['1 exhausted 2'])
    rig.broker.shares.close()
    rig.failOver()
    const b = await rig.worker('b')
    expect(await b.fetch()).toEqual([])
    expect(await rig.stats()).toMatchObject({ startOffset: 0, deadLettersPending: 1 })
    await rig.settle()
    rig.letterError = () => null
    const parked = b.fetch({ maxWaitMs: 5000 })
    await rig.advance(1000)
    expect(await parked).toEqual([2])
    expect(rig.letters).toContain('0 rejected 1')
  })

  test('a deposed leader writes none', async () => {
    const { rig, a } = await openWith(['v'], { ...DLQ, isKeyOrdered: false, deliveryCountLimit: 1 })
    await a.fetch()
    rig.failOver()
    const b = await rig.worker('b')
    await b.accept(...(await b.fetch()))
    await rig.advance(30_000)
    expect(rig.events).toMatchObject({ completed: 1, closed: 1 })
    expect(rig.letters).toEqual([])
  })
})

describe('state', () => {
  test('responses wait for the commit', async () => {
    const { rig, a } = await openWith(plain(2))
    await a.fetch({ maxRecords: 1 })
    const gate = Promise.withResolvers<void>()
    rig.coordinator.gate = gate.promise
    const responses: unknown[] = []
    const pending = [a.accept(0), a.fetch()].map(each => each.then(result => responses.push(result)))
    await rig.settle()
    expect(responses).toEqual([])
    gate.resolve()
    await Promise.all(pending)
    expect(responses).toEqual(['NONE', [1]])
  })

  test('a deposed leader delivers and confirms nothing', async () => {
    const { rig, a } = await openWith(plain(2))
    await a.fetch({ maxRecords: 1 })
    rig.failOver()
    expect(countsOf(await (await rig.worker('b')).send())).toEqual(['0#1', '1#1'])
    const response = await a.send({ acks: acksOf('accept', [0]) })
    const { errorCode, acknowledgeErrorCode } = firstOf(response)
    expect([errorCode, acknowledgeErrorCode].map(code => errorByCode(code).name)).toEqual(
      Array(2).fill('NOT_LEADER_OR_FOLLOWER')
    )
    expect(jobsIn(response)).toEqual([])
  })

  test('an idle leader notices that the offsets were reset', async () => {
    const { rig, a } = await openWith(plain(2))
    await a.accept(...(await a.fetch()))
    rig.coordinator.reset(0, 1)
    await rig.advance(5000)
    expect(await a.fetch({ maxWaitMs: 1000 })).toEqual([1])
  })

  test('a position beyond the log end moves back to it', async () => {
    const rig = await openQueueRig()
    rig.coordinator.reset(0, 99)
    const a = await rig.worker('a')
    await rig.add(['v'])
    expect(await a.fetch()).toEqual([0])
  })

  test('deleted records are counted, and an acquired one can still be accepted', async () => {
    const jobs = [{ key: 'a' }, { key: 'a' }, { delay: 9000 }, { key: 'a' }]
    const { rig, a } = await openWith(jobs, { isKeyOrdered: true, isDelayEnabled: true })
    await a.fetch()
    rig.plane.leader('t').deleteRecordsBefore(3)
    expect(await rig.stats()).toMatchObject({ inFlight: 1, delayed: 0, blockedByKey: 1 })
    expect(await a.fetch({ acks: acksOf('accept', [0]) })).toEqual([3])
    expect(rig.events).toMatchObject({ deleted: 2, completed: 1 })
  })

  test('an unused share partition is unloaded, and leaves no timer', async () => {
    const rig = await openQueueRig()
    const { timerCount } = rig.clock
    const a = await rig.worker('a')
    a.disconnect()
    await rig.settle()
    await rig.advance(130_000)
    expect(rig.events).toMatchObject({ closed: 1 })
    expect(rig.clock.timerCount).toBeLessThanOrEqual(timerCount)
  })
})
