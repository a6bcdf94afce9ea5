// What the continuous backup does with corrupt header fields that no CRC covers.
import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { Leadership } from '../../../src/replica/leadership.ts'
import { BackupHold } from '../../../src/tiered/backup/backup-hold.ts'
import { type PackOptions, writePacks } from '../../../src/tiered/backup/pack-writer.ts'
import { inlineUploads } from '../../../src/tiered/bulk/bulk-uploads.ts'
import { batchOf, newReplica, TOPIC_ID } from '../../replica/replication/replicas.ts'

/** A sole replica with 30 batches of one record, ten in each segment. */
function soleReplica(storedEpoch = 0, bytesMin = 1) {
  const clock = new ManualClock()
  const { replica } = newReplica(clock, { flushPolicy: 'os' })
  const leadership = new Leadership(replica, storedEpoch)
  const batch = batchOf('value')
  replica.log.updateConfig({ ...replica.log.config, segmentBytes: 10 * batch.length })
  for (let count = 0; count < 30; count++) leadership.appendInternal(batch)
  BackupHold.set('attempt', replica, 0)
  const partitions = { leaderById: () => leadership }
  const range = { topicId: TOPIC_ID, index: 0, leaderEpoch: 0, purgeLimit: 0 }
  const { disk, path } = replica.log.lookUp(segments => segments.use(0))
  const packs: string[] = []
  const store = { put: async (_: string, parts: Buffer[]) => void packs.push(Buffer.concat(parts).toString('hex')) }
  const bulk = {
    ...inlineUploads(disk, clock, { own: async () => ({ store: store as never, storeId: '' }) }),
    bytesMin
  }
  const options = { clock, partitions, bulk, store, storeId: '', attemptId: 'attempt', keys: ['pack'] }
  return {
    replica,
    bulk,
    packs,
    corruptOffset2: (at: number, byte: number) => disk.open(path).write([Buffer.of(byte)], 2 * batch.length + at),
    zeroBaseOffset(offset: number) {
      const segment = replica.log.lookUp(segments => segments.use(Math.floor(offset / 10)))
      disk.open(segment.path).write([Buffer.alloc(8)], (offset % 10) * batch.length)
    },
    packFrom: async (fromOffset: number, untilOffset = 30) =>
      (await writePacks(options as unknown as PackOptions, [{ ...range, fromOffset, untilOffset }]))[0]
  }
}

test.each([
  ['a lower base offset', 7, 0, 3],
  ['a higher base offset', 7, 6, 7],
  ['a base offset in a later segment', 7, 18, 10],
  ['a base offset beyond the log end', 4, 1, 10],
  ['another magic byte', 16, 3, 10]
])('the remedy for a batch with %s names an offset from which the backup continues', async (_, at, byte, offset) => {
  const { corruptOffset2, packFrom } = soleReplica()
  corruptOffset2(at, byte)
  expect((await packFrom(0))?.problem?.message).toContain(`before offset ${offset},`)
  expect((await packFrom(offset))?.extent).toMatchObject({ baseOffset: offset, endOffset: 30 })
})

test('a corrupt leader epoch is corrected in the pack', async () => {
  const { corruptOffset2, packFrom } = soleReplica()
  const intact = await packFrom(0)
  corruptOffset2(15, 4)
  expect(await packFrom(0)).toEqual(intact)
})

test('a base offset that has moved beyond the end of the cut is not taken for a gap', async () => {
  const { corruptOffset2, packFrom } = soleReplica()
  corruptOffset2(7, 6)
  expect((await packFrom(0, 5))?.problem?.message).toContain('the batch at offset 2 has an invalid header')
})

test.each([2, 9, 10, 29])(
  'a range that starts at offset %i, whose base offset is too low, is rejected',
  async offset => {
    const { zeroBaseOffset, packFrom } = soleReplica()
    zeroBaseOffset(offset)
    const packed = await packFrom(offset)
    expect(packed?.extent).toBeNull()
    expect(packed?.problem?.message).toContain(`the batch at offset ${offset} has an invalid header`)
    const remedyOffset = Number(packed?.problem?.message.match(/before offset (\d+)/)?.[1])
    expect(remedyOffset).toBeLessThanOrEqual(offset + 2)
    if (remedyOffset < 30) expect((await packFrom(remedyOffset))?.problem).toBeNull()
  }
)

test("an epoch above the leader's is corrected although the epoch cache has it too", async () => {
  expect(await soleReplica(64).packFrom(0)).toEqual(await soleReplica().packFrom(0))
})

const BATCH_BYTES = batchOf('value').length

test('only small ranges are read through the log, and the pack is the same', async () => {
  const [mixed, fromLog] = [soleReplica(0, 5 * BATCH_BYTES), soleReplica(0, Number.POSITIVE_INFINITY)]
  const read = vi.spyOn(mixed.replica, 'read')
  expect([await mixed.packFrom(8, 23), mixed.packs]).toEqual([await fromLog.packFrom(8, 23), fromLog.packs])
  expect(read.mock.calls.map(([{ fromOffset }]) => fromOffset)).toEqual([8, 20])
})

test('any corrupt byte has the same outcome whether the file or the log is read first', async () => {
  const outcomeOf = async (bytesMin: number, position: number): Promise<unknown> => {
    const { corruptOffset2, packFrom, packs } = soleReplica(0, bytesMin)
    corruptOffset2(position, 5)
    return [await packFrom(2, 5), packs]
  }
  for (let position = 0; position < 3 * BATCH_BYTES; position++)
    expect(await outcomeOf(1, position)).toEqual(await outcomeOf(Number.POSITIVE_INFINITY, position))
})

test('a file that changes after its check fails the upload, and a hold that is lost during it fails the range', async () => {
  const packWith = (change: (fixture: ReturnType<typeof soleReplica>) => void) => {
    const fixture = soleReplica()
    const tasks = { ...fixture.bulk }
    fixture.bulk.checkRange = job => tasks.checkRange(job).finally(() => change(fixture))
    return fixture.packFrom(0, 10)
  }
  await expect(packWith(({ corruptOffset2 }) => corruptOffset2(BATCH_BYTES - 2, 0))).rejects.toThrow('was changed')
  const packed = await packWith(({ replica }) => BackupHold.set('next', replica, 0))
  expect(packed?.problem?.message).toBe('the upload has taken too long')
})
