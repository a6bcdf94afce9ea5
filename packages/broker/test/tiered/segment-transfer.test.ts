import { BufferPool } from '@streambus/base'
import { ManualClock, SeededPrng } from '@streambus/testkit'
import { type ObjectStore, verifySegmentObject } from '@streambus/tiered-storage'
import { expect, test } from 'vitest'
import { Leadership } from '../../src/replica/leadership.ts'
import { uploadSegment } from '../../src/tiered/segment-transfer.ts'
import { type DueSegment, dueSegments, uploadLagOf } from '../../src/tiered/upload-lag.ts'
import { batchOf, newReplica } from '../replica/replication/replicas.ts'

const TIERING = { local: { retentionMs: -1, retentionBytes: -1 }, copyLagMs: 0, copyLagBytes: 0 }
const BATCH_BYTES = batchOf('x'.repeat(1_000_000)).length

/** A leader with one closed segment of `count` batches. For the upload, each clock reading takes 1 ms. */
function leaderWith(count: number, valueBytes = 1_000_000) {
  const clock = new ManualClock()
  const { replica } = newReplica(clock, { tiering: TIERING, flushPolicy: 'os' })
  const leadership = new Leadership(replica, 0)
  const batch = batchOf('x'.repeat(valueBytes))
  replica.log.updateConfig({ ...replica.log.config, segmentBytes: count * batch.length, maxMessageBytes: batch.length })
  for (let at = 0; at <= count; at++) leadership.appendInternal(batch)
  const objects: Buffer[] = []
  const store = { put: async (_key, parts) => void objects.push(Buffer.concat(parts)) } as ObjectStore
  const turns: (() => void)[] = []
  let nowMs = 0
  const slow = { monotonicMs: () => nowMs++, after: (_ms: number, run: () => void) => turns.push(run) }
  const host = {
    clock: slow as never,
    prng: new SeededPrng(1),
    buffers: new BufferPool(0),
    probe: { corruptUploaded() {} }
  }
  /** `between` runs before each later turn of the event loop. */
  const upload = (between = (): void => {}) => {
    const [due] = dueSegments(replica, clock.wallMs())
    const uploaded = uploadSegment(host, { store, storeId: '' }, leadership, due as DueSegment)
    for (const turn of turns) {
      between()
      turn()
    }
    return uploaded
  }
  return { clock, replica, leadership, objects, upload }
}

test('an object ends before 32 MiB and is read over many turns, and the lag counts the rest (KAFKA-19530)', async () => {
  const { clock, replica, objects, upload } = leaderWith(35)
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
  ['truncated', ({ replica }) => replica.truncateTo(3)],
  ['moved', ({ replica }) => replica.replaceLog(replica.log, replica.directory)],
  ['trimmed', leadership => void leadership.deleteRecordsBefore(1)],
  ['deleted', leadership => leadership.end('UNKNOWN_TOPIC_OR_PARTITION')]
])('nothing is uploaded from a log that is %s while it is read', async ([, change]) => {
  const { leadership, objects, upload } = leaderWith(4)
  expect([await upload(() => change(leadership)), objects.length]).toEqual([null, 0])
})

test.for([
  { count: 3, valueBytes: 1_500_000 },
  { count: 1, valueBytes: 34_000_000 }
])('$count batches of $valueBytes bytes are one object', async ({ count, valueBytes }) => {
  const { replica, objects, upload } = leaderWith(count, valueBytes)
  const segment = await upload()
  expect(segment?.endOffset).toBe(count)
  verifySegmentObject(objects[0] as Buffer, replica, segment as NonNullable<typeof segment>)
})

test('a corrupt leader epoch is not uploaded: a sole replica corrects it, and any other resyncs', async () => {
  const { replica, objects, upload } = leaderWith(1, 10)
  const intact = await upload()
  const { disk, path } = replica.log.lookUp(segments => segments.use(0))
  disk.open(path).write([Buffer.of(4)], 15)
  expect([(await upload())?.lastEpoch, objects[1]]).toEqual([intact?.lastEpoch, objects[0]])
  replica.updateRoles({ index: 0, leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: [1, 2], isr: [1] }, 1)
  await expect(upload()).rejects.toThrow('leader epoch')
  expect([objects.length, replica.needsRepair]).toEqual([2, true])
})
