import { BufferPool } from '@streambus/base'
import { MemoryBudget } from '@streambus/base/budget'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { FrameReader } from '../../src/net/frame-reader.ts'

const FREE_BYTES = 64 * 1024

function setup(options: { budgetBytes?: number; frameBytesMax?: number; wanted?: () => boolean } = {}) {
  const frames: Buffer[] = []
  const pool = new BufferPool(1 << 20)
  const budget = new MemoryBudget(options.budgetBytes ?? 1 << 26)
  const reader = new FrameReader({
    frameBytesMax: () => options.frameBytesMax ?? 1 << 24,
    scratch: Buffer.alloc(4096),
    pool,
    budget,
    onFrame(frame) {
      frames.push(Buffer.from(frame))
      return options.wanted?.() ?? true
    }
  })
  return { reader, frames, pool, budget }
}

function framed(bodies: readonly Uint8Array[]): Buffer {
  return Buffer.concat(
    bodies.flatMap(body => {
      const length = Buffer.alloc(4)
      length.writeInt32BE(body.length)
      return [length, body]
    })
  )
}

/** Simulates a socket: each read puts at most `size` bytes into the reader's target. */
function feed(reader: FrameReader, stream: Buffer, sizes: readonly number[], afterRead: () => void = () => {}): void {
  let at = 0
  for (let i = 0; at < stream.length; i++) {
    const target = reader.target()
    const count = Math.min(target.length, sizes[i % sizes.length] ?? 1, stream.length - at)
    expect(count).toBeGreaterThan(0)
    stream.copy(target, 0, at, at + count)
    at += count
    reader.advance(count)
    afterRead()
  }
}

const bodies = fc.array(fc.uint8Array({ minLength: 1, maxLength: 12_000 }), { minLength: 1, maxLength: 12 })
const sizes = fc.array(fc.integer({ min: 1, max: 6_000 }), { minLength: 1, maxLength: 8 })

test('any split of the stream yields the same frames and releases all buffers', async () => {
  await fc.assert(
    fc.property(bodies, sizes, (sent, cuts) => {
      const { reader, frames, pool, budget } = setup()
      feed(reader, framed(sent), cuts)
      expect(frames.map(frame => frame.toString('hex'))).toEqual(sent.map(body => Buffer.from(body).toString('hex')))
      expect([pool.takenBytes, budget.usedBytes, reader.isMidFrame]).toEqual([0, 0, false])
    })
  )
})

test('frames that are buffered during a pause follow in order, and none is lost', async () => {
  await fc.assert(
    fc.property(bodies, sizes, fc.iterator(fc.boolean(), { minLength: Infinity }), (sent, cuts, verdicts) => {
      let isHeld = false
      const { reader, frames } = setup({
        wanted: () => {
          isHeld = !verdicts.next().value
          return !isHeld
        }
      })
      // A paused connection does not read, and continues only through `resume`.
      feed(reader, framed(sent), cuts, () => {
        while (isHeld) {
          isHeld = false
          reader.resume()
        }
      })
      expect(frames.map(frame => frame.toString('hex'))).toEqual(sent.map(body => Buffer.from(body).toString('hex')))
    })
  )
})

test('a length field alone allocates no more than 64 KiB and is not charged', () => {
  const { reader, pool, budget } = setup({ frameBytesMax: 100_000_000 })
  const head = Buffer.alloc(8)
  head.writeInt32BE(90_000_000)
  feed(reader, head, [8])
  expect(pool.takenBytes).toBe(FREE_BYTES)
  expect(budget.usedBytes).toBe(0)
})

test("a frame's buffer grows as data arrives, and waits for the memory budget", () => {
  const { reader, frames, budget } = setup({ budgetBytes: 200_000, frameBytesMax: 1_000_000 })
  expect(budget.tryTake(150_000)).toBe(true)
  const body = Buffer.alloc(300_000, 7)
  const stream = framed([body])
  let at = 0
  const pump = () => {
    while (at < stream.length && !reader.isStarved) {
      const target = reader.target()
      const count = stream.copy(target, 0, at, at + target.length)
      at += count
      reader.advance(count)
    }
  }
  pump()
  expect(reader.isStarved).toBe(true)
  expect(frames).toEqual([])
  budget.release(150_000)
  reader.resume()
  // 300 kB exceed the budget of 200 kB, which only its sole holder may do.
  pump()
  expect(frames.length === 1 ? frames[0]?.equals(body) : frames.length).toBe(true)
  expect(budget.usedBytes).toBe(0)
})

test('rejects lengths below 1 and above the limit on the first four bytes', () => {
  for (const length of [0, -1, -(2 ** 31), 1 << 25, 2 ** 31 - 1]) {
    const { reader, pool } = setup()
    const head = Buffer.alloc(4)
    head.writeInt32BE(length)
    expect(() => feed(reader, head, [4])).toThrow(/frame length/)
    reader.release()
    expect(pool.takenBytes).toBe(0)
  }
})

test('a release of memory causes one retry for each starved reader with a backlog', () => {
  const pool = new BufferPool(1 << 20)
  const budget = new MemoryBudget(100_000)
  budget.take(100_000)
  let tries = 0
  for (let i = 0; i < 40; i++) {
    const scratch = Buffer.alloc(200_000)
    const reader = new FrameReader({ frameBytesMax: () => 1 << 27, scratch, pool, budget, onFrame: () => true })
    scratch.writeInt32BE(90_000_000)
    reader.target()
    reader.advance(70_000)
    // The partial frame's buffer is full and may not grow, so further bytes go to the backlog.
    reader.target()
    reader.advance(100_000)
    expect(reader.isStarved).toBe(true)
    const retry = (): void => {
      tries++
      reader.resume()
      if (reader.isStarved) budget.wait(retry)
    }
    budget.wait(retry)
  }
  budget.release(1)
  expect(tries).toBe(40)
})
