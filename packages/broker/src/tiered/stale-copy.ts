// Detects a cluster that runs on a copy of log directories, while the original has continued to use the same store.
import type { Clock } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import { decodeCutInSteps, listCuts, type ObjectStore, StoreError } from '@streambus/tiered-storage'
import type { MetadataImage } from '../metadata/image.ts'
import { RecordCodec } from '../metadata/records.ts'

const SLICE_MS = 5

export interface StaleCopyOptions {
  readonly controller: { readonly image: MetadataImage }
  readonly quorum: { confirm(): Promise<void> }
  readonly clock: Clock
}

export class StaleCopy extends StoreError {
  constructor(url: string) {
    const why = 'these log directories are an older copy, so this cluster will not write or delete there'
    const remedy = 'Run `streambus restore` on that URL, or on a `streambus backup` of these directories'
    super('misconfigured', `${url} has newer cuts than the metadata: ${why}. ${remedy}`)
  }
}

/**
 * Runs on the active controller. An unrecorded cut alone proves nothing, because a controller can crash after the PUT.
 * But if that cut's metadata records a later cut than this cluster's does, another Raft log has committed that record.
 * Rejects with StaleCopy then, and with another StoreError if it cannot tell.
 */
export async function requireNoStaleCopy(options: StaleCopyOptions, store: ObjectStore): Promise<void> {
  const { controller, quorum, clock } = options
  const cuts = await listCuts(store)
  const newest = cuts.at(-1)
  if (newest === undefined || newest.atMs === controller.image.remote.store?.lastCutMs) return
  const other = await storeRecordIn(store, newest.key, clock)
  await quorum.confirm().catch((cause: unknown) => {
    throw new StoreError('unavailable', `${store.url} was not checked: the active controller has changed`, { cause })
  })
  const { storeId, lastCutMs: ownMs = Number.NEGATIVE_INFINITY } = controller.image.remote.store ?? {}
  if (other?.lastCutMs === undefined || other.storeId !== storeId) return
  const indexOfCut = (ms: number): number => cuts.findLastIndex(({ atMs }) => atMs === ms)
  // The order of the cuts does not depend on a clock. Only an expired cut has no place in it.
  const isBehind = indexOfCut(ownMs) >= 0 ? indexOfCut(other.lastCutMs) > indexOfCut(ownMs) : other.lastCutMs > ownMs
  if (isBehind) throw new StaleCopy(store.url)
}

/** Undefined also if the cut is corrupt or was deleted. */
async function storeRecordIn(store: ObjectStore, key: string, clock: Clock) {
  try {
    const { metadata } = await slicedResult(clock, decodeCutInSteps(await store.get(key)), SLICE_MS)
    return new RecordCodec().decodeAll(metadata).find(record => record.type === 'remote-store')
  } catch (error) {
    if (error instanceof StoreError && error.kind !== 'corrupt' && error.kind !== 'not-found') throw error
    return undefined
  }
}
