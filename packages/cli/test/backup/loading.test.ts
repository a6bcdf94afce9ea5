import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

// In its own process, because other tests load tiered storage.
const SCRIPT = `
  import { registerHooks } from 'node:module'
  const loaded = []
  registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) })
  const results = []
  for (const file of ['../../src/commands/backup.ts', '../../src/commands/restore.ts', '@streambus/backup/bucket']) {
    await import(file)
    results.push(loaded.some(url => url.includes('/tiered-storage/')))
  }
  console.log(JSON.stringify(results))`

test('only a restore from an object store loads tiered storage', async () => {
  const args = ['--input-type=module', '-e', SCRIPT]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname })
  expect(JSON.parse(stdout)).toEqual([false, false, true])
}, 30_000)
