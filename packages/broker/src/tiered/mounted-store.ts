// Guards the writes to a file store, whose mount point accepts them also while the file system is not mounted.
import { type ObjectStore, readOwner, StoreError } from '@streambus/tiered-storage'

export function notMounted({ url }: ObjectStore): StoreError {
  const remedy = 'Mount it again. If it was emptied on purpose, restart the brokers'
  return new StoreError('unavailable', `${url} no longer has the cluster's cluster.json. ${remedy}`)
}

/** `store`, with a `put` that resolves only if the object is in the directory `storeId`. Else `onLost` is called. */
export function mountedStore(store: ObjectStore, storeId: string, onLost: () => void): ObjectStore {
  const requireOwner = async (): Promise<void> => {
    if ((await readOwner(store))?.storeId === storeId) return
    onLost()
    throw notMounted(store)
  }
  return {
    url: store.url,
    async put(key, parts, options) {
      await requireOwner()
      await store.put(key, parts, options)
      await requireOwner()
      // The file system may have been mounted again over the object.
      await store.get(key, { start: 0, length: 1 }).catch((cause: StoreError) => {
        const message = `${key} is not in ${store.url} after it was written. Check the mount`
        throw cause.kind === 'not-found' ? new StoreError('unavailable', message, { cause }) : cause
      })
    },
    get: (key, range) => store.get(key, range),
    list: prefix => store.list(prefix),
    delete: keys => store.delete(keys),
    close: () => store.close()
  }
}
