import { PROBLEM_MS } from '@streambus/diagnosis/lag'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LagGrowth } from '../../../src/cluster-view/lag/lag-growth.ts'
import { SAMPLE_MS } from '../../../src/cluster-view/lag/trend.ts'

test('a growing lag is a problem at the fourth sample, however long each measurement takes', async () => {
  const measurementsMs = fc.array(fc.nat(4_000), { minLength: 4, maxLength: 4 })
  await fc.assert(
    fc.property(measurementsMs, durationsMs => {
      const growth = new LagGrowth()
      const isProblem = durationsMs.map((durationMs, index) => {
        growth.add({ timeMs: index * SAMPLE_MS + durationMs, lag: 400 * index, endOffsets: 500 * index }, true)
        return growth.observation().growingMs >= PROBLEM_MS
      })
      expect(isProblem).toEqual([false, false, false, true])
    })
  )
})
