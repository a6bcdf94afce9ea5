import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { DiskFullReporter } from '../../../src/replica/replication/disk-full-reporter.ts'
import { letRun } from '../../completed.ts'

test('a full disk and its recovery are reported until the metadata shows them', async () => {
  const clock = new ManualClock()
  const partitions = { isOutOfSpace: false }
  let known = false
  let isHeard = false
  const reported: boolean[] = []
  const cluster = {
    isFull: () => known,
    async report(isFull: boolean) {
      reported.push(isFull)
      if (isHeard) known = isFull
    }
  }
  const news = new DiskFullReporter({ clock, nodeId: 1, partitions, cluster })
  const tick = async (): Promise<boolean[]> => {
    news.tick()
    news.tick()
    await letRun()
    return reported.splice(0)
  }
  expect(await tick()).toEqual([])
  partitions.isOutOfSpace = true
  expect(await tick()).toEqual([true])
  expect(await tick(), 'not at once again').toEqual([])
  clock.advance(1_000)
  isHeard = true
  expect(await tick()).toEqual([true])
  expect(await tick()).toEqual([])
  known = false
  expect(await tick(), 'a start forgets it').toEqual([true])
  partitions.isOutOfSpace = false
  expect(await tick()).toEqual([false])
})
