// Builds cuts (backup points), packs (their record data) and remote segments without a broker, for restore tests.
import { crc32 } from 'node:zlib'
import { RecordBatchBuilder, readBaseOffset, readLastOffset } from '@streambus/protocol/records'
import {
  type CutPartition,
  cutKey,
  type Extent,
  encodeCut,
  type ObjectStore,
  packKey,
  SegmentObjectBuilder,
  segmentKey
} from '@streambus/tiered-storage'
import type { RemoteSegment } from './parts.ts'
import { type MetadataRecord, RecordCodec } from './parts.ts'

export const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAZA'
export const EPOCH = 3
export const FIRST_CUT_MS = Date.parse('2026-01-01T00:00:00Z')

/** One record, whose key and value are its offset. */
export function batchAt(baseOffset: number, options: Parameters<RecordBatchBuilder['build']>[0] = {}): Buffer {
  const text = Buffer.from(String(baseOffset))
  const builder = new RecordBatchBuilder().append({ key: text, value: text, headers: [], timestamp: FIRST_CUT_MS })
  return builder.build({ baseOffset, leaderEpoch: EPOCH, ...options })
}

/** Writes one pack, and returns an extent for each batch. */
export async function putPack(store: ObjectStore, sequence: number, batches: readonly Buffer[]): Promise<Extent[]> {
  const key = packKey({ sequence, term: 1 }, '0'.repeat(16))
  await store.put(key, batches)
  let end = 0
  return batches.map(batch => {
    const offsets = { baseOffset: readBaseOffset(batch, 0), endOffset: readLastOffset(batch, 0) + 1 }
    end += batch.length
    return { key, position: end - batch.length, length: batch.length, ...offsets, crc: crc32(batch) }
  })
}

/** A segment of partition 0 with one record. */
export async function putSegment(store: ObjectStore, offset: number): Promise<RemoteSegment & { key: string }> {
  const partition = { topicId: TOPIC_ID, index: 0 }
  const builder = new SegmentObjectBuilder(partition, offset)
  builder.add(batchAt(offset))
  const { parts, summary } = builder.finish([])
  const segment = { ...summary, sequence: offset, nonce: 1 }
  const key = segmentKey(partition, segment)
  await store.put(key, parts)
  return { ...segment, key }
}

export function partitionOf(extents: readonly Extent[], startOffset = extents[0]?.baseOffset ?? 0): CutPartition {
  return { startOffset, endOffset: extents.at(-1)?.endOffset ?? startOffset, leaderEpoch: EPOCH, extents }
}

export interface BuiltCut {
  readonly sequence: number
  /** The partitions of the topic `orders`, each on brokers 1 and 2. */
  readonly partitions: readonly CutPartition[]
  /** The remote log of partition 0. */
  readonly segments?: readonly RemoteSegment[]
}

/** Cuts are a minute apart. Resolves with the key. */
export async function putCut(store: ObjectStore, { sequence, partitions, segments = [] }: BuiltCut): Promise<string> {
  const brokerIds = [1, 2]
  const roles = { leader: 1, leaderEpoch: EPOCH, partitionEpoch: 5, replicas: brokerIds, isr: brokerIds }
  const bounds = { startOffset: 0, endOffset: segments.at(-1)?.endOffset ?? 0, sequence: 9, leaderEpoch: EPOCH }
  const metadata = new RecordCodec().encodeAll([
    { type: 'cluster', clusterId: 'old' },
    ...brokerIds.map(
      (nodeId): MetadataRecord => ({ type: 'broker', nodeId, host: '', port: 1, rack: null, isClean: true })
    ),
    { type: 'topic', name: 'orders', id: TOPIC_ID },
    ...partitions.map((_, index): MetadataRecord => ({ type: 'partition', topicId: TOPIC_ID, index, ...roles })),
    { type: 'remote-log', topicId: TOPIC_ID, index: 0, ...bounds, added: segments }
  ])
  const atMs = FIRST_CUT_MS + (sequence - 1) * 60_000
  const key = cutKey({ sequence, term: 1, atMs })
  const topics = [{ name: 'orders', topicId: TOPIC_ID, segmentBytes: 1 << 20, partitions }]
  await store.put(key, encodeCut({ clusterId: 'old', storeId: 'store', atMs, brokerIds, metadata, topics }))
  return key
}
