import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { DiskFullReporter } from '../../../src/replica/replication/disk-full-reporter.ts'
import { yieldToEventLoop } from '../../completed.ts'

test('a full disk and its recovery are reported until the metadata shows them', async () => {
  const clock = new ManualClock()
  const partitions = { isOutOfSpace: false }
  let isReportedFull = false
  let isDelivered = false
  const reported: boolean[] = []
  const cluster = {
    isFull: () => isReportedFull,
    async report(isFull: boolean) {
      reported.push(isFull)
      if (isDelivered) isReportedFull = isFull
    }
  }
  const reporter = new DiskFullReporter({ clock, nodeId: 1, partitions, cluster })
  const tick = async (): Promise<boolean[]> => {
    reporter.tick()
    reporter.tick()
    await yieldToEventLoop()
    return reported.splice(0)
  }
  expect(await tick()).toEqual([])
  partitions.isOutOfSpace = true
  expect(await tick()).toEqual([true])
  expect(await tick(), 'not at once again').toEqual([])
  clock.advance(1_000)
  isDelivered = true
  expect(await tick()).toEqual([true])
  expect(await tick()).toEqual([])
  isReportedFull = false
  expect(await tick(), 'a start forgets it').toEqual([true])
  partitions.isOutOfSpace = false
  expect(await tick()).toEqual([false])
})
