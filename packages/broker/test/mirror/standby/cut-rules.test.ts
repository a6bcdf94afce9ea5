import { expect, test } from 'vitest'
import { MirrorTable } from '../../../src/metadata/mirror-table.ts'
import type { TopicImage } from '../../../src/metadata/records.ts'
import { cutRecords, findBlocker } from '../../../src/mirror/standby/cut-rules.ts'
import { initialCut } from '../../../src/rpc/mirror/cut-shapes.ts'

/** One partition whose stored cut ends at 10, and whose source began leader epoch 4 at offset 30. */
function imageOf(state = 'mirroring') {
  const topic = { id: 't', name: 'orders', mirror: { state }, cut: initialCut([10]) } as TopicImage
  const mirrors = new MirrorTable()
  mirrors.apply({
    type: 'mirror-partition',
    topicId: 't',
    index: 0,
    source: { epochs: [{ epoch: 4, offset: 30, localEpoch: 0 }], safePoints: [] }
  })
  return { mirrors, topicById: () => topic }
}

function cutAt(endOffset: number, stableOffset = endOffset) {
  return [{ topicId: 't', cut: { ...initialCut([endOffset]), stableOffsets: [stableOffset] }, leaderEpochs: [3] }]
}

test.each([
  ['copied', 'store', 20, { highWatermark: 20, consistentOffset: 20 }],
  ['followed by a clean election', 'store', 30, { highWatermark: 40, consistentOffset: 0 }],
  ['unchanged in an offline partition', 'store', 10, undefined],
  ['changed in an offline partition', 'wait', 20, undefined],
  ['not committed', 'wait', 20, { highWatermark: 19, consistentOffset: 0 }],
  ['possibly compacted', 'wait', 20, { highWatermark: 20, consistentOffset: null }],
  ['newer than the last fetch', 'wait', 20, { highWatermark: 20, consistentOffset: 0, confirmedAgeMs: 1 }],
  ['overtaken by compaction', 'discard', 20, { highWatermark: 25, consistentOffset: 21 }],
  ['rewritten by an unclean election', 'discard', 31, { highWatermark: 40, consistentOffset: 0 }],
  ['below the stored cut', 'discard', 9, { highWatermark: 40, consistentOffset: 0 }]
])('a cut that is %s: %s', (_, decision, endOffset, progress) => {
  const blocker = findBlocker(imageOf(), cutAt(endOffset), () => progress)
  expect(blocker?.isPermanent).toBe(decision === 'store' ? undefined : decision === 'discard')
})

test.each(['failed', 'promoting', 'promoted'])('a %s topic keeps its cut, and delays no other topic', state => {
  expect(findBlocker(imageOf(state), cutAt(20), () => undefined)).toBeNull()
  expect(cutRecords(imageOf(state), cutAt(20))).toEqual([])
})

test('the last stable offset never decreases, and an unchanged cut is not stored', () => {
  expect(cutRecords(imageOf(), cutAt(20, 5))).toMatchObject([{ cut: { endOffsets: [20], stableOffsets: [10] } }])
  expect(cutRecords(imageOf(), cutAt(10, 5))).toEqual([])
})

test('a cut is discarded if the copy has skipped records that the source still had at the cut', () => {
  const image = imageOf()
  const source = { epochs: [], safePoints: [], missed: { fromOffset: 15, untilOffset: 20 } }
  image.mirrors.apply({ type: 'mirror-partition', topicId: 't', index: 0, source })
  const progressOf = () => ({ highWatermark: 20, consistentOffset: 20 })
  expect(findBlocker(image, cutAt(20), progressOf)?.isPermanent).toBe(true)
  const afterDeletion = cutAt(20).map(each => ({ ...each, cut: { ...each.cut, startOffsets: [20] } }))
  expect(findBlocker(image, afterDeletion, progressOf)).toBeNull()
})

test("a new leader's cut is discarded if the copy has later records of an earlier leader", () => {
  const cut = cutAt(35).map(each => ({ ...each, leaderEpochs: [5] }))
  expect(findBlocker(imageOf(), cut, () => ({ highWatermark: 36, consistentOffset: 0 }))?.isPermanent).toBe(true)
  expect(findBlocker(imageOf(), cut, () => ({ highWatermark: 35, consistentOffset: 0 }))).toBeNull()
})
