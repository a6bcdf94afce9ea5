import { expect, test } from 'vitest'
import { retryTransient } from '../../src/node/disk.ts'

function outcome(code: string, failures: number): [result: string, waitedMs: number] {
  let waitedMs = 0
  const run = (): string => {
    if (failures-- > 0) throw Object.assign(new Error(code), { code })
    return 'done'
  }
  try {
    return [retryTransient(run, ms => (waitedMs += ms)), waitedMs]
  } catch (error) {
    return [(error as Error).message, waitedMs]
  }
}

test.each(['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY'])('%s is retried for about a second', code => {
  expect(outcome(code, 3)).toEqual(['done', 7])
  expect(outcome(code, 100)).toEqual([code, 1023])
})

test('other errors are not retried', () => {
  expect(outcome('EIO', 1)).toEqual(['EIO', 0])
})
