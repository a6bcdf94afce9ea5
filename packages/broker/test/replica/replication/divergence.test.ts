// A follower outside the ISR whose log has diverged from its leader's: what it saves, and what state it keeps.

import { readWhole } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import { RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import type { MemoryDisk } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import type { Log } from '../../../src/observability/logs/log.ts'
import type { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { replicationLines } from '../../../src/observability/logs/replication.ts'
import type { Replica } from '../../../src/replica/replica.ts'
import {
  type FollowerEvents,
  FollowerFetchState,
  type LeaderResponse
} from '../../../src/replica/replication/follower-fetch-state.ts'
import { batchOf, EMPTY_RESPONSE, NO_EVENTS, newReplica, segmentPath, withRoles } from './replicas.ts'

const LEADER_EPOCH = 2

function at(offset: number, batch: Buffer, epoch = 1): Buffer {
  stampOffsetAndEpoch(batch, 0, offset, epoch)
  return batch
}

function follow(
  replica: Replica,
  election: 'clean' | 'unclean',
  events: FollowerEvents = NO_EVENTS
): FollowerFetchState {
  withRoles(replica, { isInIsr: false, uncleanEpoch: election === 'clean' ? -1 : LEADER_EPOCH })
  return new FollowerFetchState(replica, { leader: 1, leaderEpoch: LEADER_EPOCH, events, onDurable() {} })
}

function divergingAt(endOffset: number, logStartOffset = 0): LeaderResponse {
  return { ...EMPTY_RESPONSE, logStartOffset, divergingEpoch: { epoch: 1, endOffset } }
}

describe("a transaction that only the follower has, below the leader's log start, does not hold back its LSO", () => {
  /** The leader had another record at offset 0, and has deleted it. */
  function withOpenTransaction(): Replica {
    const { replica } = newReplica()
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }
    const batch = new RecordBatchBuilder().append({ value: Buffer.from('a'), timestamp: 1_000 }).build(producer)
    replica.appendAsFollower(at(0, batch), 1)
    return replica
  }

  function catchUp(following: FollowerFetchState): readonly number[] {
    const { replica } = following
    const records = at(1, batchOf('b'), LEADER_EPOCH)
    for (let count = 0; count < 2 && replica.highWatermark < 2; count++)
      following.accept({ ...EMPTY_RESPONSE, records, logStartOffset: 1, highWatermark: 2 })
    return [replica.highWatermark, replica.lastStableOffset]
  }

  test('if its log ends at that offset', () => {
    expect(catchUp(follow(withOpenTransaction(), 'clean'))).toEqual([2, 2])
  })

  test('if it is told to truncate to that offset after an unclean election', () => {
    const replica = withOpenTransaction()
    replica.appendAsFollower(at(1, batchOf('lost')), 1)
    const following = follow(replica, 'unclean')
    following.accept(divergingAt(1, 1))
    expect(replica.log.firstUndecidedOffset).toBe(-1)
    expect(catchUp(following)).toEqual([2, 2])
  })

  test('if DeleteRecords had emptied its log before an unclean election', () => {
    const replica = withOpenTransaction()
    replica.updateHighWatermark(1)
    replica.moveLogStart(1)
    expect(catchUp(follow(replica, 'unclean'))).toEqual([2, 2])
  })
})

describe('the records that a follower truncates', () => {
  function withBatches(count: number, valueBytes = 10) {
    const { disk, replica } = newReplica()
    const batches = Array.from({ length: count }, (_, offset) => at(offset, batchOf(`${offset}`.repeat(valueBytes))))
    for (const batch of batches) replica.appendAsFollower(batch, 1)
    return { disk, replica, batches }
  }

  function strayDirectories(disk: MemoryDisk): string[] {
    return disk.list('/data').flatMap(({ name }) => (name.endsWith('-stray') ? `/data/${name}` : []))
  }

  /** The base offsets of the saved segments, and whether together they consist of `batches`. */
  function savedOn(disk: MemoryDisk, batches: readonly Buffer[]): readonly [number[], boolean] {
    const [stray = '', ...others] = strayDirectories(disk)
    expect(others).toEqual([])
    const names = disk.list(stray).map(({ name }) => name)
    const bytes = Buffer.concat(names.toSorted().map(name => readWhole(disk, `${stray}/${name}`)))
    const offsets = names.toSorted().map(name => Number(/^(\d{20})\.log$/.exec(name)?.[1]))
    return [offsets, bytes.equals(Buffer.concat(batches))]
  }

  test('are not saved after a clean election', () => {
    const { disk, replica } = withBatches(3)
    follow(replica, 'clean').accept(divergingAt(1))
    expect([replica.log.logEndOffset, strayDirectories(disk)]).toEqual([1, []])
  })

  test('are fsynced in segments of at most 4 MiB after an unclean election, one for each response', () => {
    const { disk, replica, batches } = withBatches(7, 900_000)
    const following = follow(replica, 'unclean')
    expect([following.accept(divergingAt(1)), replica.log.logEndOffset]).toEqual(['fetch', 7])
    expect([following.accept(divergingAt(1)), replica.log.logEndOffset]).toEqual(['fetch', 1])
    disk.crash()
    expect(savedOn(disk, batches.slice(1))).toEqual([[1, 5], true])
  })

  test("are all saved if the leader's log starts beyond them after an unclean election", () => {
    const { disk, replica, batches } = withBatches(3)
    follow(replica, 'unclean').accept({
      ...EMPTY_RESPONSE,
      errorCode: Errors.OFFSET_OUT_OF_RANGE.code,
      logStartOffset: 9
    })
    expect(replica.log.logStartOffset).toBe(9)
    expect(savedOn(disk, batches)).toEqual([[0], true])
  })

  test.each([
    ['all saved if the leader has deleted the records before them', false, 1, 1, 0],
    ['all saved if the log is compacted and lacks the diverging epoch', true, 0, 0, 0],
    ['saved from the divergence if the log is compacted and has that epoch', true, 1, 0, 1],
    ['saved from the divergence if the log is not compacted', false, 0, 0, 1]
  ])('are %s', (_, ...[isCompacted, epoch, leaderStart, savedOffset]) => {
    const { disk, replica } = newReplica(undefined, { isCompacted })
    const batches = [0, 1, 2].map(offset => at(offset, batchOf('a'), epoch))
    for (const batch of batches) replica.appendAsFollower(batch, epoch)
    follow(replica, 'unclean').accept(divergingAt(1, leaderStart))
    expect(savedOn(disk, batches.slice(savedOffset))).toEqual([[savedOffset], true])
  })

  test('may be corrupt if they are uncommitted', () => {
    const { disk, replica, batches } = withBatches(2)
    replica.updateHighWatermark(1)
    withRoles(replica, { isSoleReplica: false })
    replica.watchCorruption()
    disk.flipBit(segmentPath(0), Buffer.concat(batches).length - 2, 0)
    follow(replica, 'clean').accept(divergingAt(1))
    expect([replica.log.logEndOffset, replica.needsRepair]).toEqual([1, false])
  })

  test('stay in its log while the disk is too full to save them', () => {
    const { disk, replica, batches } = withBatches(3)
    const events: unknown[] = []
    const log = { warn: (_: string, fields: { event: string }) => events.push(fields.event) }
    const remind = (_: string, { fields }: { fields: { event: string } }) => events.push(fields.event)
    const lines = replicationLines(log as unknown as Log, { remind, write() {} } as unknown as RepeatedLines)
    const following = follow(replica, 'unclean', lines)
    const freeSpace = disk.failAlways('write', { code: 'ENOSPC' })
    expect([following.accept(divergingAt(1)), replica.log.logEndOffset]).toEqual(['later', 3])
    freeSpace()
    expect([following.accept(divergingAt(1)), replica.log.logEndOffset]).toEqual(['fetch', 1])
    expect(savedOn(disk, batches.slice(1))).toEqual([[1], true])
    expect(events).toEqual(['records_not_quarantined', 'records_quarantined'])
  })
})

test.each([
  { election: 'unclean', epoch: 1, producers: [] },
  { election: 'unclean', epoch: LEADER_EPOCH, producers: [7] },
  { election: 'clean', epoch: 1, producers: [7] }
] as const)('$election election: an emptied log of epoch $epoch knows the producers $producers', each => {
  const { replica } = newReplica()
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  const batch = new RecordBatchBuilder().append({ value: Buffer.from('a'), timestamp: 1_000 }).build(producer)
  replica.appendAsFollower(at(0, batch, each.epoch), each.epoch)
  replica.moveLogStart(1)
  follow(replica, each.election)
  expect(Array.from(replica.log.activeProducers(), ({ producerId }) => producerId)).toEqual(each.producers)
})

test('a log that a truncation empties after an unclean election forgets the producers of its deleted records', () => {
  const { replica } = newReplica()
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  const batch = new RecordBatchBuilder().append({ value: Buffer.from('a'), timestamp: 1_000 }).build(producer)
  replica.appendAsFollower(Buffer.concat([at(0, batch), at(1, batchOf('b', 'c'))]), 1)
  replica.moveLogStart(2)
  follow(replica, 'unclean').accept(divergingAt(2, 1))
  expect([replica.log.logEndOffset, [...replica.log.activeProducers()]]).toEqual([1, []])
})

test('without an unclean election, an emptied log keeps its open transaction', () => {
  const { replica } = newReplica()
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }
  const batch = new RecordBatchBuilder().append({ value: Buffer.from('a'), timestamp: 1_000 }).build(producer)
  replica.appendAsFollower(at(0, batch), 1)
  replica.updateHighWatermark(1)
  replica.moveLogStart(1)
  follow(replica, 'clean')
  expect(replica.log.firstUndecidedOffset).not.toBe(-1)
})

test("after an unclean election, a follower that diverged below its own log start restarts at the leader's", () => {
  const { replica } = newReplica()
  for (const offset of [0, 1, 2]) replica.appendAsFollower(at(offset, batchOf('a')), 1)
  replica.updateHighWatermark(2)
  replica.moveLogStart(2)
  follow(replica, 'unclean').accept(divergingAt(1))
  expect([replica.log.logStartOffset, replica.log.logEndOffset]).toEqual([0, 0])
})
