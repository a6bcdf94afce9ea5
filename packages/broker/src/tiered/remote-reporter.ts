// The interface through which tiered storage and the continuous backup report their work.
import type { StoreError, StoreRequest } from '@streambus/tiered-storage'

export interface ReportedPartition {
  readonly topic: string
  readonly index: number
}

export interface RemoteReporter {
  requested(request: StoreRequest): void
  /** Reports the result of a store check. `problem` is null if the store is usable. */
  storeChecked(problem: StoreError | null): void
  /** A segment is uploaded and committed. */
  uploaded(partition: ReportedPartition, bytes: number): void
  uploadFailed(partition: ReportedPartition, error: Error): void
  /** The remote log now skips [fromOffset, untilOffset), which the local log had lost before the upload. */
  gapCommitted(partition: ReportedPartition, fromOffset: number, untilOffset: number): void
  /** The only replica has uploaded the batch at `offset` despite its CRC mismatch. */
  corruptUploaded(partition: ReportedPartition, offset: number): void
  /** A read needed a chunk of a remote segment. */
  cacheRead(isHit: boolean): void
  /** A download failed. A `corrupt` or `not-found` error means that the object is corrupt or lost. */
  downloadFailed(partition: ReportedPartition, key: string, error: StoreError): void
  /** A restore point is complete. `bytes` is how much the leaders uploaded for it. */
  cutTaken(durationMs: number, bytes: number): void
  cutFailed(error: Error): void
  /** The garbage collector has deleted unreferenced objects. */
  collected(count: number, bytes: number): void
  collectFailed(error: Error): void
}
