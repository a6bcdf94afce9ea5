// The object formats of continuous backup: cuts (restore points of the cluster) and packs (their record batches).
//
// A cut is `MAGIC`, a 16-bit version, frames, and a CRC-32 of all that. A frame is a 32-bit length and deflated
// MessagePack: first the head, then pieces of the metadata, then the partitions of all topics in order.
// A pack contains only record batches. A cut's extents map the pack's byte ranges to partitions and offsets.
import { crc32, deflateRawSync, inflateRawSync } from 'node:zlib'
import { Packr } from 'msgpackr/pack'
import { CUTS_PREFIX, PACKS_PREFIX } from './keys.ts'
import { leasedCutKey } from './lease.ts'
import { type ObjectStore, StoreError } from './object-store.ts'

/** A byte range of a backup object with whole batches of one partition. At most 64 MiB, unless it is one batch. */
export interface Extent {
  readonly key: string
  readonly position: number
  readonly length: number
  readonly baseOffset: number
  /** The offset after the last batch. */
  readonly endOffset: number
  /** The CRC-32 of the extent's bytes. */
  readonly crc: number
}

export interface CutPartition {
  /** The start of the local log to restore. Records below it are deleted, or in remote segments. */
  readonly startOffset: number
  readonly endOffset: number
  readonly leaderEpoch: number
  /**
   * The byte ranges that hold the partition's batches, in offset order, with no overlaps and only compaction gaps. The
   * first may begin below `startOffset`, and the last ends at `endOffset`. Empty if those offsets are equal.
   */
  readonly extents: readonly Extent[]
  /**
   * The remote segments that this restore point needs, as flattened [first, last] ranges of `SegmentName.sequence`.
   * They let garbage collection find the segments without decoding `metadata`.
   */
  readonly segmentRuns?: readonly number[]
  /** Whether compaction may have removed tombstones or transaction markers that another replica still has. */
  readonly isPurged?: boolean
  /** The high watermark, if it was below `endOffset`. A new leader's log may diverge from this offset on. */
  readonly committedOffset?: number
  /** Producers whose transaction is committed but has no marker yet. A restore commits these, and aborts the rest. */
  readonly unmarkedProducerIds?: readonly number[]
}

export interface CutTopic {
  readonly name: string
  readonly topicId: string
  readonly segmentBytes: number
  /** True if the topic's records are left out. Each partition is then empty, and starts at its end offset. */
  readonly isExcluded?: boolean
  readonly partitions: readonly CutPartition[]
}

/** A consistent restore point of the whole cluster. It does not depend on any other restore point. */
export interface Cut {
  readonly clusterId: string
  readonly storeId: string
  /** The wall-clock time of the restore point, which includes everything acknowledged before then. */
  readonly atMs: number
  readonly brokerIds: readonly number[]
  /** The cluster metadata records, as ExportMetadata returns them, including each partition's remote segment list. */
  readonly metadata: Uint8Array
  /** Every topic but `__transaction_state`. */
  readonly topics: readonly CutTopic[]
}

/** The fields of a restore point's object key. `sequence` numbers the restore points, and `term` breaks ties. */
export interface CutName {
  readonly sequence: number
  /** The Raft term of the controller that created the restore point. */
  readonly term: number
  readonly atMs: number
}

export interface ListedCut extends CutName {
  readonly key: string
}

interface Head extends Omit<Cut, 'metadata' | 'topics'> {
  readonly metadataBytes: number
  readonly topics: readonly (Omit<CutTopic, 'partitions'> & { readonly partitionCount: number })[]
}

type ExtentRow = [key: string, position: number, length: number, baseOffset: number, endOffset: number, crc: number]
type RareFields = Pick<CutPartition, 'isPurged' | 'committedOffset' | 'unmarkedProducerIds'>
/** An encoded `CutPartition`. The extents are followed by `segmentRuns`, and by `RareFields` if any is set. */
type PartitionRow = [start: number, end: number, leaderEpoch: number, extents: ExtentRow[], ...(number | RareFields)[]]

const MAGIC = 0x53_42_43_54
const VERSION = 1
const HEADER_BYTES = 6
const CRC_BYTES = 4
/** Limits a frame to about a millisecond of encoding time. */
const METADATA_BYTES_PER_FRAME = 64 * 1024
const PARTITIONS_PER_FRAME = 100
const CUT_KEY = /^cuts\/(\d{12})-(\d{10})-(\d+)$/
const PACK_KEY = /^packs\/\d{12}-\d+-[0-9a-f]{16}$/
const packr = new Packr({ useRecords: false })

export function cutKey({ sequence, term, atMs }: CutName): string {
  return `${CUTS_PREFIX}${digits(sequence, 12)}-${digits(term, 10)}-${Math.floor(atMs)}`
}

/** The key of a backup data object, from its restore point's number and Raft term. `nonce` is 16 random hex digits. */
export function packKey({ sequence, term }: Omit<CutName, 'atMs'>, nonce: string): string {
  return `${PACKS_PREFIX}${digits(sequence, 12)}-${term}-${nonce}`
}

export function isPackKey(key: string): boolean {
  return PACK_KEY.test(key)
}

/** Lists the restore points by number and Raft term, so clock skew cannot reorder them. Rejects with StoreError. */
export async function listCuts(store: ObjectStore): Promise<ListedCut[]> {
  return (await listCutsAndLeases(store)).cuts
}

/** Like `listCuts`, and also lists the keys of the leases. */
export async function listCutsAndLeases(store: ObjectStore): Promise<{ cuts: ListedCut[]; leaseKeys: string[] }> {
  const cuts: ListedCut[] = []
  const leaseKeys: string[] = []
  for await (const { key } of store.list(CUTS_PREFIX)) {
    const match = CUT_KEY.exec(key)
    if (match !== null) cuts.push({ key, sequence: Number(match[1]), term: Number(match[2]), atMs: Number(match[3]) })
    else if (leasedCutKey(key) !== null) leaseKeys.push(key)
  }
  return { cuts, leaseKeys }
}

/** Downloads an extent and verifies its CRC. Rejects with StoreError. */
export async function readExtent(store: ObjectStore, { key, position, length, crc }: Extent): Promise<Buffer> {
  const bytes = await store.get(key, { start: position, length })
  if (crc32(bytes) === crc) return bytes
  throw new StoreError('corrupt', `${key} in ${store.url} has a checksum mismatch in ${length} bytes at ${position}`)
}

export function encodeCut(cut: Cut): Uint8Array[] {
  return finish(encodeCutInSteps(cut))
}

/** Decodes a restore point. Throws a `corrupt` StoreError if the bytes are invalid. */
export function decodeCut(bytes: Uint8Array): Cut {
  return finish(decodeCutInSteps(bytes))
}

/** Encodes a restore point, and yields after each frame. */
export function* encodeCutInSteps(cut: Cut): Generator<void, Uint8Array[]> {
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeUInt32BE(MAGIC)
  header.writeUInt16BE(VERSION, 4)
  const parts = [header]
  let crc = crc32(header)
  for (const value of valuesOf(cut)) {
    const body = deflateRawSync(packr.pack(value), { level: 1 })
    const frame = Buffer.concat([uint32(body.length), body])
    crc = crc32(frame, crc)
    parts.push(frame)
    yield
  }
  return [...parts, uint32(crc)]
}

/** Decodes a restore point, and yields after each frame. Throws a `corrupt` StoreError. */
export function* decodeCutInSteps(bytes: Uint8Array): Generator<void, Cut> {
  const next = frameReader(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
  const { metadataBytes, topics: topicHeaders, ...head } = next() as Head
  const metadata = Buffer.alloc(metadataBytes)
  for (let position = 0; position < metadataBytes; yield) position += (next() as Buffer).copy(metadata, position)
  const keys = new Map<string, string>()
  const topics: CutTopic[] = []
  let rows: PartitionRow[] = []
  for (const { partitionCount, ...topic } of topicHeaders) {
    const partitions: CutPartition[] = []
    while (partitions.length < partitionCount) {
      if (rows.length === 0) {
        yield
        rows = next() as PartitionRow[]
      }
      for (const row of rows.splice(0, partitionCount - partitions.length)) partitions.push(partitionOf(row, keys))
    }
    topics.push({ ...topic, partitions })
  }
  return { ...head, metadata, topics }
}

function* valuesOf({ clusterId, storeId, atMs, brokerIds, metadata, topics }: Cut): Generator {
  const topicHeaders = topics.map(({ partitions, ...topic }) => ({ ...topic, partitionCount: partitions.length }))
  yield { clusterId, storeId, atMs, brokerIds, metadataBytes: metadata.length, topics: topicHeaders } satisfies Head
  for (let position = 0; position < metadata.length; position += METADATA_BYTES_PER_FRAME)
    yield Buffer.from(metadata.subarray(position, position + METADATA_BYTES_PER_FRAME))
  const partitions = topics.flatMap(topic => topic.partitions)
  for (let position = 0; position < partitions.length; position += PARTITIONS_PER_FRAME)
    yield partitions.slice(position, position + PARTITIONS_PER_FRAME).map(rowOf)
}

function rowOf({
  startOffset,
  endOffset,
  leaderEpoch,
  extents,
  segmentRuns = [],
  ...rareFields
}: CutPartition): PartitionRow {
  const rows = extents.map(
    (extent): ExtentRow => [extent.key, extent.position, extent.length, extent.baseOffset, extent.endOffset, extent.crc]
  )
  return [
    startOffset,
    endOffset,
    leaderEpoch,
    rows,
    ...segmentRuns,
    ...(Object.keys(rareFields).length > 0 ? [rareFields] : [])
  ]
}

/** Decodes a partition's row. `keys` interns the object keys, so that extents of one object share a string. */
function partitionOf(row: PartitionRow, keys: Map<string, string>): CutPartition {
  const [startOffset, end, leaderEpoch, rows, ...rest] = row
  const segmentRuns = rest.filter(field => typeof field === 'number')
  const rareFields = rest.find(field => typeof field !== 'number')
  const extents = rows.map(([key, position, length, baseOffset, endOffset, crc]): Extent => {
    if (!keys.has(key)) keys.set(key, key)
    return { key: keys.get(key) as string, position, length, baseOffset, endOffset, crc }
  })
  return {
    startOffset,
    endOffset: end,
    leaderEpoch,
    extents,
    ...(segmentRuns.length > 0 && { segmentRuns }),
    ...rareFields
  }
}

function frameReader(bytes: Buffer): () => unknown {
  const end = bytes.length - CRC_BYTES
  if (end < HEADER_BYTES || bytes.readUInt32BE(0) !== MAGIC) throw new StoreError('corrupt', 'the object is not a cut')
  if (crc32(bytes.subarray(0, end)) !== bytes.readUInt32BE(end))
    throw new StoreError('corrupt', 'the cut has a checksum mismatch')
  const version = bytes.readUInt16BE(4)
  if (version !== VERSION)
    throw new StoreError('corrupt', `the cut has format version ${version}: use a newer release of StreamBus`)
  let position = HEADER_BYTES
  return () => {
    try {
      const start = position + 4
      position = start + bytes.readUInt32BE(position)
      return packr.unpack(inflateRawSync(bytes.subarray(start, position)))
    } catch (cause) {
      throw new StoreError('corrupt', 'the cut has a malformed frame', { cause })
    }
  }
}

function finish<T>(steps: Generator<void, T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}

function digits(value: number, count: number): string {
  return String(value).padStart(count, '0')
}
