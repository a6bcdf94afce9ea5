import { expect, test } from 'vitest'
import { firstFound } from './first-found.ts'

// Each of these bugs violates something in one of these seeds. They take their time once, whatever the count of tests.
const SEEDS = 14
let found: ReturnType<typeof firstFound> | undefined

async function nothingHappens(): Promise<void> {
  found ??= firstFound(SEEDS)
  expect(await found).toBeNull()
}

test('planted: a follower asks for more before it has synced', nothingHappens)
test('planted: a follower begins at its high watermark', nothingHappens)
test('planted: a smaller in-sync set counts before the controller has answered', nothingHappens)
test('planted: a larger in-sync set counts only after the controller has answered', nothingHappens)
test('planted: a late answer of an earlier leader is appended', nothingHappens)
test('planted: a leader does not look whether the logs agree', nothingHappens)
test('planted: a replica joins the in-sync set with fewer records than are committed', nothingHappens)
test('planted: records are committed by fewer replicas than the topic wants', nothingHappens)
