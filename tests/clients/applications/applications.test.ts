// The short form of `npm run test:long applications`.
import { AssertionError } from 'node:assert'
import { ChaosError } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { type Bug, SCENARIOS, tryApplication } from './scenarios.ts'

test.each(Object.keys(SCENARIOS) as Bug[])('chaos finds "%s", and passes the correction', async bug => {
  const error = await tryApplication(bug, { hasBug: true, seed: 1, runs: 50, shrinkMs: 0 }).catch(
    (thrown: unknown) => thrown
  )
  expect(error).toBeInstanceOf(ChaosError)
  const { seed, schedule, cause } = error as ChaosError
  expect(cause).toBeInstanceOf(AssertionError)
  expect(schedule).not.toEqual([])
  expect((await tryApplication(bug, { hasBug: false, seed, runs: 1 })).injected).not.toEqual([])
})
