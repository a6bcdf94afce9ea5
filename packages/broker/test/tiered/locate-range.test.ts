import { expect, test } from 'vitest'
import { locateRange } from '../../src/tiered/bulk/locate-range.ts'
import { batchOf, openDataPlane } from '../data-plane.ts'

test('the upload thread gets the path of a new segment only once its roll has given it the final name', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  const leader = plane.leader('t')
  const { log } = leader.replica
  log.updateConfig({ ...log.config, segmentBytes: 1024 })
  for (const value of ['a', 'b']) leader.appendFromClient(batchOf([value.repeat(600)]), 9, 1)
  const limits = { fromOffset: 1, untilOffset: 2, leaderEpoch: leader.epoch, bytesMin: 1, bytesMax: 1024 }
  expect(locateRange(leader.replica, limits)).toBeNull()
  await plane.settle()
  expect(locateRange(leader.replica, limits)?.path).toMatch(/01\.log$/)
})
