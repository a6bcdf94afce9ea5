import { test } from 'vitest'
import { RUNS_ALL_SEEDS, sharedSimulationTest } from '../../simulated.ts'

// Each bug violates an invariant in one of these seeds, which run once for all tests. If a change to the broker's
// timing lets a bug survive, plant it and find another seed with `npm run test:long cluster-sim -- --only FEATURES`.
const SEEDS = [1, 5, 10, 14, 16, 34, 36, 38, 205, 337]
const FEATURES = 'queues,crashes,blackouts,pauses,partitions'
const seeds = RUNS_ALL_SEEDS ? SEEDS : SEEDS.slice(0, 3)
const hasNoViolation = sharedSimulationTest('--only', FEATURES, '--seed', seeds.join())

test('planted: an acknowledgement is confirmed before the state is committed', hasNoViolation)
test('planted: jobs are delivered before their locks are committed', hasNoViolation)
test('planted: a job is finished before its dead letter is durable', hasNoViolation)
test('planted: a failover releases the locks of a key-ordered group', hasNoViolation)
test('planted: a disconnect releases the locks of a key-ordered group', hasNoViolation)
test('planted: a failover ends the delay of a job', hasNoViolation)
test('planted: a read_committed group gets aborted jobs', hasNoViolation)
test('planted: a new leader does not know the earlier job ids', hasNoViolation)
test('planted: a change of a schedule drops its pending occurrences', hasNoViolation)
