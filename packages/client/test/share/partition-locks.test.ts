import { AcknowledgeType, Errors } from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import type { Delivery } from '../../src/index.ts'
import { acknowledgementBatches, type Lock, PartitionLocks } from '../../src/share/partition-locks.ts'

const invalid = (detail: string | null = null): BrokerError => new BrokerError(Errors.INVALID_RECORD_STATE, 'p', detail)

function setUp() {
  const lost: string[] = []
  const locks = new PartitionLocks({ topic: 'jobs', partition: 0, onLockLost: (_, error) => lost.push(error.message) })
  const acquire = (offset: number): Lock => {
    const state = { isRenewing: false, settle: null, isSettling: false, lost: null }
    const lock = {
      delivery: { offset, group: { keepsLocks: false } } as Delivery,
      sinceMs: 0,
      durationMs: 30_000,
      canRenew: true,
      ...state
    }
    locks.add(lock)
    return lock
  }
  return { locks, lost, acquire }
}

test('one invalid offset does not cost the other acknowledgements of its request', async () => {
  const { locks, acquire } = setUp()
  const results = [1, 0].map(offset => locks.acknowledge(acquire(offset), 'accept'))
  const both = locks.dequeueAcks('outcomes')
  expect(acknowledgementBatches(both)).toEqual([
    { firstOffset: 0, lastOffset: 1, acknowledgeTypes: [AcknowledgeType.accept] }
  ])
  locks.fail(both, invalid())
  locks.fail(locks.dequeueAcks('outcomes'), invalid())
  locks.confirm(locks.dequeueAcks('outcomes'), 0, 0)
  expect(await Promise.all(results)).toMatchObject([{ isConfirmed: true }, { isConfirmed: false }])
  expect(locks.isEmpty).toBe(true)
})

test('an offset that the broker has not acquired, as after an offset reset, is a lost lock and not fatal', async () => {
  const { locks, acquire } = setUp()
  const result = locks.acknowledge(acquire(7), 'accept')
  expect(locks.fail(locks.dequeueAcks('outcomes'), new BrokerError(Errors.INVALID_REQUEST, 'p'))).toBe(true)
  expect(await result).toMatchObject({ isConfirmed: false })
})

test('a renewed lock outlasts its duration, and one that cannot be renewed is given up in time', () => {
  const { locks, lost, acquire } = setUp()
  acquire(0)
  locks.tick(9999)
  expect(locks.hasRenewals).toBe(false)
  locks.tick(10_000)
  locks.confirm(locks.dequeueAcks('renewals'), 10_000, 30_000)
  locks.tick(39_999)
  expect(lost).toEqual([])
  locks.tick(40_000)
  expect(lost).toEqual([expect.stringContaining('could not be renewed in time')])
})

test.each(['share.renew.acknowledge.enable is false', 'Renewing acquisition locks is not enabled for the group.'])(
  'a lock lasts until it expires if the broker responds "%s"',
  detail => {
    const { locks, lost, acquire } = setUp()
    acquire(0)
    locks.tick(10_000)
    locks.fail(locks.dequeueAcks('renewals'), invalid(detail))
    locks.tick(29_999)
    expect([lost, locks.hasRenewals]).toEqual([[], false])
    locks.tick(30_000)
    expect(lost).toEqual([expect.stringContaining('does not allow renewal')])
  }
)

test("an old delivery's acknowledgement is never sent for a new delivery", async () => {
  const { locks, acquire } = setUp()
  const result = locks.acknowledge(acquire(0), 'release')
  const inFlight = locks.dequeueAcks('outcomes')
  acquire(0)
  locks.retry(inFlight)
  expect(locks.dequeueAcks('outcomes')).toEqual([])
  expect(await result).toMatchObject({ isConfirmed: false })
})

test('locks of an earlier session block fetching until a renewal has verified them', () => {
  const { locks, acquire } = setUp()
  acquire(0)
  locks.verifyAll()
  expect(locks.hasUnverified).toBe(true)
  locks.confirm(locks.dequeueAcks('renewals'), 0, 0)
  expect(locks.hasUnverified).toBe(false)
})

test('an unstarted record is released if the broker cannot take it back', () => {
  const { locks, acquire } = setUp()
  void locks.acknowledge(acquire(0), 'unstarted')
  expect(locks.dequeueAcks('outcomes')).toMatchObject([{ type: AcknowledgeType.release }])
})

test('a lock counts as lost from its expiry on, even before the next tick', () => {
  const { locks, lost, acquire } = setUp()
  const lock = acquire(0)
  expect([locks.isLocked(lock, 29_999), locks.isLocked(lock, 30_000), lost.length]).toEqual([true, false, 1])
  const disconnected = acquire(1)
  locks.verifyAll()
  expect(locks.isLocked(disconnected, 0)).toBe(false)
})

test('an isolation replaces a renewal of its lock, and is retried if the group does not allow renewals', async () => {
  const { locks, acquire } = setUp()
  const isolation = locks.isolate(acquire(0))
  acquire(1)
  locks.renewAll()
  const acks = locks.dequeueAcks('renewals')
  expect(acks).toMatchObject([{ type: AcknowledgeType.isolated }, { type: AcknowledgeType.renew }])
  locks.fail(acks, invalid('share.renew.acknowledge.enable is false'))
  locks.confirm(locks.dequeueAcks('renewals'), 0, 0)
  await isolation
})
