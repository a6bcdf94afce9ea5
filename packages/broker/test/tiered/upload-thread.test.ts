// Uploads in the real thread, to a directory and to a mock of S3.
import fs from 'node:fs'
import { pathToFileURL } from 'node:url'
import { WorkerThread } from '@streambus/base/node'
import { stampOffsetAndEpoch } from '@streambus/protocol/records'
import { ManualClock, tempDir } from '@streambus/testkit'
import {
  type SegmentSummary,
  StoreError,
  type StoreRequest,
  verifySegmentObject,
  writeOwner
} from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MOCK_KEYS, MockS3 } from '../../../../tests/sim/kit/mock-s3.ts'
import { workerUploads } from '../../src/tiered/bulk/bulk-uploads.ts'
import { batchOf, TOPIC_ID } from '../replica/replication/replicas.ts'

test.for(['file', 's3'])("the thread uploads only to the cluster's %s store, and reports its requests", async kind => {
  for (const [name, value] of Object.entries(MOCK_KEYS)) vi.stubEnv(name, value)
  const [directory, mock] = [tempDir('upload'), await new MockS3().start()]
  const store = await openStore(kind === 's3' ? mock.url('p') : pathToFileURL(`${directory.path}/store`).href)
  const requests: StoreRequest[] = []
  const bulk = workerUploads(request => void requests.push(request), new ManualClock())
  onTestFinished(() => {
    bulk.stop()
    store.close()
    mock.stop()
    directory.remove()
  })
  const batch = batchOf('x'.repeat(700_000))
  const path = `${directory.path}/segment.log`
  stampOffsetAndEpoch(batch, 0, 0, 3)
  fs.writeFileSync(path, batch)
  const epochs = [{ epoch: 3, endOffset: 1 }]
  const range = { path, position: 0, length: batch.length, baseOffset: 0, endOffset: 1, epochs }
  const target = { url: store.url, storeId: 'v2:own', key: 'segment' }
  const job = { target, partition: { topicId: TOPIC_ID, index: 0 }, baseOffset: 0, range, aborted: [] }

  await expect(bulk.putSegment(job)).rejects.toThrow(StoreError)
  await writeOwner(store, { clusterId: 'cluster', storeId: target.storeId })
  await expect(bulk.putSegment({ ...job, target: { ...target, storeId: 'v2:other' } })).rejects.toThrow('cluster.json')

  const summary = (await bulk.putSegment(job)) as SegmentSummary
  verifySegmentObject(await store.get('segment'), job.partition, summary)
  const puts = requests.filter(({ operation, outcome }) => operation === 'put' && outcome === 'ok')
  expect(puts).toMatchObject([{ bytes: batch.length + summary.indexBytes }])

  const crc = (await bulk.checkRange({ range, seed: 9 })) as number
  const head = Buffer.from('head')
  await bulk.putPack({ target: { ...target, key: 'pack' }, parts: [head, { ...range, seed: 9, crc }] })
  expect((await store.get('pack')).equals(Buffer.concat([head, batch]))).toBe(true)

  fs.rmSync(path)
  expect(await bulk.putSegment(job)).toBeNull()
})

test.for(['putSegment', 'checkRange'] as const)(
  'a thread that fails in %s gets no range for ten minutes',
  async task => {
    const clock = new ManualClock()
    const bulk = workerUploads(() => {}, clock)
    const { bytesMin } = bulk
    vi.spyOn(WorkerThread.prototype, 'call')
      .mockRejectedValueOnce(new StoreError('unavailable', 'outage'))
      .mockRejectedValueOnce(new Error('cannot start'))
    await expect(bulk[task]({} as never)).rejects.toThrow('outage')
    expect(bulk.bytesMin).toBe(bytesMin)
    await expect(bulk[task]({} as never)).rejects.toThrow('cannot start')
    expect(bulk.bytesMin).toBe(Number.POSITIVE_INFINITY)
    clock.advance(600_000)
    expect(bulk.bytesMin).toBe(bytesMin)
  }
)
