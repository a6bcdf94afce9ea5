// Replicas compact independently, but must give consumers the same view, however far a follower has lagged.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { CompactionRunner } from '../../../src/replica/log-dirs/cleaner/runner.ts'
import { BROKERS, CompactedPartition, DIRECTORY } from './compacted-partition.ts'
import { EMPTY_RESPONSE, rolesOf } from './replicas.ts'

const PRODUCER = 7

/** Broker 3 has a value and an open transaction; it misses the tombstone and the abort marker. */
async function withLaggingReplica(): Promise<CompactedPartition> {
  const partition = new CompactedPartition()
  await partition.write('deleted', 'old')
  await partition.write('aborted', 'never', PRODUCER)
  await partition.fetch(3)
  await partition.endTransaction(PRODUCER, false)
  await partition.write('deleted', null)
  await partition.write('later', 'fine', PRODUCER)
  await partition.endTransaction(PRODUCER, true)
  return partition
}

describe('tombstones and markers', () => {
  const KEPT = ['marker', 'deleted=null', 'later=fine', 'marker']

  test('stay on the leader and on followers until the last replica has them', async () => {
    const partition = await withLaggingReplica()
    for (const id of [1, 2]) await partition.purge(id, [2])
    expect([partition.records(1), partition.records(2)]).toEqual([KEPT, KEPT])
    // Everything else is still compacted.
    expect(partition.node(2).firstDirtyOffset).toBe(partition.node(2).replica.log.activeSegment.baseOffset)
    for (const id of BROKERS) await partition.purge(id, [3, 2])
    for (const id of BROKERS) expect(partition.records(id)).toEqual(['later=fine', 'marker'])
    expect(partition.events).toEqual([])
  })

  test('stay after a failover and a restart, while the leader knows nothing of a replica', async () => {
    const partition = await withLaggingReplica()
    await partition.fetch(2)
    partition.elect(2)
    partition.restart(2)
    await partition.purge(2, [1])
    expect(partition.records(2)).toEqual(KEPT)
  })

  test('a replica that was unassigned while they were removed resyncs, also from a later copy', async () => {
    const partition = await withLaggingReplica()
    partition.assign([1])
    await partition.purge(1, [])
    partition.assign([1, 2])
    await partition.fetch(2)
    partition.elect(2)
    partition.restart(2)
    partition.assign(BROKERS)
    await partition.fetch(3)
    expect([partition.events, partition.view(3)]).toEqual([['resynced 3'], { later: 'fine' }])
  })

  test('a corrupt purged-offset file counts as the high watermark', async () => {
    const partition = await withLaggingReplica()
    partition.assign([1])
    await partition.purge(1, [])
    partition.restart(1, ({ disk }) => disk.open(`${DIRECTORY}/purged-offset`).write([Buffer.from('9')], 4))
    partition.assign(BROKERS)
    await partition.fetch(3)
    expect([partition.events, partition.view(3)]).toEqual([['resynced 3'], { later: 'fine' }])
  })

  test('a half-copied replica resyncs when a leader takes over that has removed them', async () => {
    const partition = await withLaggingReplica()
    await partition.purge(2, [3, 2])
    partition.wipe(3)
    await partition.fetch(3, 2)
    partition.elect(2)
    await partition.fetch(3)
    expect([partition.events, partition.view(3)]).toEqual([['resynced 3'], { later: 'fine' }])
  })

  test('a round that would remove them is discarded when a new replica starts to copy meanwhile', async () => {
    const partition = await withLaggingReplica()
    partition.assign([1])
    await partition.pad()
    await partition.compact(1)
    await partition.pad()
    await partition.compact(1, inner => ({ ...inner, run: job => (partition.assign([1, 2]), inner.run(job)) }))
    expect(partition.records(1)).toEqual(KEPT)
  })
})

describe('a follower whose log is reset during a compaction round', () => {
  test.each(['before', 'after'])('%s the round reads it neither crashes nor counts as compacted', async when => {
    const partition = new CompactedPartition()
    for (const key of 'abcdef') await partition.write(key, 'only')
    await partition.fetch(2)
    const node = partition.node(2)
    const resetting = (inner: CompactionRunner): CompactionRunner => ({
      ...inner,
      async run(job) {
        if (when === 'before') node.replica.truncateFullyAndStartAt(0)
        const result = await inner.run(job)
        node.replica.truncateFullyAndStartAt(0)
        return result
      }
    })
    await partition.compact(2, resetting)
    expect([partition.events, node.firstDirtyOffset]).toEqual([[], -1])
  })
})

describe('fillers', () => {
  /** Broker 3 ends at offset 4, and broker 2 has copied a gap around it. */
  async function withGap(beforeGapEnds: (partition: CompactedPartition) => void): Promise<CompactedPartition> {
    const partition = new CompactedPartition()
    await partition.write('first', 'kept')
    await partition.pad()
    await partition.fetch(3)
    beforeGapEnds(partition)
    await partition.purge(1, [])
    await partition.fetch(2)
    partition.elect(2)
    return partition
  }

  test("a follower whose log ends inside the leader's filler catches up", async () => {
    const partition = await withGap(() => {})
    await partition.fetch(3)
    expect([partition.events, partition.node(3).replica.highWatermark]).toEqual([[], 13])
  })

  test('a filler that starts an epoch early neither stalls a follower nor rewinds a consumer', async () => {
    const partition = await withGap(each => each.elect(1))
    const { replica } = partition.leadership
    expect(replica.log.endOffsetForEpoch(1).endOffset).toBe(1)
    expect(replica.epochEndForConsumers(1).endOffset).toBeGreaterThanOrEqual(4)
    await partition.fetch(3)
    expect([partition.events, partition.node(3).replica.highWatermark]).toEqual([['truncated 3'], 13])
  })

  test('a leader that rebuilt its epochs after compaction still truncates an uncommitted tail', async () => {
    const partition = new CompactedPartition()
    await partition.write('first', 'kept')
    await partition.fetch(2)
    partition.append('uncommitted', 'never')
    partition.elect(2)
    await partition.purge(2, [])
    partition.restart(2, ({ disk }) => disk.unlink(`${DIRECTORY}/leader-epoch-checkpoint`))
    await partition.fetch(1)
    expect(partition.view(1)).toEqual({ first: 'kept' })
  })
})

describe('a leader that lacks committed records', () => {
  async function withEmptyLeader(prepare: (partition: CompactedPartition) => void = () => {}) {
    const partition = new CompactedPartition()
    await partition.write('a', '1')
    prepare(partition)
    await partition.write('b', '2')
    await partition.fetch(2)
    partition.wipe(1)
    return partition
  }

  test.each([0, 1, 5])('truncates no follower, with %i new records', async count => {
    const partition = await withEmptyLeader()
    for (let i = 0; i < count; i++) await partition.write('new', String(i))
    await partition.fetch(2)
    expect([partition.events, partition.view(2)]).toEqual([['contradicted 2'], { a: '1', b: '2' }])
  })

  test('is not excused by an earlier unclean election', async () => {
    const partition = await withEmptyLeader(each => each.elect(1, { isUnclean: true }))
    await partition.fetch(2)
    expect([partition.events, partition.view(2)]).toEqual([['contradicted 2'], { a: '1', b: '2' }])
  })

  test('after an unclean election, followers get back what the lost records had superseded', async () => {
    const partition = new CompactedPartition()
    await partition.write('key', 'old')
    await partition.write('other', 'kept')
    await partition.fetch(3)
    await partition.write('key', 'lost')
    await partition.purge(1, [])
    partition.elect(3, { isUnclean: true })
    await partition.fetch(1)
    expect(partition.view(1)).toEqual({ key: 'old', other: 'kept' })
  })

  test('after an unclean election, a follower whose log starts above the leader’s end catches up', async () => {
    const partition = new CompactedPartition()
    await partition.pad()
    partition.leadership.deleteRecordsBefore(3)
    partition.elect(3, { isUnclean: true })
    await partition.write('new', 'kept')
    await partition.fetch(1)
    expect(partition.view(1)).toEqual({ new: 'kept' })
  })

  test.each([0, 2])('neither sends nor serves across its lost segment at offset %i', async lostOffset => {
    const partition = new CompactedPartition()
    for (const key of 'abcdef') await partition.write(key, 'value')
    await partition.fetch(2)
    partition.restart(1, ({ disk }) => disk.unlink(`${DIRECTORY}/${String(lostOffset).padStart(20, '0')}.log`))
    await partition.write('g', 'value')
    const read = { fromOffset: lostOffset, bytesMax: 1_000, minOneBatch: true }
    expect(() => partition.leadership.read(read, 'uncommitted')).toThrow('are missing from its files')
    await expect(partition.fetch(3)).rejects.toThrow('are missing from its files')
    expect(partition.node(3).replica.log.logEndOffset).toBe(lostOffset)
    await partition.fetch(2)
    expect(Object.keys(partition.view(2)).join('')).toBe('abcdefg')
  })
})

describe('a replica that loses its log start file', () => {
  const lose = (partition: CompactedPartition, id: number): number => {
    partition.restart(id, ({ disk }) => disk.unlink(`${DIRECTORY}/log-start-offset`))
    return partition.node(id).replica.log.logStartOffset
  }

  test('keeps the log start of DeleteRecords, as leader and as follower', async () => {
    const partition = new CompactedPartition()
    await partition.pad()
    await partition.fetch(2)
    partition.leadership.deleteRecordsBefore(1)
    partition.node(2).following?.accept({ ...EMPTY_RESPONSE, highWatermark: 3, logStartOffset: 1 })
    expect([lose(partition, 1), lose(partition, 2)]).toEqual([1, 1])
  })

  test('does not return to a log start from before its log was reset', async () => {
    const partition = new CompactedPartition()
    await partition.pad()
    partition.leadership.deleteRecordsBefore(1)
    partition.node(1).replica.truncateFullyAndStartAt(0)
    await partition.pad()
    expect(lose(partition, 1)).toBe(0)
  })
})

test('a leader withholds a corrupt batch while another replica is assigned', async () => {
  const partition = new CompactedPartition()
  await partition.write('key', 'value')
  partition.restart(1, ({ disk }) => disk.open(`${DIRECTORY}/${'0'.repeat(20)}.log`).write([Buffer.from('!')], 72))
  const { leadership } = partition
  leadership.replica.updateRoles({ ...rolesOf([1]), index: 0 }, 1)
  const read = { fromOffset: 0, bytesMax: 1_000, minOneBatch: true }
  expect(() => leadership.read(read, 'uncommitted')).toThrow('is corrupt')
})

test('compaction does not copy a batch whose base offset, which no CRC covers, is corrupt', async () => {
  const partition = new CompactedPartition()
  for (const key of 'abcdef') await partition.write(key, 'value')
  partition.restart(1, ({ disk }) => disk.open(`${DIRECTORY}/${'0'.repeat(20)}.log`).write([Buffer.of(64)], 7))
  await partition.compact(1)
  expect([partition.events, partition.node(1).firstDirtyOffset]).toEqual([['compaction failed 1'], -1])
})

const BROKER = fc.constantFrom(...BROKERS)
const WRITE = fc.record({ key: fc.constantFrom('a', 'b', 'c'), isTombstone: fc.boolean() })
const STEP = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('write' as const), write: WRITE }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('transaction' as const),
      write: WRITE,
      isCommit: fc.boolean(),
      id: BROKER
    })
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('fetch' as const), id: BROKER, responses: fc.nat(6) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('compact' as const, 'purge' as const), id: BROKER }) },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constantFrom(
        'elect' as const,
        'restart' as const,
        'wipe' as const,
        'reassign' as const,
        'wait' as const
      ),
      id: BROKER
    })
  }
)
type Step = typeof STEP extends fc.Arbitrary<infer T> ? T : never

async function take(partition: CompactedPartition, step: Step, model: Map<string, string>): Promise<void> {
  if (step.kind === 'write' || step.kind === 'transaction') {
    const { key, isTombstone } = step.write
    const value = isTombstone ? null : String(partition.leadership.replica.log.logEndOffset)
    await partition.write(key, value, step.kind === 'write' ? -1 : PRODUCER)
    if (step.kind === 'transaction') {
      await partition.fetch(step.id)
      await partition.endTransaction(PRODUCER, step.isCommit)
      if (!step.isCommit) return
    }
    return void (value === null ? model.delete(key) : model.set(key, value))
  }
  const { id } = step
  const { replicas, leaderId } = partition
  if (step.kind === 'fetch') await partition.fetch(id, step.responses)
  else if (step.kind === 'compact') await partition.compact(id)
  else if (step.kind === 'purge') await partition.purge(id, id === leaderId ? [] : BROKERS)
  else if (step.kind === 'wait') partition.wait(2)
  else if (step.kind === 'restart') partition.restart(id)
  else if (id === leaderId) return
  else if (step.kind === 'wipe') partition.wipe(id)
  else if (step.kind === 'reassign') {
    partition.assign(replicas.includes(id) ? replicas.filter(each => each !== id) : [...replicas, id])
  } else if (replicas.includes(id)) {
    await partition.fetch(id)
    partition.append('uncommitted', 'never')
    partition.elect(id)
  }
}

test('every replica ends with the same read_committed view, whatever happened to it', async () => {
  const property = fc.property(fc.array(STEP, { maxLength: 40, size: 'max' }), async steps => {
    const partition = new CompactedPartition()
    partition.purgeWaitMsMax = 1
    const model = new Map<string, string>()
    for (const step of steps) await take(partition, step, model)
    partition.assign(BROKERS)
    await partition.pad()
    for (const id of BROKERS) await partition.fetch(id)
    const { logEndOffset } = partition.leadership.replica.log
    for (const id of BROKERS) {
      expect(partition.view(id)).toEqual(Object.fromEntries(model))
      expect(partition.node(id).replica.lastStableOffset).toBe(logEndOffset)
    }
    expect(partition.events.filter(event => !/^(truncated|resynced)/.test(event))).toEqual([])
  })
  await fc.assert(property)
})

describe('a round that skips a segment for lack of space', () => {
  /** Enough for the files of one cleaned segment with a small batch. */
  const spareBytes = 5 * 4096 + 100
  const short = (inner: CompactionRunner): CompactionRunner => ({
    ...inner,
    run: job => inner.run({ ...job, input: { ...job.input, spareBytes } })
  })
  const LARGE = 'x'.repeat(50)

  test('does not start the retention of a tombstone whose deleted record is still readable', async () => {
    const partition = new CompactedPartition()
    partition.assign([1])
    await partition.write('large', LARGE)
    await partition.write('k', 'v')
    await partition.write('k', null)
    for (let count = 0; count < 3; count++) await partition.pad()
    await partition.compact(1, short)
    expect(partition.records(1)).toContain('k=v')
    await partition.compact(1)
    expect(partition.records(1)).toEqual([`large=${LARGE}`, 'k=null'])
  })

  test.each(['deleted', 'aborted'])('frees later ones, and a record in it that is %s stays so', async fate => {
    const partition = new CompactedPartition()
    partition.assign([1])
    await partition.write('large', LARGE)
    await partition.write('k', 'v', fate === 'aborted' ? PRODUCER : -1)
    if (fate === 'aborted') await partition.endTransaction(PRODUCER, false)
    else await partition.write('k', null)
    for (let count = 0; count < 3; count++) await partition.pad()
    const { log } = partition.node(1).replica
    const { sizeBytes } = log
    for (let round = 0; round < 4; round++) await partition.compact(1, short)
    expect(log.sizeBytes).toBeLessThan(sizeBytes)
    expect(partition.records(1)).toContain('k=v')
    expect(partition.view(1)).toEqual({ large: LARGE })
    await partition.purge(1, [])
    expect(partition.records(1)).not.toContain('k=v')
    expect(partition.view(1)).toEqual({ large: LARGE })
  })
})
