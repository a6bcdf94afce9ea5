// Checks that a restored cluster's remote segments exist at their origin: the object stores of earlier clusters.
import {
  type OpenStore,
  type PartitionRemoteLog,
  parseSegmentIndex,
  SEGMENTS_PREFIX,
  StoreError,
  segmentKey,
  verifySegmentObject
} from '@streambus/tiered-storage'
import type { UrlsOfOrigin } from '../host.ts'
import { nameOfLog, type RemoteCheck } from '../restore/saved-cluster.ts'
import { asCorruption, forEachParallel } from './store-access.ts'

export interface LocatedSegment {
  readonly partition: PartitionRemoteLog
  readonly segment: PartitionRemoteLog['log']['segments'][number]
}

export interface CorruptSegment extends LocatedSegment {
  readonly problem: string
}

export interface OriginStores {
  readonly openStore: OpenStore
  readonly urlsOf: UrlsOfOrigin
}

export type SegmentCheck = OriginStores & Omit<RemoteCheck, 'plan'>

/** Resolves with a message for each missing or corrupt segment, and for each inaccessible origin. */
export async function checkRemoteLogs(logs: readonly PartitionRemoteLog[], check: SegmentCheck): Promise<string[]> {
  const messages: string[][] = []
  for (const [origin, segments] of segmentsByOrigin(logs)) {
    const originProblems = await findCorruptSegments(origin, segments, check).then(
      corruptSegments => corruptSegments.map(describe),
      (error: unknown) => {
        // Report the error and continue, because the other partitions can be restored without this store.
        if (!(error instanceof StoreError) || error.kind === 'unavailable') throw error
        return [`${segments.length} remote segments in ${origin} cannot be read: ${error.message}`]
      }
    )
    messages.push(originProblems)
  }
  return messages.flat()
}

/** Groups remote segments by `origin`, which must be set on all of them. */
export function segmentsByOrigin(logs: readonly PartitionRemoteLog[]): ReadonlyMap<string, LocatedSegment[]> {
  const segments = logs.flatMap(partition => partition.log.segments.map(segment => ({ partition, segment })))
  return Map.groupBy(segments, ({ segment }) => segment.origin as string)
}

/**
 * The segments with no valid copy in any object store that `origin` names. Rejects with StoreError if a store is
 * unreadable.
 */
export async function findCorruptSegments(
  origin: string,
  segments: readonly LocatedSegment[],
  check: SegmentCheck
): Promise<CorruptSegment[]> {
  const [firstUrl = '', ...fallbackUrls] = check.urlsOf(origin)
  let corruptSegments = await findCorruptInStore(firstUrl, segments, check)
  for (const url of fallbackUrls)
    if (corruptSegments.length > 0) corruptSegments = await findCorruptInStore(url, corruptSegments, check)
  return corruptSegments
}

/** The leader epoch just below `endOffset`, from the object's index; `lastEpoch` if no store has an intact index. */
export async function readLastEpoch({ partition, segment }: LocatedSegment, stores: OriginStores): Promise<number> {
  for (const url of stores.urlsOf(segment.origin as string)) {
    const store = await stores.openStore(url)
    try {
      const range = { start: segment.sizeBytes, length: segment.indexBytes }
      const { epochs } = parseSegmentIndex(await store.get(segmentKey(partition, segment), range), partition, segment)
      return epochs.findLast(({ startOffset }) => startOffset < segment.endOffset)?.epoch ?? segment.lastEpoch
    } catch (error) {
      asCorruption(error)
    } finally {
      store.close()
    }
  }
  return segment.lastEpoch
}

/** The segments that are missing or corrupt in one store, in the order of `segments`. */
async function findCorruptInStore(
  origin: string,
  segments: readonly LocatedSegment[],
  { openStore, isDeep, onBytes }: SegmentCheck
): Promise<CorruptSegment[]> {
  const store = await openStore(origin)
  try {
    const sizes = new Map<string, number>()
    for await (const { key, sizeBytes } of store.list(SEGMENTS_PREFIX)) {
      sizes.set(key, sizeBytes)
      onBytes(0)
    }
    const problemOf = async ({ partition, segment }: LocatedSegment): Promise<string | null> => {
      const key = segmentKey(partition, segment)
      const actualBytes = sizes.get(key)
      const expectedBytes = segment.sizeBytes + segment.indexBytes
      if (actualBytes === undefined) return `${key} is missing in ${origin}`
      if (actualBytes !== expectedBytes) return `${key} in ${origin} has ${actualBytes} bytes, not ${expectedBytes}`
      if (!isDeep) return null
      try {
        verifySegmentObject(await store.get(key), partition, segment)
        return null
      } catch (error) {
        return `${key} in ${origin}: ${asCorruption(error).message}`
      } finally {
        onBytes(expectedBytes)
      }
    }
    const problems = new Map<LocatedSegment, string | null>()
    await forEachParallel(segments, async each => void problems.set(each, await problemOf(each)))
    return segments.flatMap(each => {
      const problem = problems.get(each) ?? null
      return problem === null ? [] : [{ ...each, problem }]
    })
  } finally {
    store.close()
  }
}

function describe({ partition, segment, problem }: CorruptSegment): string {
  return `${nameOfLog(partition)}, offsets ${segment.baseOffset} to ${segment.endOffset - 1}: ${problem}`
}
