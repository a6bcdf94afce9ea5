import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { Scrub } from '../../../src/replica/replication/scrub.ts'

const MIB = 1024 * 1024
const TICK_MS = 250
const PASS_MS = 600_000

/** Adds the time spent in blocking reads, because a ManualClock cannot advance inside a timer callback. */
class BlockedClock extends ManualClock {
  blockedMs = 0

  override monotonicMs(): number {
    return super.monotonicMs() + this.blockedMs
  }
}

function setUp(sizes: readonly number[], { readMs = 0, startMs = 0 } = {}) {
  const clock = new BlockedClock()
  clock.advance(PASS_MS - (clock.wallMs() % PASS_MS) + startMs)
  const seen = { finished: [] as number[], bytes: 0, share: 0, overdueMs: 0 }
  const replicas = sizes.map((sizeBytes, index) => ({
    isClosed: false,
    isSoleReplica: false,
    directory: { isStalled: false },
    log: {
      sizeBytes,
      segmentCount: 1,
      *checkAll(stepBytes: number): Generator<number, void> {
        for (let position = 0; position < this.sizeBytes; position += stepBytes) {
          clock.blockedMs += readMs
          yield stepBytes
        }
        seen.finished.push(index)
      }
    }
  }))
  const scrub = new Scrub({
    clock,
    partitions: { all: () => replicas },
    tickMs: TICK_MS,
    passMs: () => PASS_MS,
    reporter: {
      verified: byteCount => void (seen.bytes += byteCount),
      progressed: (share, overdueMs) => void Object.assign(seen, { share, overdueMs })
    }
  })
  const run = (ms: number): void => {
    for (let tick = 0; tick < ms / TICK_MS; tick++) {
      scrub.tick()
      clock.advance(TICK_MS)
    }
  }
  return { clock, scrub, seen, replicas, run }
}

test('a pass is spread over its interval and ends within it, also if logs grow', () => {
  const { seen, replicas, run } = setUp([4096 * MIB, 4096 * MIB])
  run(PASS_MS / 4)
  expect(seen.share).toBeCloseTo(0.25, 1)
  for (const { log } of replicas) log.sizeBytes *= 2
  run(PASS_MS * 0.75)
  expect([seen.finished, seen.overdueMs]).toEqual([[0, 1], 0])
})

test('many small logs are verified within the interval too', () => {
  const { seen, run } = setUp(Array.from({ length: 10_000 }, () => 100))
  run(PASS_MS)
  expect(new Set(seen.finished).size).toBe(10_000)
})

test('a turn of the event loop has one step, and none follows `stop`', () => {
  const { scrub, clock, seen } = setUp([1024 * 1024 * MIB])
  scrub.tick()
  expect(seen.bytes).toBe(MIB / 4)
  scrub.stop()
  clock.advance(TICK_MS)
  expect(seen.bytes).toBe(MIB / 4)
})

test.each([5, 200])('with reads of %i ms it blocks a tenth of the time, and reports the delay', readMs => {
  const { clock, seen, run } = setUp([1024 * 1024 * MIB], { readMs })
  run(PASS_MS * 1.5)
  expect(clock.blockedMs / (PASS_MS * 1.5)).toBeCloseTo(0.1, 2)
  expect(seen.overdueMs).toBeGreaterThan(0)
})

test('it does not read from a stalled disk, a removed replica or a sole one', () => {
  const { seen, replicas, run } = setUp([MIB, MIB, MIB])
  Object.assign(replicas[0] ?? {}, { isSoleReplica: true })
  for (const { directory } of replicas) directory.isStalled = true
  run(5_000)
  expect(seen.bytes).toBe(0)
  Object.assign(replicas[1] ?? {}, { isClosed: true })
  for (const { directory } of replicas) directory.isStalled = false
  run(1_500)
  expect(seen.finished).toEqual([2])
})

test('a broker that starts later in the interval begins with a later replica', () => {
  const { seen, run } = setUp([MIB, MIB, MIB, MIB], { startMs: PASS_MS / 2 })
  run(5_000)
  expect(seen.finished).toEqual([2, 3, 0, 1])
})

test('without a replicated partition, the search for one pauses in proportion to the partitions', () => {
  const { seen, replicas, run } = setUp(Array.from({ length: 1_000 }, () => 100))
  for (const replica of replicas) replica.isSoleReplica = true
  run(TICK_MS)
  Object.assign(replicas[7] ?? {}, { isSoleReplica: false })
  run(2_000 - TICK_MS)
  expect(seen.bytes).toBe(0)
  run(2 * TICK_MS)
  expect(seen.finished).toEqual([7])
})
