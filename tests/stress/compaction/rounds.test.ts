import { expect, test } from 'vitest'
import { runRounds } from './rounds.ts'

test('a broker process runs all compaction rounds in one worker thread', async () => {
  expect(await runRounds(24)).toMatchObject({ failedRounds: 0, threads: 1, wrongPartitions: [] })
})
