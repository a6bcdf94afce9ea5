// The remote log of a restored broker backup, when a segment has records from after the backup.
import fs from 'node:fs'
import { SegmentObjectBuilder, segmentKey } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test } from 'vitest'
import { batchAt, TOPIC_ID } from './built-cut.ts'
import { copiedMetadata, reconcileRemoteLogs } from './parts.ts'
import { testStore } from './test-store.ts'
import { place } from './tiered-topic.ts'

const PARTITION = { topic: 'orders', topicId: TOPIC_ID, index: 0 }

/** The leader epoch of each offset in the only segment. */
const EPOCHS = [1, 1, 2, 5]

async function tieredPartition(activeOffset: number) {
  const [directory, { url }] = [place(), await testStore()]
  fs.mkdirSync(`${directory}/orders-0`)
  fs.writeFileSync(`${directory}/orders-0/${String(activeOffset).padStart(20, '0')}.log`, '')
  const builder = new SegmentObjectBuilder(PARTITION, 0)
  for (const [offset, leaderEpoch] of EPOCHS.entries()) builder.add(batchAt(offset, { leaderEpoch }))
  const { parts, summary } = builder.finish([])
  const segment = { ...summary, sequence: 0, nonce: 1 }
  const store = await openStore(url)
  onTestFinished(() => store.close())
  const key = segmentKey(PARTITION, segment)
  await store.put(key, parts)
  const bounds = { startOffset: 0, endOffset: EPOCHS.length, sequence: 1, leaderEpoch: 5 }
  const adopt = async (ownUrl = url, earlier: { origin?: string } = {}) => {
    const log = { ...bounds, segments: [{ ...segment, ...earlier }], sizeBytes: segment.sizeBytes }
    const options = { directories: [directory], url: ownUrl, metadata: copiedMetadata, onBytes() {} }
    return (await reconcileRemoteLogs([{ ...PARTITION, log }], options)).logs[0]?.log.segments
  }
  return { adopt, url, store, key }
}

test.each([1, 2, 3, 4])('a segment that ends at offset %i has the epoch of its last record', async endOffset => {
  const { adopt } = await tieredPartition(endOffset)
  expect(await adopt()).toMatchObject([{ endOffset, lastEpoch: EPOCHS[endOffset - 1] }])
})

test('the epoch is read from an earlier store if the broker had not copied the segment', async () => {
  const { adopt, url } = await tieredPartition(2)
  expect(await adopt((await testStore()).url, { origin: url })).toMatchObject([{ lastEpoch: 1 }])
})

test('a corrupt index does not fail the restore', async () => {
  const { adopt, store, key } = await tieredPartition(2)
  await store.put(key, [(await store.get(key)).fill(0)])
  expect(await adopt()).toMatchObject([{ endOffset: 2, lastEpoch: 5 }])
})
