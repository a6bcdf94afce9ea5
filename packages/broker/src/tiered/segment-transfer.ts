// Uploads one segment to the cluster's object store, from the local log or from the object store that the cluster was
// restored from.
import type { BufferPool, Clock, Prng } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import { fillerFor, LogCorrupt, type LostRange } from '@streambus/storage-log'
import { SegmentObjectBuilder, StoreError, segmentKey, verifySegmentObject } from '@streambus/tiered-storage'
import type { RemoteLog, RemoteSegment } from '../metadata/remote-table.ts'
import { reconcileEpochs } from '../replica/batch-epochs.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { Replica } from '../replica/replica.ts'
import type { RemoteProbe } from './remote-probe.ts'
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
  readonly buffers: BufferPool
  readonly probe: Pick<RemoteProbe, 'corruptUploaded'>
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
  { clock, prng, buffers, probe }: UploadHost,
  { store }: VerifiedStore,
  leadership: Leadership,
  dueSegment: DueSegment
): Promise<RemoteSegment | null> {
  const { replica } = leadership
  const sequence = replica.remote?.sequence ?? 0
  const buffer = buffers.take(objectBytesOf(replica, dueSegment))
  const object = await slicedResult(clock, readObject(leadership, dueSegment, buffer), TURN_MS)
  if (object === null) return null
  const { parts, summary, corruptOffsets } = object
  const maxTimestampMs = summary.maxTimestampMs >= 0 ? summary.maxTimestampMs : dueSegment.segment.writtenMs
  // Each attempt has a key of its own, so a late PUT of an earlier one cannot replace the committed object.
  const segment = { ...summary, maxTimestampMs, sequence, nonce: prng.u32() >>> 1 }
  await store.put(segmentKey(replica, segment), parts)
  // The buffer is reused only after success: after a failure, a socket may still be sending it.
  buffers.give(buffer)
  for (const offset of corruptOffsets) probe.corruptUploaded(replica, offset)
  return segment
}

/** Uploads an empty batch for offsets lost locally, to keep the remote log contiguous. Rejects with StoreError. */
export async function uploadGap(
  { prng }: TransferHost,
  { store }: VerifiedStore,
  replica: Replica,
  { fromOffset, untilOffset }: LostRange
): Promise<RemoteSegment> {
  const { segments, sequence } = replica.remote as RemoteLog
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
  leadership: Leadership,
  { segment }: DueSegment,
  buffer: Buffer
): Generator<void, (ReturnType<SegmentObjectBuilder['finish']> & Pick<SegmentObjectBuilder, 'corruptOffsets'>) | null> {
  const { replica } = leadership
  const untilOffset = segment.endOffset
  const { remote, truncationCount, log } = replica
  const startOffset = uploadOffsetOf(replica)
  // Start at the remote log's end, so that remote segments are contiguous even across a compaction gap.
  const baseOffset = remote !== null && remote.segments.length > 0 ? remote.endOffset : startOffset
  const builder = new SegmentObjectBuilder(replica, baseOffset)
  const freeBytes = (): number => Math.max(0, buffer.length - builder.sizeBytes)
  const take = (bytes: number): Buffer =>
    bytes <= freeBytes() ? buffer.subarray(builder.sizeBytes) : Buffer.allocUnsafe(bytes)
  const pool = { take, give() {} }
  for (let fromOffset = startOffset; fromOffset < untilOffset; fromOffset = builder.endOffset) {
    const bytesMax = Math.min(SLICE_BYTES, freeBytes())
    try {
      const { buffer: batches } = replica.read({ fromOffset, untilOffset, bytesMax, minOneBatch: true, pool })
      if (batches === null || (builder.sizeBytes > 0 && batches.length > freeBytes())) break
      reconcileEpochs(replica, batches, leadership.epoch)
      // As in local reads, the only replica keeps a corrupt batch unchanged, and consumers detect it by its CRC.
      builder.add(batches, replica.isSoleReplica)
      if (builder.endOffset > untilOffset) throw new StoreError('corrupt', 'a local batch ends after its segment')
    } catch (error) {
      throw withRemedy(error, replica, segment)
    }
    yield
    const isChanged = replica.truncationCount !== truncationCount || replica.sharedLogStart > startOffset
    if (isChanged || leadership.endedBy !== null) return null
  }
  if (builder.sizeBytes === 0)
    throw withRemedy(new StoreError('corrupt', `no local batch can be read at offset ${startOffset}`), replica, segment)
  const { corruptOffsets } = builder
  return { ...builder.finish(log.abortedTransactions(startOffset, builder.endOffset)), corruptOffsets }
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
