import { nodePrng } from '@streambus/base/node'
import { expect, test } from 'vitest'
import { PackCheck } from '../../../src/tiered/backup/pack-check.ts'

const MINUTE_MS = 60_000

function* finished<T>(value: T): Generator<void, T> {
  yield
  return value
}

test.for([
  [1_000, 288],
  [16 * 1024 * 1024, 32]
])('of packs with %i bytes, %i different ones are read in a day', async ([length, count]) => {
  let nowMs = 0
  const readKeys: string[] = []
  const term = {
    clock: { monotonicMs: () => nowMs },
    prng: nodePrng,
    settings: () => ({ 'remote.backup.interval.ms': 20_000 }),
    store: { get: async (key: string) => readKeys.push(key) && { length } }
  }
  const uses = new Map(Array.from({ length: 300 }, (_, index) => [`packs/${index}`, {}]))
  const check = new PackCheck(term as never, { packUses: () => finished(uses), extentsIn: () => finished([]) } as never)
  for (; nowMs <= 24 * 60 * MINUTE_MS; nowMs += MINUTE_MS) await check.runIfDue()
  expect([readKeys.length, new Set(readKeys).size]).toEqual([count, count])
})
