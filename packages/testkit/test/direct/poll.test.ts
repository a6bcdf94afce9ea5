import { expect, test } from 'vitest'
import { type Observation, poll, WAIT_TIMEOUT_MS } from '../../src/direct/poll.ts'
import { ManualClock } from '../../src/manual-clock.ts'

function pollOnce(responseMs: number): Promise<string> {
  const clock = new ManualClock()
  const observe = (): Promise<Observation<string>> =>
    new Promise(resolve => void clock.after(responseMs, () => resolve({ value: 'found' })))
  const result = poll('expected a record', 0, observe, clock)
  clock.advance(responseMs)
  return result
}

test('a timeout of 0 waits for the first response of a slow broker, but not forever', async () => {
  expect(await pollOnce(WAIT_TIMEOUT_MS)).toBe('found')
  await expect(pollOnce(60_000)).rejects.toThrow('within 0 ms: the broker has not responded')
})
