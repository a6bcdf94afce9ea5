import type { Clock } from '@streambus/base'
import { expect, test } from 'vitest'
import { SharedSlicer } from '../../src/job-ids/shared-slicer.ts'

test('tasks take turns, and only one of them waits for a timer at a time', async () => {
  let [nowMs, timerCount, timerCountMax, steps] = [0, 0, 0, '']
  const after: Clock['after'] = (_, run) => {
    timerCountMax = Math.max(timerCountMax, ++timerCount)
    const immediate = setImmediate(() => {
      timerCount--
      run()
    })
    return { cancel: () => clearImmediate(immediate) }
  }
  const slicer = new SharedSlicer({ monotonicMs: () => nowMs, wallMs: () => nowMs, after })
  const task = async (name: string) => {
    for (let step = 0; step < 4; step++) {
      await slicer.pause()
      nowMs += 3
      steps += name
    }
  }
  await Promise.all(['a', 'b', 'c'].map(task))
  expect({ steps, timerCountMax }).toEqual({ steps: 'aabbccaabbcc', timerCountMax: 1 })
})
