import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BufferPool } from '../src/index.ts'

test('a buffer has at least the requested size and is reused within its size class', () => {
  const pool = new BufferPool(1 << 24)
  const first = pool.take(70_000)
  expect(first.length).toBe(131_072)
  pool.give(first)
  expect(pool.take(100_000) === first).toBe(true)
  expect(pool.take(100_000) === first).toBe(false)
})

test('the smallest class is an option', () => {
  const pool = new BufferPool(1 << 24, 2048)
  const small = pool.take(1)
  expect([small.length, pool.take(2049).length, new BufferPool(0).take(1).length]).toEqual([2048, 4096, 65_536])
  pool.give(small)
  expect(pool.take(2048)).toBe(small)
})

test('trim drops only the buffers that were idle since the previous trim', () => {
  const pool = new BufferPool(1 << 20, 1024)
  const [unused, used] = [pool.take(1024), pool.take(1024)]
  for (const buffer of [unused, used]) pool.give(buffer)
  pool.trim()
  expect(pool.idleBytes).toBe(2048)
  pool.give(pool.take(1024))
  pool.trim()
  expect(pool.idleBytes).toBe(1024)
  expect(pool.take(1024)).toBe(used)
  expect(pool.take(1024)).not.toBe(unused)
})

test('never hands one buffer to two owners and never keeps more than its limit', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: -8, max: 3_000_000 }), { maxLength: 60 }), steps => {
      const pool = new BufferPool(1 << 21)
      const held: Buffer[] = []
      for (const step of steps) {
        if (step >= 0) {
          const buffer = pool.take(step)
          expect(buffer.length).toBeGreaterThanOrEqual(step)
          expect(held.includes(buffer)).toBe(false)
          held.push(buffer)
        } else {
          const buffer = held.splice(-step % (held.length || 1), 1)[0]
          if (buffer !== undefined) pool.give(buffer)
        }
        expect(pool.takenBytes).toBe(held.reduce((sum, buffer) => sum + buffer.length, 0))
        expect(pool.idleBytes).toBeLessThanOrEqual(1 << 21)
      }
    })
  )
})
