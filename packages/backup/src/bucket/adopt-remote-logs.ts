// Reconciles the remote logs in a broker's restored metadata with its local logs, and with the objects that the store
// still has.

import fs from 'node:fs'
import { nodeClock } from '@streambus/base/node'
import { type PartitionRemoteLog, readOwner, SEGMENTS_PREFIX } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { BackupUsageError } from '../errors.ts'
import type { CopiedMetadata, OnBytes, OutagePolicy } from '../host.ts'
import { nameOfLog } from '../restore/saved-cluster.ts'
import { requireOwner } from './choose-cut.ts'
import { findCorruptSegments, type OriginStores, readLastEpoch, segmentsByOrigin } from './remote-segments.ts'
import { retryingOpener } from './retrying-store.ts'
import { withStore } from './store-access.ts'

export interface ReconcileOptions {
  /** The restored log directories. */
  readonly directories: readonly string[]
  /** The URL of the original broker's object store. Undefined if every segment already names its store in `origin`. */
  readonly url: string | undefined
  readonly metadata: CopiedMetadata
  readonly onBytes: OnBytes
  readonly outage?: OutagePolicy | undefined
}

export interface ReconciledRemoteLogs {
  /** The remote logs. Each segment's `origin` names the old cluster's object store, which contains the segment. */
  readonly logs: readonly PartitionRemoteLog[]
  /** Partitions that begin later than in the backup, because the store no longer has their oldest segments. */
  readonly shortened: readonly { readonly partition: string; readonly startOffset: number }[]
}

/** Resolves with the canonical URL. Rejects with BackupUsageError unless the store belongs to this cluster. */
export function requireStoreOf(url: string, clusterId: string): Promise<string> {
  return withStore(url, async store => {
    // Accept a store that has lost its cluster.json. Each segment is looked up by its unique key later.
    if ((await readOwner(store)) === null) for await (const _ of store.list(SEGMENTS_PREFIX)) return store.url
    const owner = await requireOwner(store)
    if (owner.clusterId === clusterId) return store.url
    throw new BackupUsageError(`${store.url} belongs to cluster ${owner.clusterId}, and the backup to ${clusterId}`)
  })
}

/** Drops the remote segments that are newer than the backup or lost. Only reads the stores. Rejects with StoreError. */
export async function reconcileRemoteLogs(
  remoteLogs: readonly PartitionRemoteLog[],
  options: ReconcileOptions
): Promise<ReconciledRemoteLogs> {
  const { directories, url, metadata, onBytes, outage } = options
  const openOrigin = retryingOpener(openStore, { clock: nodeClock, outage })
  const segmentCheck = { openStore: openOrigin, urlsOf: metadata.urlsOf, isDeep: false, onBytes }
  const logs: PartitionRemoteLog[] = []
  for (const each of url === undefined ? remoteLogs : metadata.withOrigin(remoteLogs, url)) {
    const directory = directories.map(path => `${path}/${nameOfLog(each)}`).find(path => fs.existsSync(path))
    if (directory !== undefined) logs.push(await truncateRemoteLog(each, activeSegmentOffset(directory), segmentCheck))
  }
  const startOffsets = new Map<PartitionRemoteLog, number>()
  for (const [origin, segments] of segmentsByOrigin(logs)) {
    for (const { partition, segment } of await findCorruptSegments(origin, segments, segmentCheck))
      startOffsets.set(partition, Math.max(startOffsets.get(partition) ?? partition.log.startOffset, segment.endOffset))
  }
  return {
    logs: logs.map(each => ({
      ...each,
      log: { ...each.log, startOffset: startOffsets.get(each) ?? each.log.startOffset }
    })),
    shortened: Array.from(startOffsets, ([partition, startOffset]) => ({
      partition: nameOfLog(partition),
      startOffset
    }))
  }
}

/**
 * Truncates a remote log at `offset`. A backup copies the metadata after the partitions, so the metadata may list
 * remote segments with records newer than the backup.
 */
async function truncateRemoteLog(
  partition: PartitionRemoteLog,
  offset: number,
  stores: OriginStores
): Promise<PartitionRemoteLog> {
  const { log } = partition
  const endOffset = Math.max(Math.min(log.endOffset, offset), log.startOffset)
  const segments = log.segments.filter(({ baseOffset }) => endOffset > Math.max(baseOffset, log.startOffset))
  const lastSegment = segments.at(-1)
  if (lastSegment !== undefined && lastSegment.endOffset > endOffset) {
    // Look up the leader epoch at the new end offset. It must be exact: after an unclean election, a leader discards
    // its local log if that log's epoch differs from the remote log's.
    const segment = { ...lastSegment, endOffset }
    segments[segments.length - 1] = { ...segment, lastEpoch: await readLastEpoch({ partition, segment }, stores) }
  }
  return { ...partition, log: { ...log, endOffset, segments } }
}

function activeSegmentOffset(directory: string): number {
  const names = fs.readdirSync(directory).filter(name => /^\d{20}\.log$/.test(name))
  return Number.parseInt(names.sort().at(-1) ?? '0', 10)
}
