// Scans a segment after a crash, up to the first byte that does not belong to a valid batch.
import type { DiskFile } from '@streambus/base'
import { BatchScanner, SCAN_CHUNK_BYTES } from '../segment/batch-scanner.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'

const REWRITE_CHUNK_BYTES = 1024 * 1024

export interface ScanOptions {
  /** The position at which the scan starts, which must be a batch boundary. */
  readonly from: number
  readonly fileBytes: number
  /** The expected base offset of the first batch. Compaction gaps are allowed below `verifyFrom`. */
  readonly endOffset: number
  /** CRCs are compared from this offset on, and offsets must be gapless. */
  readonly verifyFrom: number
}

export interface ScanResult {
  /** Where the valid batches end. */
  readonly validBytes: number
  readonly endOffset: number
  /** The position of the first batch that was not known to be durable. */
  readonly unsyncedPosition: number
  /** Why the batch at `validBytes` was not accepted; null when the file ends there. */
  readonly reason: string | null
}

/** Scans a segment and stops at the first byte that is not a valid next batch. */
export function scanSegment(file: DiskFile, options: ScanOptions, visit: (batch: StoredBatch) => void): ScanResult {
  const scanner = new BatchScanner(file, { from: options.from, until: options.fileBytes, chunkBytes: SCAN_CHUNK_BYTES })
  const { batch } = scanner
  let { endOffset } = options
  let leaderEpoch = -1
  let unsyncedPosition = -1
  for (;;) {
    const step = scanner.next()
    const isUnsynced = step !== 'batch' || batch.lastOffset >= options.verifyFrom
    if (isUnsynced && unsyncedPosition < 0) unsyncedPosition = scanner.position
    const reason = step === 'end' ? null : rejectionReason(step, scanner, { endOffset, leaderEpoch, isUnsynced })
    if (step === 'end' || reason !== null) {
      // `unsyncedPosition` is still unset if the rejected batch has an offset below `verifyFrom`.
      if (unsyncedPosition < 0) unsyncedPosition = scanner.position
      return { validBytes: scanner.position, endOffset, unsyncedPosition, reason }
    }
    visit(batch)
    endOffset = batch.lastOffset + 1
    leaderEpoch = batch.leaderEpoch
  }
}

function rejectionReason(
  step: 'batch' | 'bad',
  scanner: BatchScanner,
  expected: { endOffset: number; leaderEpoch: number; isUnsynced: boolean }
): string | null {
  const { batch } = scanner
  if (step === 'bad') return 'the bytes are not a whole record batch'
  const isGapAllowed = !expected.isUnsynced
  if (batch.baseOffset < expected.endOffset || (!isGapAllowed && batch.baseOffset > expected.endOffset)) {
    return `base offset ${batch.baseOffset}, expected ${expected.endOffset}`
  }
  if (batch.leaderEpoch < expected.leaderEpoch) {
    return `leader epoch ${batch.leaderEpoch} after ${expected.leaderEpoch}`
  }
  return expected.isUnsynced && !scanner.hasValidCrc()
    ? `the CRC of the batch at offset ${batch.baseOffset} is wrong`
    : null
}

/**
 * Rewrites the bytes [from, until) in place before an fsync. After a process crash, the page cache may hold pages whose
 * write-back failed, and an fsync alone would report them as durable.
 */
export function rewrite(
  file: DiskFile,
  from: number,
  until: number,
  onWritten: (bytes: number) => void = () => {}
): void {
  const chunk = Buffer.allocUnsafe(Math.min(REWRITE_CHUNK_BYTES, until - from))
  for (let at = from; at < until; at += chunk.length) {
    const part = chunk.subarray(0, Math.min(chunk.length, until - at))
    part.subarray(file.read(part, at)).fill(0)
    file.write([part], at)
    onWritten(part.length)
  }
}
