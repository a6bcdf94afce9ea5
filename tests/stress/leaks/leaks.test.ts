import { execFile } from 'node:child_process'
import path from 'node:path'
import { expect, test } from 'vitest'

// The cycles run in a child process, because other test files leave objects in this worker.
test('stopped brokers and clusters leave no object, handle or descriptor behind', { timeout: 120_000 }, async () => {
  const args = [path.join(import.meta.dirname, 'main.ts'), '--cycles', '4']
  const output = await new Promise<string>(resolve => {
    execFile(process.execPath, args, (error, stdout, stderr) => resolve(error === null ? stdout : stdout + stderr))
  })
  expect(output).toMatch(/^ok: memory.*\nok: disk.*\nok: cluster.*\n$/)
})
