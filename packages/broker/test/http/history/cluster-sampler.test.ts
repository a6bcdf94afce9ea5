import { expect, test } from 'vitest'
import { type ClusterReport, ClusterSampler } from '../../../src/http/history/history-recorder.ts'

function report(id: number, recordsIn: number, startedWallMs = 0): ClusterReport['reports'][number] {
  const produceBuckets = id === 1 ? [recordsIn] : [0, recordsIn]
  return {
    id,
    startedWallMs,
    traffic: { recordsIn, recordsOut: 0, bytesIn: 0, bytesOut: 0, produceBuckets, fetchBuckets: [] },
    directories: [{ path: '/data', usedBytes: 10, availableBytes: id, totalBytes: 100, problem: null }]
  }
}

test('sums the brokers, and leaves a gap instead of a partial sum', () => {
  const sampler = new ClusterSampler()
  let nowMs = 0
  const sample = (reports: ClusterReport['reports'], missing: ClusterReport['missing'] = []) =>
    sampler.sample((nowMs += 10_000), { reports, missing })
  sample([report(1, 0), report(2, 0)])
  const both = sample([report(1, 100), report(2, 100)])
  expect(both).toMatchObject({ recordsIn: 20, diskUsed: 20, diskFree: 1, fetchP99: Number.NaN })
  expect(both.produceP99).toBeCloseTo(0.00492, 5)
  expect(sample([report(1, 200)], [{ isFenced: false }]).recordsIn, 'a live broker is missing').toBeNaN()
  expect(sample([report(1, 300)], [{ isFenced: true }])).toMatchObject({
    recordsIn: 10,
    diskUsed: Number.NaN,
    diskFree: Number.NaN
  })
  sample([report(1, 400), report(2, 5_000)])
  expect(sample([report(1, 500), report(2, 7, 1)]).recordsIn, 'a restart resets the counters').toBeNaN()
})
