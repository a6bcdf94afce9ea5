import { expect, test } from 'vitest'
import { simulateReplication } from './simulate-replication.ts'

// `planted.test.ts` checks the first seeds for violations, `npm run test:long replication` thousands.
test('the same seed is the same run, and another seed another one', async () => {
  const first = await simulateReplication({ seed: 7 })
  expect(first.violation).toBeNull()
  expect(await simulateReplication({ seed: 7, linesMax: 1_000 })).toMatchObject({
    hash: first.hash,
    events: first.events
  })
  expect((await simulateReplication({ seed: 8 })).hash).not.toBe(first.hash)
})
