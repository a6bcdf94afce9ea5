// Reads a restore point (cut) of the continuous backup as the source of a restore. Never writes to a store.

import { sleep } from '@streambus/base/scheduling'
import { readBaseOffset, readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { StoreError } from '@streambus/tiered-storage'
import { type Cut, decodeCut, type Extent, type ObjectStore, type OpenStore } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { CorruptBackupError } from '../errors.ts'
import { nameOfLog, type ReadLog, type SavedCluster, type SavedLog } from '../restore/saved-cluster.ts'
import { alternativesTo, type CutChoice, chooseCut, cutName, requireCuts } from './choose-cut.ts'
import { readExtents } from './extent-reader.ts'
import { checkRemoteLogs } from './remote-segments.ts'
import { type RetryOptions, retryingOpener, retryingStore } from './retrying-store.ts'
import { asCorruption } from './store-access.ts'

/** How often the restore yields to the event loop, so that downloads, progress output and Ctrl-C keep working. */
const SLICE_MS = 20

export interface SavedCutOptions extends CutChoice, RetryOptions {
  readonly store: ObjectStore
  /** Opens the stores that hold remote segments. Each is closed after its check. */
  readonly openStore?: OpenStore
}

/**
 * Selects a restore point and downloads its description. Rejects with BackupUsageError, CorruptBackupError or
 * StoreError. All reads wait through an outage of the store.
 */
export async function savedCut(options: SavedCutOptions): Promise<SavedCluster> {
  const store = retryingStore(options.store, options)
  const openOrigin = retryingOpener(options.openStore ?? openStore, options)
  const restorePoints = await requireCuts(store)
  const selectedCut = chooseCut(restorePoints, options)
  const name = cutName(selectedCut)
  const alternatives = alternativesTo(selectedCut, restorePoints)
  const cut = await store
    .get(selectedCut.key)
    .then(decodeCut)
    .catch((error: unknown) => {
      throw new CorruptBackupError(
        `${name} in ${store.url} cannot be read: ${asCorruption(error).message}; ${alternatives}`
      )
    })
  if (cut.atMs !== selectedCut.atMs)
    throw new CorruptBackupError(`${name} in ${store.url} holds another cut; ${alternatives}`)
  const extents = extentsByLog(cut)
  return {
    location: store.url,
    // The id includes the store URL, because the restored metadata contains it and must be identical on all brokers.
    id: JSON.stringify([store.url, cut.storeId, selectedCut.key]),
    createdAt: new Date(cut.atMs).toISOString(),
    objects: { store, openStore: openOrigin, extentsOf: log => extents.get(log) ?? [] },
    brokerIds: cut.brokerIds,
    metadata: cut.metadata,
    logs: [...extents.keys()],
    open: (logs, resumeOffset = 0) =>
      logReader({ ...options, store }, logs, log =>
        (extents.get(log) ?? []).filter(({ endOffset }) => log !== logs[0] || endOffset > resumeOffset)
      ),
    cut: {
      name,
      alternatives,
      checkRemote: ({ plan, ...check }) =>
        checkRemoteLogs(plan.remoteLogs, { ...check, openStore: openOrigin, urlsOf: plan.urlsOf })
    }
  }
}

function extentsByLog({ topics }: Cut): ReadonlyMap<SavedLog, readonly Extent[]> {
  const logs = new Map<SavedLog, readonly Extent[]>()
  for (const { name: topic, partitions, ...topicFields } of topics) {
    for (const [index, { extents, ...offsets }] of partitions.entries()) {
      const bytes = extents.reduce((sum, { length }) => sum + length, 0)
      logs.set({ topic, index, ...topicFields, ...offsets, bytes }, extents)
    }
  }
  return logs
}

function logReader(
  { store, clock }: SavedCutOptions,
  logs: readonly SavedLog[],
  extentsOf: (log: SavedLog) => readonly Extent[]
): ReadLog {
  const results = readExtents(store, logs.flatMap(extentsOf))
  let yieldedMs = clock.monotonicMs()
  const yieldIfDue = async (): Promise<void> => {
    if (clock.monotonicMs() - yieldedMs < SLICE_MS) return
    await sleep(clock, 0)
    yieldedMs = clock.monotonicMs()
  }
  return async (log, { onBatches, onCorruption }) => {
    for (const extent of extentsOf(log)) {
      const result = (await results.next()).value as Buffer | StoreError
      if (Buffer.isBuffer(result) && hasOffsetsOf(extent, result)) onBatches(result)
      else {
        const problem = Buffer.isBuffer(result) ? `${extent.key} holds other batches` : result.message
        onCorruption(
          new CorruptBackupError(
            `${nameOfLog(log)}, offsets ${extent.baseOffset} to ${extent.endOffset - 1}: ${problem}`
          )
        )
      }
      await yieldIfDue()
    }
    await yieldIfDue()
  }
}

/** Whether the batches span the extent's offsets. Compaction may have left a gap at the start. */
function hasOffsetsOf({ baseOffset, endOffset }: Extent, batches: Buffer): boolean {
  let lastBatchPosition = -1
  const wholeBytes = walkBatches(batches, position => void (lastBatchPosition = position))
  if (lastBatchPosition < 0 || wholeBytes !== batches.length) return false
  return readBaseOffset(batches, 0) >= baseOffset && readLastOffset(batches, lastBatchPosition) + 1 === endOffset
}
