// Lets the reads of a restore wait through an outage of the object store. A store's own retries last only seconds.
import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import { type ObjectStore, type OpenStore, type StoredObject, StoreError, wrapStore } from '@streambus/tiered-storage'
import type { OutagePolicy } from '../host.ts'

const OUTAGE_WAIT_MS = 30 * 60_000
/** The wait for the first response of a store, which is short because the URL may be wrong. */
export const FIRST_RESPONSE_WAIT_MS = 10_000
const RETRY_MS = 1_000

export interface RetryOptions {
  readonly clock: Clock
  readonly outage?: OutagePolicy | undefined
}

/** Repeats `request` while the store is unavailable, until it is closed or the wait is over. */
export async function retryThroughOutage<T>(
  request: () => Promise<T>,
  { clock, outage }: RetryOptions,
  defaultWaitMs = OUTAGE_WAIT_MS
): Promise<T> {
  const deadlineMs = clock.monotonicMs() + (outage?.waitMs ?? defaultWaitMs)
  for (;;) {
    try {
      return await request()
    } catch (error) {
      const remainingMs = deadlineMs - clock.monotonicMs()
      if (!isOutage(error) || remainingMs <= 0) throw error
      outage?.onRetry?.(error, remainingMs)
      await sleep(clock, Math.min(RETRY_MS, remainingMs))
    }
  }
}

/** Applies `retryThroughOutage` to `get` and `list`. */
export function retryingStore(store: ObjectStore, options: RetryOptions, defaultWaitMs?: number): ObjectStore {
  const retry = <T>(request: () => Promise<T>): Promise<T> => retryThroughOutage(request, options, defaultWaitMs)
  const listAll = async (prefix: string): Promise<StoredObject[]> => {
    const objects: StoredObject[] = []
    for await (const object of store.list(prefix)) objects.push(object)
    return objects
  }
  return wrapStore(store, {
    get: (key, range) => retry(() => store.get(key, range)),
    async *list(prefix) {
      yield* await retry(() => listAll(prefix))
    }
  })
}

export function retryingOpener(openStore: OpenStore, options: RetryOptions): OpenStore {
  return async (...args) => retryingStore(await openStore(...args), options)
}

/** A closed store is also `unavailable`. Retrying a prefetch on it would keep the process from exiting. */
export function isOutage(error: unknown): error is StoreError {
  return error instanceof StoreError && error.kind === 'unavailable' && !error.message.endsWith(' is closed')
}
