// Compares the rate limit of share groups with a list of every permit.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { grantPermits, type PermitGrant } from '../../../src/coordinator/group/share/permits.ts'

const at = (nowMs: number) => ({ nowMs, ageOf: (atMs: number) => nowMs - atMs, storesWindows: true })
const upTo = (max: number) => fc.integer({ min: 1, max })

test('no window exceeds the limit, and a permit is withheld for at most a 64th of the window', async () => {
  const requests = fc.array(fc.tuple(fc.nat(40), upTo(5)), { maxLength: 300, size: 'max' })
  const property = fc.property(upTo(400), upTo(3000), requests, (limit, windowMs, steps) => {
    const permitTimes: number[] = []
    let nowMs = 1_700_000_000_000
    let grants: readonly PermitGrant[] = []
    for (const [stepMs, count] of steps) {
      nowMs += stepMs
      const result = grantPermits(grants, { count, limit, windowMs }, at(nowMs))
      grants = result.grants ?? grants
      permitTimes.push(...Array(result.count).fill(nowMs))
      const permitsIn = (ms: number) => permitTimes.filter(timeMs => nowMs - timeMs < ms).length
      if (permitsIn(windowMs) > limit || grants.length > 65) return false
      if (result.count < count && permitsIn(windowMs * (65 / 64)) < limit) return false
    }
    return true
  })
  await fc.assert(property)
})

test('a clock that steps back stops the queue for one window', () => {
  const request = { count: 1, limit: 1, windowMs: 1000 }
  const { grants, waitMs } = grantPermits([{ atMs: 9e9, count: 1, windowMs: 1000 }], request, at(5000))
  expect(waitMs).toBe(1000)
  expect([5999, 6000].map(nowMs => grantPermits(grants ?? [], request, at(nowMs)).count)).toEqual([0, 1])
})

test("each limit holds for its workers' permits, whatever the other limits are", async () => {
  const limits = fc.array(fc.record({ limit: upTo(30), windowMs: upTo(3000) }), { minLength: 2, maxLength: 12 })
  const requests = fc.array(fc.tuple(fc.nat(40), upTo(5), fc.nat()), { maxLength: 300, size: 'max' })
  const property = fc.property(limits, requests, (workers, steps) => {
    const permits: { atMs: number; windowMs: number }[] = []
    let nowMs = 1_700_000_000_000
    let grants: readonly PermitGrant[] = []
    for (const [stepMs, count, worker] of steps) {
      nowMs += stepMs
      const { limit, windowMs } = workers[worker % workers.length]!
      const result = grantPermits(grants, { count, limit, windowMs }, at(nowMs))
      grants = result.grants ?? grants
      permits.push(...Array.from({ length: result.count }, () => ({ atMs: nowMs, windowMs })))
      const counted = permits.filter(each => nowMs - each.atMs < Math.min(windowMs, each.windowMs))
      if (result.count > 0 ? counted.length > limit : result.waitMs < 1) return false
    }
    return true
  })
  await fc.assert(property)
})

test('the stored state is bounded although every request has another window', () => {
  let grants: readonly PermitGrant[] = []
  for (let nowMs = 0; nowMs < 1000; nowMs++)
    grants = grantPermits(grants, { count: 1, limit: 1e6, windowMs: 1e6 + nowMs }, at(nowMs)).grants ?? []
  expect(grants).toHaveLength(9)
})

test('below the metadata version, grants have no window, and they still count after it is raised', () => {
  const request = { count: 5, limit: 2, windowMs: 1000 }
  const { grants } = grantPermits([], request, { ...at(0), storesWindows: false })
  expect(grants).toEqual([{ atMs: 0, count: 2, windowMs: 0 }])
  expect([999, 1000].map(nowMs => grantPermits(grants ?? [], request, at(nowMs)).count)).toEqual([0, 2])
})
