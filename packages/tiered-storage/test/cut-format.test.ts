import { describe, expect, it } from 'vitest'
import { type Cut, cutKey, decodeCut, encodeCut } from '../src/cut-format.ts'

function sample(partitionCounts: readonly number[], metadataBytes: number): Cut {
  const topics = partitionCounts.map((length, topic) => {
    const partitions = Array.from({ length }, (_, index) => {
      const endOffset = 2 ** 40 + index
      const extent = { key: `packs/${topic}`, position: index, length: 70, baseOffset: 3, endOffset, crc: 2 ** 32 - 1 }
      return {
        startOffset: 5,
        endOffset,
        leaderEpoch: topic,
        extents: [extent],
        ...(index === 1 && { segmentRuns: [2, 9] }),
        ...(index > 0 && topic === 1 && { isPurged: true, committedOffset: 0 })
      }
    })
    return { name: `topic-${topic}`, topicId: `id-${topic}`, segmentBytes: 1024, partitions }
  })
  const metadata = Buffer.alloc(metadataBytes, 'metadata!')
  return { clusterId: 'cluster', storeId: 'store', atMs: 1_800_000_000_000, brokerIds: [1, 2], metadata, topics }
}

describe('the cut format', () => {
  it.each([
    [[], 0],
    [[1, 250, 49, 3], 70_000]
  ])('round-trips topics of %j partitions', (partitionCounts, metadataBytes) => {
    const cut = sample(partitionCounts, metadataBytes)
    expect(decodeCut(Buffer.concat(encodeCut(cut)))).toEqual(cut)
  })

  it('detects every flipped byte and every truncation', () => {
    const bytes = Buffer.concat(encodeCut(sample([2], 10)))
    for (let at = 0; at < bytes.length; at++) {
      const flipped = bytes.map((byte, index) => (index === at ? byte ^ 1 : byte))
      for (const corrupted of [flipped, bytes.subarray(0, at)])
        expect(() => decodeCut(corrupted)).toThrow(expect.objectContaining({ kind: 'corrupt' }))
    }
  })

  it('orders keys by sequence and term, not by time', () => {
    const keys = [
      { sequence: 9, term: 9, atMs: 3000 },
      { sequence: 9, term: 10, atMs: 2000 },
      { sequence: 10, term: 2, atMs: 1000 }
    ].map(cutKey)
    expect(keys.toSorted()).toEqual(keys)
  })
})
