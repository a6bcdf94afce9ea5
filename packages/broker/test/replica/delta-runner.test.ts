import { DiskError, fsyncOf } from '@streambus/base'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { DeltaRunner } from '../../src/replica/delta-runner.ts'

/** Runs one fsync whose attempts end with `errors`, and then succeed. */
async function runFsync(errors: DiskError[]) {
  const clock = new ManualClock()
  const fsync = fsyncOf({ sync: done => done(errors.shift() ?? null), syncNow() {} })
  function* work() {
    yield fsync
  }
  let outcome = ''
  void new DeltaRunner().run(clock, work())?.then(
    () => (outcome = 'applied'),
    (error: DiskError) => (outcome = error.code)
  )
  await expect
    .poll(() => {
      clock.advance(1_000)
      return outcome
    })
    .not.toBe('')
  return outcome
}

test('a metadata change waits until a file descriptor for its fsync is free', async () => {
  const error = new DiskError({ code: 'EMFILE', operation: 'open', path: '/data' })
  expect(await runFsync([error, error])).toBe('applied')
})

test('a failed fsync is not repeated', async () => {
  expect(await runFsync([new DiskError({ code: 'EIO', operation: 'fsync', path: '/data' })])).toBe('EIO')
})
