import { expect, test } from 'vitest'
import { runSimulation } from '../../simulated.ts'

// Each seed runs once for all its tests. If a change to the broker's timing lets a bug survive, plant it and find
// another seed with small clusters with `npm run test:long mirror-sim`.
const migration = passes(81, 'planned promotions')
const standby = passes(1_190, 'rejoins')
const failover = passes(1_190, 'forced promotions', '--only', 'standby,forced,transactions,groups')
const SLOW = { timeout: 180_000 }

function passes(seed: number, event: string, ...flags: string[]): () => void {
  let output: string | undefined
  return () => {
    output ??= runSimulation('--scenario', 'mirror', '--seed', String(seed), ...flags)
    expect(output).toContain(event)
  }
}

test('planted: imported batches keep their producer ids', SLOW, standby)
test('planted: a group moves while it has members at the source', SLOW, migration)
test('planted: a re-created source topic does not fail its copy', SLOW, migration)
test('planted: a promotion commits the open transactions', SLOW, failover)
test('planted: a standby serves records beyond its cut', SLOW, standby)
test('planted: a rewind does not save the records', SLOW, standby)
test('planted: a forced failover keeps the records beyond the cut', SLOW, failover)
test('planted: a rejoin keeps group offsets beyond its truncation', SLOW, standby)
