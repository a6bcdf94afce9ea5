import { setImmediate as nextTurn } from 'node:timers/promises'
import { BufferPool } from '@streambus/base'
import { ManualClock, SeededPrng } from '@streambus/testkit'
import { type ObjectStore, verifySegmentObject } from '@streambus/tiered-storage'
import { expect, test, vi } from 'vitest'
import { Leadership } from '../../src/replica/leadership.ts'
import { inlineUploads } from '../../src/tiered/bulk/bulk-uploads.ts'
import { uploadSegment } from '../../src/tiered/segment-transfer.ts'
import { type DueSegment, dueSegments, uploadLagOf } from '../../src/tiered/upload-lag.ts'
import { batchOf, newReplica } from '../replica/replication/replicas.ts'

const TIERING = { local: { retentionMs: -1, retentionBytes: -1 }, copyLagMs: 0, copyLagBytes: 0 }
const BATCH_BYTES = batchOf('x'.repeat(1_000_000)).length
/** The `bytesMin` with which batches are read directly from the file, or through the log. */
const BYTES_MIN = { file: 1, log: Number.POSITIVE_INFINITY }
const SOURCES = ['file', 'log'] as const

/** A leader with one closed segment of `count` batches. For the upload, each clock reading takes 1 ms. */
function leaderWith(count: number, valueBytes = 1_000_000, source: keyof typeof BYTES_MIN = 'log') {
  const clock = new ManualClock()
  const { disk, replica } = newReplica(clock, { tiering: TIERING, flushPolicy: 'os' })
  const leadership = new Leadership(replica, 0)
  const batch = batchOf('x'.repeat(valueBytes))
  replica.log.updateConfig({ ...replica.log.config, segmentBytes: count * batch.length, maxMessageBytes: batch.length })
  for (let at = 0; at <= count; at++) leadership.appendInternal(batch)
  const objects: Buffer[] = []
  const store = { put: async (_key, parts) => void objects.push(Buffer.concat(parts)) } as ObjectStore
  const turns: (() => void)[] = []
  let nowMs = 0
  const slow = { monotonicMs: () => nowMs++, after: (_ms: number, run: () => void) => turns.push(run) }
  const bulk = inlineUploads(disk, slow as never, { own: async () => ({ store, storeId: '' }) })
  const host = {
    bulk: { ...bulk, bytesMin: BYTES_MIN[source] },
    clock: slow as never,
    prng: new SeededPrng(1),
    buffers: new BufferPool(0),
    reporter: { corruptUploaded() {} }
  }
  /** `between` runs before each later turn of the event loop. */
  const upload = async (between = (): void => {}) => {
    const [due] = dueSegments(replica, clock.wallMs())
    const uploaded = uploadSegment(host, { store, storeId: '' }, leadership, due as DueSegment)
    uploaded.catch(() => {})
    await nextTurn()
    for (const turn of turns) {
      between()
      turn()
      await nextTurn()
    }
    return uploaded
  }
  return { clock, replica, leadership, objects, upload }
}

test.for(SOURCES)('up to 32 MiB are read from the %s in turns; the lag has the rest (KAFKA-19530)', async source => {
  const { clock, replica, objects, upload } = leaderWith(35, 1_000_000, source)
  expect(uploadLagOf(replica, clock.wallMs() + 60_000)).toEqual({ bytes: 35 * BATCH_BYTES, ms: 60_000 })
  let turns = 0
  const segment = await upload(() => void turns++)
  if (segment === null) throw new Error('nothing was uploaded')
  expect(segment).toMatchObject({ baseOffset: 0, endOffset: 33, sizeBytes: 33 * BATCH_BYTES, sequence: 0 })
  expect(turns).toBeGreaterThan(10)
  verifySegmentObject(objects[0] as Buffer, replica, segment)
  const { endOffset, sizeBytes } = segment
  replica.updateRemote({ startOffset: 0, endOffset, sequence: 1, leaderEpoch: 0, segments: [segment], sizeBytes })
  expect(uploadLagOf(replica, clock.wallMs())?.bytes).toBe(2 * BATCH_BYTES)
})

test.for<[string, (leadership: Leadership) => void]>([
  [
    'truncated',
    ({ replica }) => {
      replica.detachLeader()
      replica.truncateTo(3)
    }
  ],
  ['moved', ({ replica }) => replica.replaceLog(replica.log, replica.directory)],
  ['trimmed', leadership => void leadership.deleteRecordsBefore(1)],
  ['deleted', leadership => leadership.end('UNKNOWN_TOPIC_OR_PARTITION')]
])('nothing is uploaded from a log that is %s while it is read', async ([name, change]) => {
  const { leadership, objects, upload } = leaderWith(4)
  expect([await upload(() => change(leadership)), objects.length]).toEqual([null, 0])
  // The upload thread cannot see the change, so its object is stored, but is committed only after a trim.
  const direct = leaderWith(4, 1_000_000, 'file')
  const segment = await direct.upload(() => change(direct.leadership))
  expect(segment?.endOffset).toBe(name === 'trimmed' ? 4 : undefined)
})

test.for([
  { count: 3, valueBytes: 1_500_000 },
  { count: 1, valueBytes: 34_000_000 }
])('$count batches of $valueBytes bytes are one object', async ({ count, valueBytes }) => {
  const { replica, objects, upload } = leaderWith(count, valueBytes, 'file')
  const segment = await upload()
  expect(segment?.endOffset).toBe(count)
  verifySegmentObject(objects[0] as Buffer, replica, segment as NonNullable<typeof segment>)
})

test('a corrupt leader epoch is not uploaded: a sole replica corrects it, and any other resyncs', async () => {
  const { replica, objects, upload } = leaderWith(1, 10, 'file')
  const intact = await upload()
  const { disk, path } = replica.log.lookUp(segments => segments.use(0))
  disk.open(path).write([Buffer.of(4)], 15)
  expect([(await upload())?.lastEpoch, objects[1]]).toEqual([intact?.lastEpoch, objects[0]])
  replica.updateRoles({ index: 0, leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: [1, 2], isr: [1] }, 1)
  await expect(upload()).rejects.toThrow('leader epoch')
  expect([objects.length, replica.needsRepair]).toEqual([2, true])
})

test('an intact segment is not read through the log', async () => {
  const { replica, upload } = leaderWith(3, 300_000, 'file')
  const read = vi.spyOn(replica, 'read')
  expect([(await upload())?.endOffset, read.mock.calls.length]).toEqual([3, 0])
})

test('any corrupt byte has the same outcome whether the file or the log is read first', async () => {
  const outcomeOf = async (source: keyof typeof BYTES_MIN, position: number): Promise<unknown> => {
    const { replica, objects, upload } = leaderWith(3, 1, source)
    const { disk, path } = replica.log.lookUp(segments => segments.use(0))
    disk.open(path).write([Buffer.of(5)], position)
    return [await upload().catch(String), objects.map(object => object.toString('hex'))]
  }
  for (let position = 0; position < 3 * batchOf('x').length; position++)
    expect(await outcomeOf('file', position)).toEqual(await outcomeOf('log', position))
})
