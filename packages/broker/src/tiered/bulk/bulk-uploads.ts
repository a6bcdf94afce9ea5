// Runs the tasks of large uploads: in the upload thread, or on the event loop if the disk or the store is injected.
import type { Clock, Disk } from '@streambus/base'
import { WorkerThread } from '@streambus/base/node'
import { timeSlicer } from '@streambus/base/scheduling'
import { StoreError, type StoreErrorKind, type StoreRequest } from '@streambus/tiered-storage'
import type { Stores } from '../stores.ts'
import { type UploadTasks, uploadTasks } from './upload-tasks.ts'

/** A smaller range stays on the event loop: reading it costs about as much as a call, and needs no thread's memory. */
const WORKER_BYTES_MIN = 64 * 1024
/** Low enough for the small logs of a simulation to have ranges on both sides of the limit. */
const INLINE_BYTES_MIN = 512
const SLICE_MS = 2
/** After the thread fails, the event loop uploads for this long, because a new thread may fail too. */
const FALLBACK_MS = 600_000
/** The thread reads synchronously, so one hung read stops the uploads of all log directories. */
const BLOCKED_MS_MAX = 60_000

export interface BulkUploads extends UploadTasks {
  /** The size of the smallest range to pass to a task. Infinite while the thread must not be used. */
  readonly bytesMin: number
  stop(): void
}

export function workerUploads(onRequest: (request: StoreRequest) => void, clock: Clock): BulkUploads {
  const thread = new WorkerThread<UploadTasks, StoreRequest>({
    name: 'upload',
    url: new URL('./worker-main.ts', import.meta.url),
    errorOf: ({ name, kind, message }) =>
      name === 'StoreError' ? new StoreError(kind as StoreErrorKind, message) : new Error(message),
    onEvent: onRequest,
    blockedMsMax: BLOCKED_MS_MAX
  })
  let fallbackUntilMs = Number.NEGATIVE_INFINITY
  // If the thread fails, later uploads use the event loop. This one is not repeated there under the same key, because
  // the thread's PUT may still arrive.
  const onError = (error: unknown): never => {
    if (!(error instanceof StoreError)) fallbackUntilMs = clock.monotonicMs() + FALLBACK_MS
    throw error
  }
  return {
    get bytesMin(): number {
      return clock.monotonicMs() < fallbackUntilMs ? Number.POSITIVE_INFINITY : WORKER_BYTES_MIN
    },
    putSegment: job => thread.call('putSegment', job).catch(onError),
    checkRange: job => thread.call('checkRange', job).catch(onError),
    putPack: job => thread.call('putPack', job),
    stop: () => thread.stop()
  }
}

export function inlineUploads(disk: Disk, clock: Clock, stores: Pick<Stores, 'own'>): BulkUploads {
  const tasks = uploadTasks({
    disk,
    pause: timeSlicer(clock, SLICE_MS),
    buffers: { take: bytes => Buffer.allocUnsafe(bytes), give() {} },
    async storeOf(target) {
      const { store, storeId } = await stores.own()
      if (storeId !== target.storeId) throw new StoreError('unavailable', `${store.url} was replaced during the upload`)
      return store
    }
  })
  return { ...tasks, bytesMin: INLINE_BYTES_MIN, stop() {} }
}
