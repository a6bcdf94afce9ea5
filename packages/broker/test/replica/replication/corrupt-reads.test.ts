// Reads of a replica that has lost a segment or holds a corrupt batch.

import { HEADER_BYTES, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { LogCorrupt } from '@streambus/storage-log'
import { describe, expect, test } from 'vitest'
import type { Replica } from '../../../src/replica/replica.ts'
import {
  batchAt,
  batchOf,
  fetchFrom,
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  newReplica,
  reopenReplica,
  responseIn,
  rolesOf,
  segmentPath,
  sendFetch,
  withRoles
} from './replicas.ts'

/** Returns the offset at which the read ends. */
function readFrom(replica: Replica, fromOffset: number): number {
  const read = replica.read({ fromOffset, untilOffset: replica.log.logEndOffset, bytesMax: 1_000, minOneBatch: true })
  read.release()
  return read.nextOffset
}

describe('a lost range between two compaction gaps', () => {
  /** Offsets 0 and 4 are records, 1 and 3 are gaps, and 2 is lost. Epoch 2 begins at offset 1, and epoch 3 at 3. */
  function withLostRange() {
    const { disk, replica: before } = newReplica()
    before.log.updateConfig({ ...before.settings.log, segmentBytes: 100 })
    for (const [offset, epoch] of [
      [0, 1],
      [2, 2],
      [4, 3]
    ] as const) {
      const batch = batchOf('a')
      stampOffsetAndEpoch(batch, 0, offset, epoch)
      before.appendAsFollower(batch, epoch)
    }
    before.log.closeClean()
    disk.unlink(segmentPath(2))
    const clock = new ManualClock()
    const replica = reopenReplica(disk, clock, 5)
    replica.updateRoles({ ...rolesOf([1], 4), index: 0 }, 1)
    expect(replica.log.lostRanges).toEqual([{ fromOffset: 2, untilOffset: 3 }])
    return { disk, clock, replica }
  }

  test('fails a read that has no record before the range', () => {
    const { replica } = withLostRange()
    expect(readFrom(replica, 0)).toBeLessThanOrEqual(2)
    for (const offset of [1, 2]) expect(() => readFrom(replica, offset)).toThrow('offsets 2 to 2 are missing')
    expect(readFrom(replica, 3)).toBeGreaterThan(3)
  })

  test('is named in the error even if the next record is corrupt', () => {
    const { disk, replica } = withLostRange()
    disk.flipBit(segmentPath(4), HEADER_BYTES, 0)
    expect(() => readFrom(replica, 2)).toThrow('offsets 2 to 2 are missing')
  })

  test.each([
    ['ends the gap before it', 1, 2],
    ['does not shorten the gap after it', 2, 4]
  ])('%s in the response to a diverging follower', async (_, lastFetchedEpoch, gapEnd) => {
    const { clock, replica } = withLostRange()
    const leadership = new Leadership(replica, 4)
    leadership.update(rolesOf([1], 4), hostOf(clock))
    const request = { ...fetchFrom(5), currentLeaderEpoch: 4, lastFetchedEpoch }
    expect(
      responseIn(await sendFetch(followerSessionsFor(clock, leadership), [request]))?.compaction.divergingGapEnd
    ).toBe(gapEnd)
  })
})

test.each([false, true])('a moved log verifies checksums, also as the only replica (%s)', isSoleReplica => {
  const { disk, replica } = newReplica()
  withRoles(replica, { isSoleReplica })
  replica.appendAsFollower(batchAt(0, 'a'), 1)
  replica.log.closeClean()
  const { log, directory } = reopenReplica(disk, new ManualClock(), 1)
  replica.replaceLog(log, directory)
  disk.flipBit(segmentPath(0), HEADER_BYTES, 0)
  expect(() => readFrom(replica, 0)).toThrow(LogCorrupt)
  expect(replica.needsRepair).toBe(!isSoleReplica)
})
