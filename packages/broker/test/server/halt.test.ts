import { execFileSync, spawnSync } from 'node:child_process'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

const hasMkfifo = process.platform !== 'win32' && spawnSync('mkfifo').error === undefined

test.skipIf(!hasMkfifo)('the process exits with its exit code even if the thread pool is stuck', () => {
  const directory = tempDir('end-process')
  onTestFinished(() => directory.remove())
  const pipe = `${directory.path}/never-written`
  execFileSync('mkfifo', [pipe])
  const module = new URL('../../src/server/stop-signals.ts', import.meta.url).href
  const script = `
    import fs from 'node:fs'
    import { halt } from ${JSON.stringify(module)}
    fs.open(${JSON.stringify(pipe)}, 'r', () => {})
    setTimeout(() => halt(74), 50)
  `
  const { status, signal } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { timeout: 120_000 })
  expect([status, signal]).toEqual([74, null])
})
