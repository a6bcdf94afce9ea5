import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { RecoverySyncs } from '../../src/replica/replica-opener.ts'
import { yieldToEventLoop } from '../completed.ts'

test('the fsyncs of all logs start at once, and the wait ends with the last one', async () => {
  const clock = new ManualClock()
  const late = new RecoverySyncs(clock)
  let requested = 0
  const logs = [5, 2, 3].map(durableEndOffset => ({
    durableEndOffset,
    logEndOffset: 5,
    requestSync: () => void requested++
  }))
  for (const log of logs) late.add(log)
  expect(requested).toBe(2)
  let isOver = false
  void late.whenDurable().then(() => {
    isOver = true
  })
  for (const log of logs) {
    await yieldToEventLoop()
    expect(isOver).toBe(false)
    log.durableEndOffset = 5
    clock.advance(2)
  }
  await yieldToEventLoop()
  expect(isOver).toBe(true)
})
