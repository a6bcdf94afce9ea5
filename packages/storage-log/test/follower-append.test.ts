import { stampOffsetAndEpoch } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { AppendError, type Log } from '../src/index.ts'
import { StoredBatch } from '../src/segment/stored-batch.ts'
import { makeBatch, makeMarker } from './batches.ts'
import { append, newDisk, openLog, readAll, settle } from './helpers.ts'

const LEADER_EPOCH = 9

interface Step {
  readonly kind: 'plain' | 'produced' | 'begun' | 'commit' | 'abort'
  readonly records: number
  readonly producer: number
  /** Whether the leader changes before this batch. */
  readonly isElected: boolean
  /** Whether compaction removes the batch before the follower fetches it. */
  readonly isDropped: boolean
}

const STEPS: fc.Arbitrary<Step[]> = fc.array(
  fc.record({
    kind: fc.constantFrom('plain', 'produced', 'begun', 'commit', 'abort'),
    records: fc.integer({ min: 1, max: 4 }),
    producer: fc.integer({ min: 1, max: 3 }),
    isElected: fc.boolean(),
    isDropped: fc.boolean()
  }),
  { maxLength: 40 }
)

/** Appends to `log` as a leader, and returns the batches that survive compaction. */
function lead(log: Log, steps: readonly Step[]): Buffer[] {
  const sequences = new Map<number, number>()
  const left: Buffer[] = []
  let leaderEpoch = 0
  for (const { kind, records, producer, isElected, isDropped } of steps) {
    if (isElected && leaderEpoch < LEADER_EPOCH) leaderEpoch++
    const isMarker = kind === 'commit' || kind === 'abort'
    const baseSequence = sequences.get(producer) ?? 0
    const timestamps = Array.from({ length: records }, (_, i) => 1000 + i)
    const { bytes, summary } = isMarker
      ? makeMarker(producer, 0, 1, kind)
      : makeBatch(
          kind === 'plain'
            ? { timestamps }
            : { timestamps, producerId: producer, baseSequence, isTransactional: kind === 'begun' }
        )
    if (kind === 'produced' && log.transactionOf(producer).firstOffset >= 0) continue
    if (kind === 'produced' || kind === 'begun') sequences.set(producer, baseSequence + records)
    log.append(bytes, 0, bytes.length, summary, { leaderEpoch, origin: isMarker ? 'coordinator' : 'client' })
    // Compaction keeps the batches that transaction and sequence state depend on.
    if (kind !== 'plain' || !isDropped) left.push(bytes)
  }
  return left
}

/** The non-empty batches, in read order. */
function batchesIn(bytes: Buffer): string[] {
  const found: string[] = []
  const batch = new StoredBatch()
  for (const { start, end } of ranges(bytes)) {
    batch.read(bytes, start)
    if (batch.recordCount > 0) found.push(bytes.toString('hex', start, end))
  }
  return found
}

function* ranges(bytes: Buffer): Generator<{ start: number; end: number }> {
  const batch = new StoredBatch()
  for (let start = 0; start < bytes.length; start += batch.sizeBytes) {
    batch.read(bytes, start)
    yield { start, end: start + batch.sizeBytes }
  }
}

function stateOf(log: Log): unknown {
  const byId = [...log.activeProducers()].toSorted((a, b) => a.producerId - b.producerId)
  const producers = byId.map(entry => [entry.producerId, entry.epoch, entry.lastSequence, entry.txnFirstOffset])
  const aborted = log.abortedTransactions(log.logStartOffset, log.logEndOffset)
  return { producers, aborted, undecided: log.firstUndecidedOffset }
}

test('a follower has the records, producers and transactions of its leader, after a crash too', async () => {
  const cuts = fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 10 })
  await fc.assert(
    fc.property(STEPS, cuts, async (steps, sizes) => {
      const leader = openLog(newDisk()).log
      const batches = lead(leader, steps)
      const disk = newDisk()
      const follower = openLog(disk).log
      const ended: number[] = []
      for (let at = 0, turn = 0; at < batches.length; turn++) {
        const count = sizes[turn % sizes.length] ?? 1
        const bytes = Buffer.concat(batches.slice(at, at + count))
        follower.appendAsFollower(bytes, LEADER_EPOCH, (_first, marker) => ended.push(marker))
        at += count
      }
      expect(batchesIn(readAll(follower))).toEqual(batches.map(batch => batch.toString('hex')))
      expect(ended).toHaveLength(batches.filter(batch => ((batch[22] as number) & 0x20) !== 0).length)
      expect(stateOf(follower)).toEqual(stateOf(leader))
      const before = stateOf(follower)
      follower.requestSync()
      await settle()
      const { logEndOffset } = follower
      expect(follower.durableEndOffset).toBe(logEndOffset)
      disk.crash()
      const again = openLog(disk).log
      expect([again.logEndOffset, stateOf(again)]).toEqual([logEndOffset, before])
      for (let epoch = 0; epoch <= LEADER_EPOCH; epoch++) {
        expect(again.endOffsetForEpoch(epoch)).toEqual(follower.endOffsetForEpoch(epoch))
      }
    })
  )
})

function fromLeader(offset: number, leaderEpoch: number, records = 1): Buffer {
  const { bytes } = makeBatch({ timestamps: Array.from({ length: records }, () => 1000) })
  stampOffsetAndEpoch(bytes, 0, offset, leaderEpoch)
  return bytes
}

test('a follower rejects batches that no valid leader log can contain', () => {
  const { log } = openLog(newDisk())
  const follow = (...batches: Buffer[]): string => {
    try {
      log.appendAsFollower(Buffer.concat(batches), 3, () => {})
      return 'taken'
    } catch (error) {
      if (!(error instanceof AppendError)) throw error
      return error.errorName
    }
  }
  expect(follow(fromLeader(0, 2), fromLeader(1, 2))).toBe('taken')
  const corrupted = fromLeader(2, 2)
  corrupted[70] = (corrupted[70] as number) ^ 1
  const wrong = {
    damaged: [corrupted],
    cut: [fromLeader(2, 2).subarray(0, 65)],
    'of an older epoch': [fromLeader(2, 1)],
    'of a newer epoch': [fromLeader(2, 4)],
    'there already': [fromLeader(1, 2)],
    'out of order': [fromLeader(3, 2), fromLeader(2, 2)]
  }
  for (const [what, batches] of Object.entries(wrong))
    expect([what, follow(...batches)]).toEqual([what, 'CORRUPT_MESSAGE'])
  expect(log.logEndOffset).toBe(2)
  expect(follow(fromLeader(2, 3))).toBe('taken')
})

test('a gap of any length is filled, and a segment holds no more offsets than its index can name', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  append(log)
  const far = 2 ** 33
  log.appendAsFollower(fromLeader(far, 0), 0, () => {})
  expect(log.logEndOffset).toBe(far + 1)
  expect(batchesIn(readAll(log))).toHaveLength(2)
  disk.kill()
  expect(openLog(disk).log.logEndOffset).toBe(far + 1)
})

test('an epoch without records does not claim the batches of an older epoch', () => {
  const { log } = openLog(newDisk())
  append(log, {}, { leaderEpoch: 5, origin: 'client' })
  log.assignEpochStartOffset(7)
  log.removeEmptyEpochs()
  log.appendAsFollower(fromLeader(1, 6), 8, () => {})
  expect([log.epochOf(0), log.epochOf(1), log.latestEpoch]).toEqual([5, 6, 6])
})

test('the first undecided offset is known for any earlier log end', () => {
  const { log } = openLog(newDisk())
  const begun = (producerId: number) => ({ producerId, baseSequence: 0, isTransactional: true })
  append(log)
  append(log, begun(1))
  append(log, begun(2))
  const { bytes, summary } = makeMarker(1, 0, 1)
  log.append(bytes, 0, bytes.length, summary, { leaderEpoch: 0, origin: 'coordinator' })
  expect([0, 1, 2, 3, 4].map(offset => log.undecidedAt(offset))).toEqual([-1, -1, 1, 1, 2])
})
