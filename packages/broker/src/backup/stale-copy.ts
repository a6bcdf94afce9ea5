// Detects a cluster that runs on a copy of log directories, while the original has continued to use the same store.
import { decodeCutInSteps, type ListedCut, StoreError } from '@streambus/tiered-storage'
import { RecordCodec } from '../metadata/records.ts'
import { slicedResult } from '../scheduling/time-slices.ts'
import type { ControllerTerm } from './controller-term.ts'

const SLICE_MS = 5

/**
 * Null: no evidence. An unrecorded cut alone proves nothing, because a controller can crash after the PUT. But if that
 * cut's metadata records a later cut than this cluster's does, another Raft log has committed that record.
 */
export async function staleCopyProblem(term: ControllerTerm, cuts: readonly ListedCut[]): Promise<StoreError | null> {
  await term.confirm()
  const ownMs = term.image.remote.store?.lastCutMs
  const newest = cuts.at(-1)
  if (newest === undefined || newest.atMs === ownMs) return null
  const otherMs = await recordedIn(term, newest)
  if (otherMs === undefined) return null
  const [own = -1, other = -1] = [ownMs, otherMs].map(ms => cuts.findLastIndex(({ atMs }) => atMs === ms))
  // The order of the cuts does not depend on a clock. Only an expired cut has no place in it.
  const isBehind = own >= 0 ? other > own : otherMs > (ownMs ?? Number.NEGATIVE_INFINITY)
  if (!isBehind) return null
  const why = 'these log directories are an older copy, so this cluster will not write or delete there'
  const remedy = 'Run `streambus restore` on that URL, or on a `streambus backup` of these directories'
  return new StoreError('misconfigured', `${term.store.url} has newer cuts than the metadata: ${why}. ${remedy}`)
}

/** The time of the last cut that the metadata in `listed` records. Undefined also if it is corrupt or was deleted. */
async function recordedIn({ store, storeId, clock }: ControllerTerm, listed: ListedCut): Promise<number | undefined> {
  try {
    const { metadata } = await slicedResult(clock, decodeCutInSteps(await store.get(listed.key)), SLICE_MS)
    const record = new RecordCodec().decodeAll(metadata).find(each => each.type === 'remote-store')
    return record?.storeId === storeId ? record.lastCutMs : undefined
  } catch (error) {
    if (error instanceof StoreError && (error.kind === 'corrupt' || error.kind === 'not-found')) return undefined
    throw error
  }
}
