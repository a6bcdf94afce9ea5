// What the downloads of a restore share: their parallelism, and which errors mean damage.
import { StoreError } from '@streambus/tiered-storage'
import { allOf } from '../cluster/copier.ts'

const PARALLEL_REQUESTS = 8

/** Starts no further item after a failure, and rejects when the running ones have settled. */
export async function forEachParallel<T>(items: readonly T[], run: (item: T) => Promise<void>): Promise<void> {
  let next = 0
  await allOf(Array.from({ length: PARALLEL_REQUESTS }), async (_, hasFailed) => {
    while (next < items.length && !hasFailed()) await run(items[next++] as T)
  })
}

/** Returns the error of a missing or corrupt object. Throws any other, since it says nothing about the backup. */
export function damageOf(error: unknown): StoreError {
  if (error instanceof StoreError && (error.kind === 'not-found' || error.kind === 'corrupt')) return error
  throw error
}
