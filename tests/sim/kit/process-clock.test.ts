import { expect, test } from 'vitest'
import { TimedDisk } from './disk.ts'
import { ProcessClock } from './process-clock.ts'
import { Timeline } from './timeline.ts'

test('a blocking fsync delays the timers of its process, and of no other', () => {
  const timeline = new Timeline()
  const [blocked, other] = [new ProcessClock(timeline), new ProcessClock(timeline)]
  const disk = new TimedDisk(timeline, () => 30)
  disk.onBlocked = ms => blocked.block(ms)
  const events: string[] = []
  blocked.after(0, () => {
    disk.syncDirectory('/')
    disk.open('/file', { create: true }).syncNow()
    disk.inWorker(() => disk.syncDirectory('/'))
    events.push(`returns at ${blocked.monotonicMs()}`)
    blocked.after(5, () => events.push(`new timer at ${timeline.nowMs}`))
  })
  blocked.after(10, () => events.push(`own timer at ${timeline.nowMs}`))
  other.after(10, () => events.push(`other timer at ${timeline.nowMs}`))
  while (timeline.step(1_000));
  expect(events).toEqual(['returns at 60', 'other timer at 10', 'own timer at 60', 'new timer at 65'])
})
