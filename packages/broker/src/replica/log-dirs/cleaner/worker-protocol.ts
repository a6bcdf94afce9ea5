// Messages between the event loop and the compaction worker.
import type { DiskError } from '@streambus/base'
import type { CleanedGroup, CompactionInput, CompactionResult } from '@streambus/storage-log'

/** One compaction round for the worker. The message `null` instead lets the thread exit. */
export interface WorkerJob {
  readonly input: CompactionInput
  readonly bytesPerSecond: number
  /** One int32. The main thread stores 1 to cancel the round; the worker also waits on it when it is throttled. */
  readonly stop: SharedArrayBuffer
}

export type WorkerMessage =
  | { readonly kind: 'group'; readonly group: CleanedGroup }
  | { readonly kind: 'result'; readonly result: CompactionResult }
  | { readonly kind: 'disk-error'; readonly error: Pick<DiskError, 'code' | 'operation' | 'path' | 'message'> }
  | { readonly kind: 'failed'; readonly message: string }
