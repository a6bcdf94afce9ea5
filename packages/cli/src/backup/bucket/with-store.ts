// Opens the object store of a command, and gives the store's errors their exit codes.
import { type ObjectStore, StoreError } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { DamagedError } from '../../damaged-error.ts'
import { UnreachableError } from '../../unreachable-error.ts'
import { UsageError } from '../../usage-error.ts'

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
  if (cause.kind === 'unavailable') throw new UnreachableError(cause.message, { cause })
  if (cause.kind === 'misconfigured') throw new UsageError(cause.message, { cause })
  throw cause.kind === 'corrupt' ? new DamagedError(cause.message, { cause }) : cause
}
