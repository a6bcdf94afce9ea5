// Detects a cluster that runs on a copy of another's log directories, while the original cluster has continued to use
// the same object store.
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
    const reason = 'these log directories are an older copy, so this cluster will not write or delete there'
    const remedy = 'Run `streambus restore` on that URL, or on a `streambus backup` of these directories'
    super('misconfigured', `${url} has newer cuts than the metadata: ${reason}. ${remedy}`)
  }
}

/**
 * Runs on the active controller. Each restore point contains the metadata, which records the previous restore point.
 * Rejects with StaleCopy if the newest one records a later restore point than this cluster's metadata does, because
 * another cluster's Raft log must have committed that record. An unrecorded restore point alone proves nothing, because
 * a controller can crash after the PUT. Rejects with another StoreError if the check fails.
 */
export async function requireNoStaleCopy(options: StaleCopyOptions, store: ObjectStore): Promise<void> {
  const { controller, quorum, clock } = options
  const cuts = await listCuts(store)
  const newestCut = cuts.at(-1)
  if (newestCut === undefined || newestCut.atMs === controller.image.remote.store?.lastCutMs) return
  const storeRecord = await storeRecordIn(store, newestCut.key, clock)
  await quorum.confirm().catch((cause: unknown) => {
    throw new StoreError('unavailable', `${store.url} was not checked: the active controller has changed`, { cause })
  })
  const { storeId, lastCutMs: localCutMs = Number.NEGATIVE_INFINITY } = controller.image.remote.store ?? {}
  if (storeRecord?.lastCutMs === undefined || storeRecord.storeId !== storeId) return
  const indexOfCut = (ms: number): number => cuts.findLastIndex(({ atMs }) => atMs === ms)
  // Compare by listing order, which does not depend on clocks, unless this cluster's last restore point has expired.
  const isBehind =
    indexOfCut(localCutMs) >= 0
      ? indexOfCut(storeRecord.lastCutMs) > indexOfCut(localCutMs)
      : storeRecord.lastCutMs > localCutMs
  if (isBehind) throw new StaleCopy(store.url)
}

/** The `remote-store` record of a restore point. Undefined if it has none, is corrupt or was deleted. */
async function storeRecordIn(store: ObjectStore, key: string, clock: Clock) {
  try {
    const { metadata } = await slicedResult(clock, decodeCutInSteps(await store.get(key)), SLICE_MS)
    return new RecordCodec().decodeAll(metadata).find(record => record.type === 'remote-store')
  } catch (error) {
    if (error instanceof StoreError && error.kind !== 'corrupt' && error.kind !== 'not-found') throw error
    return undefined
  }
}
