import { execFileSync, spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

const MODULE = new URL('../../../src/server/startup/gc-flags.ts', import.meta.url)

/** Runs the steps in a new process, and returns the size in MiB of the young generation after each one. */
function youngMib(nodeOptions: string, steps: readonly ('allocate' | 'releaseStartupMemory')[]): number[] {
  const program = `
    import { getHeapSpaceStatistics } from 'node:v8'
    import { releaseStartupMemory, tuneGc } from '${MODULE.href}'
    tuneGc('${nodeOptions}')
    async function allocate() {
      const living = []
      for (let turn = 0; turn < 400; turn++) {
        for (let i = 0; i < 5_000; i++) living[(turn * 5_000 + i) % 50_000] = { turn, i, of: [i] }
        await new Promise(setImmediate)
      }
    }
    const sizes = []
    for (const step of [${steps.join()}]) {
      // Keeps the heap below the size from which releaseStartupMemory does nothing.
      if (step === releaseStartupMemory) gc()
      await step()
      sizes.push(getHeapSpaceStatistics().find(space => space.space_name === 'new_space').space_size / 2 ** 20)
    }
    console.log(JSON.stringify(sizes))`
  // With pretenuring, V8 may put the objects directly into the old generation, depending on what was loaded before.
  const args = ['--expose-gc', '--no-allocation-site-pretenuring', '--input-type=module', '-e', program]
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as number[]
}

test('the young generation stays small under load, and grows again after it has shrunk', () => {
  const [loaded, released, reloaded] = youngMib('', ['allocate', 'releaseStartupMemory', 'allocate'])
  expect(loaded).toBeLessThanOrEqual(32)
  expect(released).toBeLessThanOrEqual(2)
  expect(reloaded).toBeGreaterThanOrEqual(8)
  expect(reloaded).toBeLessThanOrEqual(32)
})

test('a Node option that sets the size of the young generation removes the cap', () => {
  expect(youngMib('--max-semi-space-size=64', ['allocate'])[0]).toBeGreaterThan(32)
})

/** The GC counts that are given to the memory reducer while the heap grows to 100 MB, shrinks, and is collected. */
function reducerCounts(uptimeSeconds: number): string[] {
  const program = `
    import { syncBuiltinESMExports } from 'node:module'
    import v8 from 'node:v8'
    import { tuneGc } from '${MODULE.href}'
    const { setFlagsFromString } = v8
    v8.setFlagsFromString = flag => {
      if (flag.includes('reducer')) console.log(flag)
      setFlagsFromString(flag)
    }
    syncBuiltinESMExports()
    process.uptime = () => ${uptimeSeconds}
    tuneGc('')
    for (const length of [1, 13_000_000, 1]) {
      globalThis.kept = new Array(length).fill(0)
      console.log(length)
      gc()
      for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
    }`
  const args = ['--expose-gc', '--input-type=module', '-e', program]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  // V8 reports a flag that it does not know.
  expect(stderr).toBe('')
  return stdout.trim().split('\n')
}

test('the memory reducer is off until the heap has been large, and is never turned off while it may run', () => {
  const flag = '--memory-reducer-gc-count'
  expect(reducerCounts(1)).toEqual([`${flag}=0`, '1', '13000000', `${flag}=2`, '1'])
  expect(reducerCounts(8)).toEqual(['1', '13000000', '1'])
})
