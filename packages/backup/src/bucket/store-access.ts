// Opens the object store of a restore, runs its requests in parallel, and classifies the store's errors.
import { type ObjectStore, StoreError } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { BackupUsageError, CorruptBackupError, StoreUnreachableError } from '../errors.ts'
import { mapConcurrently } from '../network/copier.ts'

const PARALLEL_REQUESTS = 8

export async function withStore<T>(url: string, run: (store: ObjectStore) => Promise<T>): Promise<T> {
  const store = await openStore(url).catch(rethrow)
  try {
    return await run(store).catch(rethrow)
  } finally {
    store.close()
  }
}

function rethrow(cause: unknown): never {
  if (!(cause instanceof StoreError)) throw cause
  if (cause.kind === 'unavailable') throw new StoreUnreachableError(cause.message, { cause })
  if (cause.kind === 'misconfigured') throw new BackupUsageError(cause.message, { cause })
  throw cause.kind === 'corrupt' ? new CorruptBackupError(cause.message, { cause }) : cause
}

/** Calls `run` for the items in parallel. After a failure, starts no more calls and rejects once all have settled. */
export async function forEachParallel<T>(items: readonly T[], run: (item: T) => Promise<void>): Promise<void> {
  let next = 0
  await mapConcurrently(Array.from({ length: PARALLEL_REQUESTS }), async (_, hasFailed) => {
    while (next < items.length && !hasFailed()) await run(items[next++] as T)
  })
}

/** Returns the error if it means a missing or corrupt object, and rethrows any other error. */
export function asCorruption(error: unknown): StoreError {
  if (error instanceof StoreError && (error.kind === 'not-found' || error.kind === 'corrupt')) return error
  throw error
}
