import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { StartupWaits } from '../../src/cluster/startup-waits.ts'

test('only a long wait is logged, and a cancellation ends it and every later one', async () => {
  const clock = new ManualClock()
  const stop = new AbortController()
  const events: string[] = []
  const waits = new StartupWaits({
    clock,
    check: () => stop.signal.throwIfAborted(),
    onAborted: () => void events.push('aborted'),
    onWaiting: what => void events.push(what)
  })
  expect(await waits.during('short', Promise.resolve(1))).toBe(1)
  const long = waits.during('long', new Promise(() => {}))
  clock.advance(5_000)
  stop.abort(new Error('cancelled'))
  clock.advance(5_000)
  await expect(long).rejects.toThrow('cancelled')
  await expect(waits.during('later', new Promise(() => {}))).rejects.toThrow('cancelled')
  expect(events).toEqual(['long', 'aborted'])
})
