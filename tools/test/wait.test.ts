import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { withTimeout } from '../wait.ts'

test('a stall of this process does not count towards a timeout', async () => {
  const work = sleep(1).then(() => sleep(1, 'done'))
  const result = withTimeout(work, 'the work', 500)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600)
  expect(await result).toBe('done')
})

test('work that never ends times out', async () => {
  await expect(withTimeout(new Promise(() => {}), 'the work', 1)).rejects.toThrow('waiting for the work')
})
