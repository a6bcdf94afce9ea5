// Uploads one segment to the cluster's object store, from the local log or from the object store that the cluster was
// restored from.
import { assert, type BufferPool, type Clock, type Prng } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import { fillerFor, LogCorrupt, type LostRange } from '@streambus/storage-log'
import {
  SegmentObjectBuilder,
  type SegmentSummary,
  StoreError,
  segmentKey,
  verifySegmentObject
} from '@streambus/tiered-storage'
import type { RemoteSegment } from '../metadata/remote-table.ts'
import { reconcileEpochs } from '../replica/batch-epochs.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { Replica } from '../replica/replica.ts'
import type { BulkUploads } from './bulk/bulk-uploads.ts'
import { locateRange } from './bulk/locate-range.ts'
import type { RemoteReporter } from './remote-reporter.ts'
import type { Stores, VerifiedStore } from './stores.ts'
import { bytesToUpload, type DueSegment, uploadOffsetOf } from './upload-lag.ts'

/** The maximum size of a segment object. A batch that exceeds it gets its own object. */
const OBJECT_BYTES_MAX = 32 * 1024 * 1024
const SLICE_BYTES = 1024 * 1024
/** The time limit per event loop turn for reading and validating a segment's data. */
const TURN_MS = 2

export interface TransferHost {
  readonly clock: Clock
  readonly prng: Prng
  readonly stores: Pick<Stores, 'own' | 'readFrom'>
}

interface UploadHost extends Omit<TransferHost, 'stores'> {
  readonly bulk: BulkUploads
  readonly buffers: BufferPool
  readonly reporter: Pick<RemoteReporter, 'corruptUploaded'>
}

/** One attempt to upload the next range of a local segment. */
interface Upload extends VerifiedStore {
  readonly leadership: Leadership
  readonly dueSegment: DueSegment
  readonly key: string
  /** The first local offset to read. */
  readonly startOffset: number
  /** The remote log's end, so that remote segments are contiguous even across a compaction gap. */
  readonly baseOffset: number
  /** Whether the log was truncated, moved or trimmed, or the leadership has ended, since the attempt began. */
  readonly isStale: () => boolean
}

/** An upper bound for the size of the next object to upload from the segment. */
export function objectBytesOf(replica: Replica, dueSegment: DueSegment): number {
  return Math.min(bytesToUpload(replica, dueSegment.segment), OBJECT_BYTES_MAX)
}

/**
 * Uploads the next range of `dueSegment`. Resolves with the segment to commit, or with null if the log changed while it
 * was read. Rejects with StoreError, or with the error of a local read.
 */
export async function uploadSegment(
  host: UploadHost,
  store: VerifiedStore,
  leadership: Leadership,
  dueSegment: DueSegment
): Promise<RemoteSegment | null> {
  const { replica } = leadership
  const { remote, truncationCount } = replica
  const startOffset = uploadOffsetOf(replica)
  const { endOffset } = dueSegment.segment
  assert(startOffset < endOffset, 'an upload extends the remote log')
  assert(endOffset <= replica.lastStableOffset, 'only records below the last stable offset are uploaded')
  const baseOffset = remote !== null && remote.segments.length > 0 ? remote.endOffset : startOffset
  // Each attempt has a key of its own, so a late PUT of an earlier one cannot replace the committed object.
  const name = { baseOffset, sequence: remote?.sequence ?? 0, nonce: host.prng.u32() >>> 1 }
  const isReplaced = (): boolean => replica.truncationCount !== truncationCount || leadership.endedBy !== null
  const isStale = (): boolean => isReplaced() || replica.sharedLogStart > startOffset
  const upload = { ...store, leadership, dueSegment, key: segmentKey(replica, name), startOffset, baseOffset, isStale }
  const summaryFromFile = await putFromFile(host, upload)
  // A stored object stays valid if the log start moves. Otherwise frequent DeleteRecords could fail every upload.
  if (summaryFromFile === null ? isStale() : isReplaced()) return null
  const summary = summaryFromFile ?? (await putFromLog(host, upload))
  if (summary === null) return null
  const maxTimestampMs = summary.maxTimestampMs >= 0 ? summary.maxTimestampMs : dueSegment.segment.writtenMs
  return { ...summary, maxTimestampMs, ...name }
}

/** Uploads in the upload thread. Resolves with null, without a PUT, if the batches must be read through the log. */
async function putFromFile({ bulk }: UploadHost, upload: Upload): Promise<SegmentSummary | null> {
  const { leadership, store, storeId, key, startOffset, baseOffset } = upload
  const { replica } = leadership
  const range = locateRange(replica, {
    fromOffset: startOffset,
    untilOffset: upload.dueSegment.segment.endOffset,
    leaderEpoch: leadership.epoch,
    bytesMin: bulk.bytesMin,
    bytesMax: OBJECT_BYTES_MAX
  })
  if (range === null) return null
  return bulk.putSegment({
    target: { url: store.url, storeId, key },
    partition: { topicId: replica.topicId, index: replica.index },
    baseOffset,
    range,
    aborted: replica.log.abortedTransactions(startOffset, range.endOffset)
  })
}

/** Uploads on the event loop, which can report and repair corruption. Resolves with null if the log changes. */
async function putFromLog({ clock, buffers, reporter }: UploadHost, upload: Upload): Promise<SegmentSummary | null> {
  const { replica } = upload.leadership
  const buffer = buffers.take(objectBytesOf(replica, upload.dueSegment))
  const object = await slicedResult(clock, readObject(upload, buffer), TURN_MS)
  if (object === null) return null
  await upload.store.put(upload.key, object.parts)
  // The buffer is reused only after success: after a failure, a socket may still be sending it.
  buffers.give(buffer)
  for (const offset of object.corruptOffsets) reporter.corruptUploaded(replica, offset)
  return object.summary
}

/** Uploads an empty batch for offsets lost locally, to keep the remote log contiguous. Rejects with StoreError. */
export async function uploadGap(
  { prng }: TransferHost,
  { store }: VerifiedStore,
  replica: Replica,
  { fromOffset, untilOffset }: LostRange
): Promise<RemoteSegment> {
  assert(replica.remote?.endOffset === fromOffset, 'a gap begins at the end of the remote log')
  const { segments, sequence } = replica.remote
  // Reuse the previous segment's timestamp, so that retention deletes both together.
  const { lastEpoch, maxTimestampMs } = segments.at(-1) as RemoteSegment
  const builder = new SegmentObjectBuilder(replica, fromOffset)
  builder.add(fillerFor(fromOffset, untilOffset, Math.max(lastEpoch, replica.log.epochOf(untilOffset - 1))))
  const { parts, summary } = builder.finish([])
  const segment = { ...summary, maxTimestampMs, sequence, nonce: prng.u32() >>> 1 }
  await store.put(segmentKey(replica, segment), parts)
  return segment
}

/** Verifies and copies a restored segment from its original store, under the same key. Rejects with StoreError. */
export async function copySegment(
  { stores }: TransferHost,
  { store }: VerifiedStore,
  replica: Replica,
  segment: RemoteSegment
): Promise<void> {
  const key = segmentKey(replica, segment)
  const bytes = await stores.readFrom(segment.origin, async origin => {
    const object = await origin.get(key)
    verifySegmentObject(object, replica, segment)
    return object
  })
  await store.put(key, [bytes])
}

/**
 * Reads the batches to upload directly into `buffer`, yielding between reads. Allocating new buffers would cost more
 * than the reads and CRC checks.
 */
function* readObject(
  { leadership, dueSegment: { segment }, startOffset, baseOffset, isStale }: Upload,
  buffer: Buffer
): Generator<void, (ReturnType<SegmentObjectBuilder['finish']> & Pick<SegmentObjectBuilder, 'corruptOffsets'>) | null> {
  const { replica } = leadership
  const untilOffset = segment.endOffset
  const builder = new SegmentObjectBuilder(replica, baseOffset)
  const freeBytes = (): number => Math.max(0, buffer.length - builder.sizeBytes)
  const take = (bytes: number): Buffer =>
    bytes <= freeBytes() ? buffer.subarray(builder.sizeBytes) : Buffer.allocUnsafe(bytes)
  const pool = { take, give() {} }
  for (let fromOffset = startOffset; fromOffset < untilOffset; fromOffset = builder.endOffset) {
    const bytesMax = Math.min(SLICE_BYTES, freeBytes())
    try {
      // The only replica uploads a corrupt batch unchanged, so that its disk does not fill. Remote reads withhold it.
      const isUnverified = replica.isSoleReplica
      const batches = replica.read({ fromOffset, untilOffset, bytesMax, minOneBatch: true, pool, isUnverified }).buffer
      if (batches === null || (builder.sizeBytes > 0 && batches.length > freeBytes())) break
      reconcileEpochs(replica, batches, leadership.epoch)
      builder.add(batches, isUnverified)
      if (builder.endOffset > untilOffset) throw new StoreError('corrupt', 'a local batch ends after its segment')
    } catch (error) {
      throw withRemedy(error, replica, segment)
    }
    yield
    if (isStale()) return null
  }
  if (builder.sizeBytes === 0)
    throw withRemedy(new StoreError('corrupt', `no local batch can be read at offset ${startOffset}`), replica, segment)
  const { corruptOffsets } = builder
  return { ...builder.finish(replica.log.abortedTransactions(startOffset, builder.endOffset)), corruptOffsets }
}

/** On corruption, starts a resync from another replica. If there is none, adds a manual remedy to the error. */
function withRemedy(cause: unknown, replica: Replica, { baseOffset, endOffset }: DueSegment['segment']): unknown {
  if (!replica.isSoleReplica) {
    if (cause instanceof StoreError) replica.markCorrupt(cause, endOffset)
    return cause
  }
  if (!(cause instanceof StoreError || cause instanceof LogCorrupt)) return cause
  const remedy = `stop the broker and move the segment file with base offset ${baseOffset} out of ${replica.log.directory}`
  const loss = `which loses only offsets ${baseOffset} to ${endOffset - 1}`
  return new Error(`${cause.message}. To continue the uploads, ${remedy}, ${loss}`, { cause })
}
