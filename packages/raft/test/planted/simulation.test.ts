import { expect, test } from 'vitest'
import { type Found, firstViolation } from '../sim/first-violation.ts'

// Each of these bugs violates a property in one of these seeds. The seeds run once for all tests.
const SEEDS = 100
let found: Found | null | undefined

function nothingHappens(): void {
  found = found === undefined ? firstViolation(SEEDS) : found
  expect(found).toBeNull()
}

test('planted: a vote is told before it is durable', nothingHappens)
test('planted: a new term is not written', nothingHappens)
test('planted: a follower confirms what it has not synced', nothingHappens)
test('planted: a leader counts itself before its sync', nothingHappens)
test('planted: a new leader appends nothing of its own', nothingHappens)
test('planted: a new leader answers reads before it has committed anything', nothingHappens)
test('planted: a snapshot has the wrong term', nothingHappens)
test('planted: two membership changes are under way at once', nothingHappens)
test('planted: a longer log counts more than a newer one', nothingHappens)
test('planted: a late append cuts entries that are right', nothingHappens)
test('planted: a follower commits entries that its leader has not confirmed', nothingHappens)
test('planted: the log is forgotten before its snapshot is durable', nothingHappens)
test('planted: a sync under way confirms entries that were cut meanwhile', nothingHappens)
test('planted: the membership counts when it is committed, not when it is in the log', nothingHappens)
test('planted: one that was removed and could still be needed never stands', nothingHappens)
test('planted: whoever has lost entries is believed to have them', nothingHappens)
