import { expect, test, vi } from 'vitest'
import { loadOnce } from '../src/load-once.ts'

test('callers share one load, and a failed one is repeated', async () => {
  const load = vi.fn().mockRejectedValueOnce(new Error('EMFILE')).mockResolvedValue('module')
  const loaded = loadOnce(load)
  expect((await Promise.allSettled([loaded(), loaded()])).map(each => each.status)).toEqual(['rejected', 'rejected'])
  expect([await loaded(), await loaded()]).toEqual(['module', 'module'])
  expect(load).toHaveBeenCalledTimes(2)
})
