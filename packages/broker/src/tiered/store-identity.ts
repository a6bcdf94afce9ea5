// Keeps requests on the store that a store id names, both on the main thread and in the upload thread.
import { type ObjectStore, readOwner, StoreError, type StoreOptions, wrapStore } from '@streambus/tiered-storage'

/**
 * Begins the store ids of clusters that take the endpoint and region from AWS_PROFILE or the default profile. Earlier
 * releases took only credentials from there. Their clusters still do, so that an upgrade cannot move their store.
 */
export const STORE_ID_PREFIX = 'v2:'

/** The options with which a cluster opens stores. `storeId` is undefined until the cluster has claimed one. */
export function storeOptionsOf(storeId: string | undefined): StoreOptions {
  return { ignoresImplicitProfile: storeId?.startsWith(STORE_ID_PREFIX) === false }
}

export function notMountedError({ url }: ObjectStore, remedy = 'Mount it again'): StoreError {
  return new StoreError('unavailable', `${url} no longer has the cluster's cluster.json. ${remedy}`)
}

/**
 * Wraps a file store, whose mount point accepts writes even while the file system is unmounted. Each operation checks
 * that the owner file has `storeId`, and otherwise calls `onLost` and rejects. `put` needs that so that no object lands
 * in the bare mount point. `list` and `get` need it because the collector would forget the cuts that an unmounted store
 * hides, and later delete them. `get` checks only if the object is missing.
 */
export function mountedStore(store: ObjectStore, storeId: string, onLost: () => void): ObjectStore {
  const requireOwner = async (): Promise<void> => {
    if ((await readOwner(store))?.storeId === storeId) return
    onLost()
    throw notMountedError(store)
  }
  return wrapStore(store, {
    async put(key, parts, options) {
      await requireOwner()
      await store.put(key, parts, options)
      await requireOwner()
      // Read the object back: if it was written while the file system was unmounted, a remount has hidden it.
      await store.get(key, { start: 0, length: 1 }).catch((cause: StoreError) => {
        const message = `${key} is not in ${store.url} after it was written. Check the mount`
        throw cause.kind === 'not-found' ? new StoreError('unavailable', message, { cause }) : cause
      })
    },
    get: (key, range) =>
      store.get(key, range).catch(async (error: StoreError) => {
        if (error.kind === 'not-found') await requireOwner()
        throw error
      }),
    async *list(prefix) {
      await requireOwner()
      yield* store.list(prefix)
      await requireOwner()
    }
  })
}
