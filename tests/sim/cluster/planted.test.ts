import { test } from 'vitest'
import { RUNS_ALL_SEEDS, sharedSimulationTest } from './simulated.ts'

// Each planted bug fails one of the first 120 seeds.
const nothingHappens = sharedSimulationTest('--seeds', RUNS_ALL_SEEDS ? '120' : '30')

test('the first seeds violate nothing', nothingHappens)
test('planted: a smaller in-sync set counts before the controller has answered', nothingHappens)
test('planted: a larger in-sync set counts only after the controller has answered', nothingHappens)
test('planted: a late answer of an earlier leader is appended', nothingHappens)
test('planted: new replicas get no directory id', nothingHappens)
test('planted: a replaced disk counts as the one before', nothingHappens)
test('planted: a new leader has the epoch of the one before', nothingHappens)
test('planted: a silent broker is waited for', nothingHappens)
test('planted: a caught-up follower stays out of the ISR', nothingHappens)
test('planted: any replica that is there may lead', nothingHappens)
test('planted: a transaction without an end is never aborted', nothingHappens)
test('planted: a batch that comes again is none that was there', nothingHappens)
test('planted: records count before a follower has synced them', nothingHappens)
test('planted: records are committed that one disk has', nothingHappens)
test('planted: a broker joins the in-sync set before it has caught up', nothingHappens)
test('planted: a leader does not look where the logs part', nothingHappens)
test('planted: a follower begins where it knows that all is committed', nothingHappens)
test('planted: a leader counts on followers that have less', nothingHappens)
test('planted: an answer does not wait until its records are committed', nothingHappens)
test('planted: new brokers never get a vote', nothingHappens)
test('planted: whoever asked hears the answer before he has what it rests on', nothingHappens)
test('planted: readers of committed records are not told what was aborted', nothingHappens)
test('planted: readers of committed records see what is not decided', nothingHappens)
