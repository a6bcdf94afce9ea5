// Reads and writes `cluster.json`, which records the cluster that owns an object store prefix.
import { crc32 } from 'node:zlib'
import { OWNER_KEY } from './keys.ts'
import { type ObjectStore, StoreError } from './object-store.ts'

export interface Owner {
  readonly clusterId: string
  /** A random id, needed because two clusters can be configured with the same cluster id. */
  readonly storeId: string
}

/** Reads which cluster owns the prefix, or null if none has claimed it. Rejects with StoreError. */
export async function readOwner(store: ObjectStore): Promise<Owner | null> {
  try {
    return parseOwner(store, await store.get(OWNER_KEY))
  } catch (error) {
    if (error instanceof StoreError && error.kind === 'not-found') return null
    throw error
  }
}

/** Claims the prefix, and resolves with its actual owner, which is another cluster if that claimed it first. */
export async function writeOwner(store: ObjectStore, owner: Owner): Promise<Owner> {
  try {
    await store.put(OWNER_KEY, [encodeOwner(owner)], { ifAbsent: true })
  } catch (error) {
    if (!(error instanceof StoreError) || error.kind !== 'exists') throw error
  }
  // Read the object back: some stores ignore `ifAbsent`, and an `exists` error may come from a retry of this write.
  return parseOwner(store, await store.get(OWNER_KEY))
}

/** Encodes the owner file with a checksum, so that a corrupt id is not mistaken for another cluster's. */
export function encodeOwner({ clusterId, storeId }: Owner): Buffer {
  return Buffer.from(`${JSON.stringify({ clusterId, storeId, crc: crcOf(clusterId, storeId) })}\n`)
}

function crcOf(clusterId: string, storeId: string): number {
  return crc32(`${clusterId} ${storeId}`)
}

function parseOwner(store: ObjectStore, bytes: Buffer): Owner {
  try {
    const { clusterId, storeId, crc } = JSON.parse(bytes.toString()) as Record<string, unknown>
    if (typeof clusterId === 'string' && typeof storeId === 'string' && crc === crcOf(clusterId, storeId))
      return { clusterId, storeId }
  } catch {
    // Invalid JSON falls through to the error below.
  }
  throw new StoreError('corrupt', `${OWNER_KEY} in ${store.url} is corrupt, or was not written by StreamBus`)
}
