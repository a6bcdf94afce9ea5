// Rebuilds producer state from the newest valid snapshot and the batches written after it.
import { HEADER_BYTES } from '@streambus/protocol/records'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import type { Segment } from '../segment/segment.ts'
import { type StoredBatch, VarintCursor } from '../segment/stored-batch.ts'
import type { SnapshotFiles, SnapshotRestore } from './producer-snapshot.ts'
import type { ProducerState, SequencedBatch, TransactionMarker } from './producer-state.ts'

export interface ReplayOptions {
  readonly segments: readonly Segment[]
  readonly snapshots: SnapshotFiles
  readonly nowMs: number
}

/** Loads the newest valid snapshot and replays the later batches up to `endOffset`. Throws DiskError, LogCorrupt. */
export function loadProducerState(options: ReplayOptions, endOffset: number): ProducerState {
  const { state, offset } = restoreSnapshot(options, endOffset)
  for (const segment of options.segments) {
    if (segment.baseOffset >= endOffset) break
    if (segment.endOffset <= offset || segment.sizeBytes === 0) continue
    replaySegment(segment, { ...options, from: offset, until: endOffset, state })
  }
  return state
}

/**
 * The transactions that were aborted by the markers of `segment`, for when its index is missing or incomplete. They may
 * have begun in earlier segments, so the replay begins at the newest snapshot below it. Throws DiskError, LogCorrupt.
 */
export function findAborted(options: ReplayOptions, segment: Segment): AbortedTransaction[] {
  const { state, offset } = restoreSnapshot(options, segment.baseOffset)
  const aborted: AbortedTransaction[] = []
  for (const replayedSegment of options.segments) {
    if (replayedSegment.baseOffset > segment.baseOffset) break
    if (replayedSegment.endOffset <= offset || replayedSegment.sizeBytes === 0) continue
    const onAborted =
      replayedSegment === segment ? (transaction: AbortedTransaction) => void aborted.push(transaction) : undefined
    replaySegment(replayedSegment, { ...options, from: offset, state, onAborted })
  }
  return aborted
}

function restoreSnapshot(options: ReplayOptions, until: number): SnapshotRestore {
  const from = options.segments[0]?.baseOffset ?? 0
  return options.snapshots.restore({ from, until }, options.nowMs)
}

interface SegmentReplay {
  readonly from: number
  /** The exclusive end offset. Default: the end of the segment. */
  readonly until?: number
  readonly state: ProducerState
  readonly nowMs: number
  readonly onAborted?: ((transaction: AbortedTransaction) => void) | undefined
}

function replaySegment(segment: Segment, options: SegmentReplay): void {
  const { from, until = Number.POSITIVE_INFINITY, state, nowMs } = options
  const position = segment.positionOf(from)
  if (position < 0) return
  const scanner = segment.scanNear(position)
  while (segment.advance(scanner)) {
    const { batch } = scanner
    if (batch.baseOffset >= until) return
    if (batch.producerId < 0 || batch.baseOffset < from) continue
    if (!batch.isControl) state.apply(batch, batch.lastOffset, nowMs)
    else applyMarkerAt(segment, scanner.position, batch, options)
  }
}

function applyMarkerAt(segment: Segment, position: number, batch: StoredBatch, options: SegmentReplay): void {
  const bytes = Buffer.allocUnsafe(batch.sizeBytes)
  segment.handle.read(bytes, position)
  const marker = markerIn(bytes, 0, batch)
  if (marker === null) return
  const aborted = options.state.applyMarker(marker, batch.lastOffset, options.nowMs)
  if (aborted !== null) options.onAborted?.(aborted)
}

/** Decodes the transaction marker whose batch begins at `start`. Returns null for any other control batch. */
export function markerIn(bytes: Buffer, start: number, batch: SequencedBatch): TransactionMarker | null {
  const { producerId, producerEpoch, maxTimestamp: timestampMs } = batch
  const endMarker = readMarker(bytes, start + HEADER_BYTES)
  return endMarker === null ? null : { producerId, producerEpoch, timestampMs, ...endMarker }
}

export interface EndMarker {
  readonly isAbort: boolean
  readonly coordinatorEpoch: number
}

/**
 * Decodes the control record at `position`. Returns null if it is not an end-of-transaction marker.
 * Key: int16 version, int16 type (0 abort, 1 commit); value: int16 version, int32 coordinator epoch.
 */
export function readMarker(bytes: Buffer, position: number): EndMarker | null {
  const cursor = new VarintCursor(bytes, position)
  cursor.varint() // record length
  cursor.position++ // attributes
  cursor.varint() // timestamp delta
  cursor.varint() // offset delta
  const keyBytes = cursor.varint()
  const keyAt = cursor.position
  if (keyBytes < 4 || keyAt + keyBytes > bytes.length) return null
  const type = bytes.readInt16BE(keyAt + 2)
  cursor.position += keyBytes
  const valueBytes = cursor.varint()
  if (type > 1 || type < 0 || valueBytes < 6 || cursor.position + valueBytes > bytes.length) return null
  return { isAbort: type === 0, coordinatorEpoch: bytes.readInt32BE(cursor.position + 2) }
}
