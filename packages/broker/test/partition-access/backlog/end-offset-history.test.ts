import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { EndOffsetHistory } from '../../../src/partition-access/backlog/offset-history.ts'

interface Sample {
  readonly timeMs: number
  readonly logEndOffset: number
  readonly highWatermark: number
}

/** Steps of log growth and time, with occasional backward steps. */
const steps = fc.array(
  fc.record({
    ms: fc.oneof({ weight: 9, arbitrary: fc.nat(20) }, { weight: 1, arbitrary: fc.integer({ min: -30, max: 0 }) }),
    records: fc.oneof({ weight: 5, arbitrary: fc.nat(2) }, { weight: 1, arbitrary: fc.integer({ min: -2, max: 0 }) }),
    behind: fc.nat(2)
  }),
  { minLength: 1, maxLength: 60 }
)

function samplesOf(all: readonly { ms: number; records: number; behind: number }[]): Sample[] {
  const samples: Sample[] = []
  let timeMs = 1000
  let logEndOffset = 10
  for (const { ms, records, behind } of all) {
    timeMs += ms
    logEndOffset = Math.max(0, logEndOffset + records)
    samples.push({ timeMs, logEndOffset, highWatermark: Math.max(0, logEndOffset - behind) })
  }
  return samples
}

/** The samples that no later sample invalidates. */
function validSamples(samples: readonly Sample[]): Sample[] {
  return samples.filter((sample, i) =>
    samples
      .slice(i + 1)
      .every(
        later =>
          later.timeMs >= sample.timeMs &&
          later.logEndOffset >= sample.logEndOffset &&
          later.highWatermark >= sample.highWatermark
      )
  )
}

// A backward clock step into an idle period drops all of it, so the bounds may be wider than necessary.
test('the bounds are exact while the buffer is not full and the clock advances', async () => {
  await fc.assert(
    fc.property(steps, fc.integer({ min: 5, max: 30 }), (all, offset) => {
      const history = new EndOffsetHistory(100)
      const samples = samplesOf(all.map(each => ({ ...each, ms: Math.abs(each.ms) })))
      for (const sample of samples) history.add(sample.timeMs, sample)
      const known = validSamples(samples)
      const before = known.filter(({ logEndOffset }) => logEndOffset <= offset).at(-1)
      const after = known.find(({ logEndOffset }) => logEndOffset > offset)
      expect(history.appendedAfterMs(offset)).toBe(before?.timeMs ?? -Infinity)
      expect(history.appendedBeforeMs(offset)).toBe(after?.timeMs ?? Infinity)
    }),
    { numRuns: 1000 }
  )
})

test('with a full buffer the bounds widen but stay correct, and the first sample is kept', async () => {
  await fc.assert(
    fc.property(steps, fc.nat(200), fc.integer({ min: 4, max: 9 }), (all, offset, samplesMax) => {
      const history = new EndOffsetHistory(samplesMax)
      const samples = samplesOf(all)
      for (const sample of samples) history.add(sample.timeMs, sample)
      expect(history.count).toBeLessThanOrEqual(samplesMax)
      const known = validSamples(samples)
      const before = known.filter(({ logEndOffset }) => logEndOffset <= offset)
      const after = known.filter(({ logEndOffset }) => logEndOffset > offset)
      const lower = history.appendedAfterMs(offset)
      const upper = history.appendedBeforeMs(offset)
      if (lower === -Infinity) expect(before).toEqual([])
      else expect(before.map(({ timeMs }) => timeMs)).toContain(lower)
      if (upper === Infinity) expect(after).toEqual([])
      else expect(after.map(({ timeMs }) => timeMs)).toContain(upper)
    }),
    { numRuns: 300 }
  )
})

test('older samples are thinned, while the first and the newest are kept', () => {
  const history = new EndOffsetHistory(8)
  for (let i = 0; i < 1000; i++) history.add(i * 10, { logEndOffset: i, highWatermark: i })
  expect(history.appendedAfterMs(0)).toBe(0)
  expect(history.watermarksSince(9950)).toEqual(expect.arrayContaining([998, 999]))
})

test('after a week of samples, the bounds of an append time differ by less than twice its age', () => {
  const history = new EndOffsetHistory()
  const count = 60_480
  for (let i = 0; i <= count; i++) history.add(i * 10_000, { logEndOffset: i, highWatermark: i })
  for (let age = 1; age < count; age *= 2) {
    const widthMs = history.appendedBeforeMs(count - age) - history.appendedAfterMs(count - age)
    expect(widthMs).toBeLessThan(2 * age * 10_000)
  }
})

test('an idle period needs only two samples, for its start and its end', () => {
  const history = new EndOffsetHistory(8)
  for (let timeMs = 0; timeMs <= 1000; timeMs += 10) history.add(timeMs, { logEndOffset: 5, highWatermark: 5 })
  history.add(1010, { logEndOffset: 8, highWatermark: 7 })
  expect(history.count).toBe(3)
  expect(history.appendedAfterMs(5)).toBe(1000)
  expect(history.appendedBeforeMs(4)).toBe(0)
  expect(history.watermarksSince(1000)).toEqual([5, 7])
  expect(history.recordsPerSecondSince(1000)).toBe(300)
  expect(history.recordsPerSecondSince(0)).toBeCloseTo(3 / 1.01)
  for (const timeMs of [1020, 1030, 1040]) history.add(timeMs, { logEndOffset: 8, highWatermark: 8 })
  expect(history.watermarksSince(1001)).toEqual([7, 8, 8])
  expect(history.appendedAfterMs(8)).toBe(1040)
})

test('the growth rate needs two samples, and starts at the first one for an earlier time', () => {
  const history = new EndOffsetHistory()
  expect(history.recordsPerSecondSince(0)).toBe(0)
  history.add(1000, { logEndOffset: 0, highWatermark: 0 })
  expect(history.recordsPerSecondSince(0)).toBe(0)
  history.add(2000, { logEndOffset: 10, highWatermark: 10 })
  history.add(3000, { logEndOffset: 50, highWatermark: 50 })
  expect(history.recordsPerSecondSince(0)).toBe(25)
  expect(history.recordsPerSecondSince(2500)).toBe(40)
  expect(history.recordsPerSecondSince(9999)).toBe(40)
})

test('a capacity below four samples is rejected', () => {
  expect(() => new EndOffsetHistory(3)).toThrow('samplesMax must be at least 4, got 3')
})
