// The upload thread. It has its own buffers, and its own connections and credentials for the object store.
import type { Timer } from '@streambus/base'
import { inNextTurn, nodeClock, nodeDisk, postEvent, serveTasks } from '@streambus/base/node'
import { type ObjectStore, readOwner, StoreError } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { mountedStore, storeOptionsOf } from '../store-identity.ts'
import { type UploadTarget, uploadTasks } from './upload-tasks.ts'

/** Fits every object that this thread uploads. Pages that are never written take no memory. */
const BUFFER_BYTES = 32 * 1024 * 1024
const BUFFER_IDLE_MS = 5_000

const storesById = new Map<string, Promise<ObjectStore>>()
const idleBuffers: { readonly buffer: Buffer; readonly expiry: Timer }[] = []

function storeOf(target: UploadTarget): Promise<ObjectStore> {
  const store = storesById.get(target.storeId) ?? openVerified(target)
  storesById.set(target.storeId, store)
  store.catch(() => storesById.delete(target.storeId))
  return store
}

/** Checks the store's id, because an AWS profile may name another endpoint now than when the broker started. */
async function openVerified({ url, storeId }: UploadTarget): Promise<ObjectStore> {
  const store = await openStore(url, { ...storeOptionsOf(storeId), onRequest: postEvent })
  if (url.startsWith('file:')) return mountedStore(store, storeId, () => {})
  try {
    if ((await readOwner(store))?.storeId === storeId) return store
    const remedy = 'Check whether the bucket or the AWS profile has changed'
    throw new StoreError('misconfigured', `${url} no longer has the cluster's cluster.json. ${remedy}`)
  } catch (error) {
    store.close()
    throw error
  }
}

function take(bytes: number): Buffer {
  const idle = bytes <= BUFFER_BYTES ? idleBuffers.pop() : undefined
  idle?.expiry.cancel()
  return idle?.buffer ?? Buffer.allocUnsafeSlow(Math.max(bytes, BUFFER_BYTES))
}

function give(buffer: Buffer): void {
  // Detaching the oldest buffer frees it at once. An idle thread would collect no garbage.
  const free = (): void => void (idleBuffers.shift()?.buffer.buffer as ArrayBuffer | undefined)?.transfer(0)
  idleBuffers.push({ buffer, expiry: nodeClock.after(BUFFER_IDLE_MS, free) })
}

serveTasks(uploadTasks({ disk: nodeDisk, pause: () => new Promise(inNextTurn), buffers: { take, give }, storeOf }))
