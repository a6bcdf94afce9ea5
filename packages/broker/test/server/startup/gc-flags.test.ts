import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const MODULE = new URL('../../../src/server/startup/gc-flags.ts', import.meta.url)

/** The size in MiB of the young generation after many short-lived allocations. */
function youngMib(nodeOptions: string): number {
  const program = `
    import { getHeapSpaceStatistics } from 'node:v8'
    import { tuneGc } from '${MODULE.href}'
    tuneGc('${nodeOptions}')
    const living = []
    for (let turn = 0; turn < 400; turn++) {
      for (let i = 0; i < 5_000; i++) living[(turn * 5_000 + i) % 50_000] = { turn, i, of: [i] }
      await new Promise(setImmediate)
    }
    const young = getHeapSpaceStatistics().find(space => space.space_name === 'new_space')
    console.log(young.space_size / 2 ** 20)
    process.exit()`
  return Number(execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' }))
}

test('the young generation stays small under load, unless a Node option sets its size', () => {
  expect(youngMib('')).toBeLessThanOrEqual(32)
  expect(youngMib('--max-semi-space-size=64')).toBeGreaterThan(32)
})
