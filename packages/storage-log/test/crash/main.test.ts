import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const CRASH = 'main.ts'
const MODEL = '../model/main.ts'

function run(file: string, ...words: string[]): SpawnSyncReturns<string> {
  const main = fileURLToPath(new URL(file, import.meta.url))
  return spawnSync(process.execPath, [main, ...words], { encoding: 'utf8' })
}

test('the crash tool counts images, replays a single one, and exits with 0 on success', () => {
  const swept = run(CRASH, '--workload', 'producers', '--seed', '1', '--images', '100', '--per-trace', '100')
  expect(swept.stdout).toMatch(/^\d+ images, \d+ per second, 0 failures$/m)
  const single = run(CRASH, '--workload', 'producers', '--seed', '1', '--cut', '30/random:7')
  expect([swept.status, single.status, single.stdout.trim()]).toEqual([0, 0, 'nothing is wrong with it'])
})

test('the model-based test accepts a number of runs', () => {
  const { status, stdout } = run(MODEL, '--runs', '20', '--seed', '1')
  expect([status, stdout]).toEqual([0, expect.stringMatching(/^20 runs of up to 80 steps, .* s: nothing is wrong$/m)])
})

test('invalid arguments exit with 2 and print the usage', () => {
  const senseless: readonly [string, ...string[]][] = [
    [CRASH, '--workload', 'none'],
    [CRASH, '--images', '0'],
    [CRASH, '--seed', 'x'],
    [MODEL, '--runs', '0']
  ]
  for (const words of senseless) {
    const { status, stderr } = run(...words)
    expect([status, stderr]).toEqual([2, expect.stringContaining('usage: ')])
  }
})
