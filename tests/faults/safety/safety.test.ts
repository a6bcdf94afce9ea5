import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

// `npm run test:long safety` runs 300 rounds.
test('real brokers heal after a full stop with damage to the files of one, and lose nothing', async () => {
  const main = fileURLToPath(new URL('main.ts', import.meta.url))
  const flags = ['--rounds', '3', '--seed', '1']
  const { stdout } = await promisify(execFile)(process.execPath, [main, ...flags]).catch(
    (failure: { readonly stdout: string }) => failure
  )
  expect(stdout).toContain('3 rounds passed')
})
