import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type QuotaEntity, QuotaTable } from '../../../src/security/quota/quota-table.ts'
import { Quotas, type QuotaType } from '../../../src/security/quota/quotas.ts'
import { TokenBucket } from '../../../src/security/quota/token-buckets.ts'

/** The order in Kafka's documentation: the first quota that exists applies. */
const PRECEDENCE: readonly QuotaEntity[] = [
  { user: 'ann', clientId: 'app' },
  { user: 'ann', clientId: null },
  { user: 'ann' },
  { user: null, clientId: 'app' },
  { user: null, clientId: null },
  { user: null },
  { clientId: 'app' },
  { clientId: null }
]

test("quotas apply in Kafka's order of precedence", async () => {
  const some = fc.subarray(PRECEDENCE.map((_, i) => i))
  await fc.assert(
    fc.property(some, some, (set, removed) => {
      const table = new QuotaTable()
      table.set({ user: 'bob', clientId: 'app' }, 'producer_byte_rate', 100)
      table.set({ user: 'ann' }, 'consumer_byte_rate', 100)
      for (const i of set) table.set(PRECEDENCE[i] as QuotaEntity, 'producer_byte_rate', i + 1)
      for (const i of removed) table.set(PRECEDENCE[i] as QuotaEntity, 'producer_byte_rate', null)
      const [first] = set.filter(i => !removed.includes(i))
      const limit = table.limitOf('ann', 'app', 'producer_byte_rate')?.limit
      expect(limit).toBe(first === undefined ? undefined : first + 1)
    })
  )
})

test('clients share a quota unless it is for each of them', () => {
  const table = new QuotaTable()
  const sharedBy = (user: string, clientId: string) => table.limitOf(user, clientId, 'producer_byte_rate')?.sharedBy
  table.set({ clientId: 'app' }, 'producer_byte_rate', 1)
  expect(sharedBy('ann', 'app')).toBe(sharedBy('bob', 'app'))
  table.set({ user: null }, 'producer_byte_rate', 1)
  expect(sharedBy('ann', 'app')).toBe(sharedBy('ann', 'other'))
  expect(sharedBy('ann', 'app')).not.toBe(sharedBy('bob', 'app'))
  table.set({ user: 'ann', clientId: null }, 'producer_byte_rate', 1)
  expect(sharedBy('ann', 'app')).not.toBe(sharedBy('ann', 'other'))
})

test('a client that obeys the throttle time stays within its quota', async () => {
  const amounts = fc.array(fc.integer({ min: 1, max: 5_000 }), { minLength: 200, maxLength: 400 })
  await fc.assert(
    fc.property(amounts, fc.integer({ min: 100, max: 2_000 }), (requests, limit) => {
      const bucket = new TokenBucket(limit, 10, 0)
      let nowMs = 0
      let total = 0
      for (const amount of requests) {
        bucket.take(amount, limit, nowMs)
        total += amount
        nowMs += 1 + bucket.debtMs(limit, nowMs)
      }
      // The bound includes an initial burst of ten seconds of quota.
      expect(total).toBeLessThanOrEqual((limit * nowMs) / 1_000 + limit * 10)
    }),
    { numRuns: 50 }
  )
})

function open(limits: Partial<Record<Parameters<QuotaTable['set']>[1], number>>) {
  const table = new QuotaTable()
  for (const [key, limit] of Object.entries(limits)) table.set({ user: 'ann' }, key as never, limit)
  const throttled: string[] = []
  const quotas = new Quotas(table, { throttled: (quota, ms) => void throttled.push(`${quota} ${ms}`) })
  const ann = { session: { principal: 'User:ann' }, clientId: 'app' }
  const charge = (meter: QuotaType, amount: number, nowMs: number) => quotas.charge(meter, ann, amount, nowMs)
  return { quotas, throttled, ann, charge }
}

test("throttle times match Kafka's", () => {
  const { charge, throttled, quotas, ann } = open({ producer_byte_rate: 100, request_percentage: 10 })
  // A burst may use ten seconds of the quota.
  expect(charge('produce', 1_000, 0)).toBe(0)
  expect(charge('produce', 500, 0)).toBe(5_000)
  expect(charge('fetch', 1e9, 0)).toBe(0)
  expect(charge('request', 1_000, 0)).toBe(1_000)
  expect(throttled).toEqual(['produce 5000', 'request 1000'])
  expect(quotas.fetchBytesMax(ann)).toBe(Number.POSITIVE_INFINITY)
  expect(charge('produce', 1, 12_000)).toBe(0)
})

test('controller mutations are rejected while the token bucket is negative', () => {
  const { quotas, ann } = open({ controller_mutation_rate: 2 })
  const change = (count: number, nowMs: number, isStrict = true) =>
    quotas.chargeMutation(ann, count, { isStrict, nowMs })
  expect(change(32, 0)).toBe(0)
  expect(change(1, 0)).toBe(5_000)
  expect(change(1, 4_000)).toBe(1_000)
  expect(change(4, 4_000, false)).toBe(1_000)
  expect(change(1, 5_000)).toBe(2_000)
  expect(change(1, 7_000)).toBe(0)
})
