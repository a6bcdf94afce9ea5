// Fits the remote logs in the copy of one broker to its local logs, and to what the object store still has.
import fs from 'node:fs'
import { type PartitionRemoteLog, withOrigin } from '@streambus/broker/copied-metadata'
import { openStore } from '@streambus/tiered-storage/open'
import { UsageError } from '../../usage-error.ts'
import { nameOfLog } from '../cluster/saved-cluster.ts'
import { requireOwner } from './choose-cut.ts'
import { damagedSegments, segmentsByOrigin } from './remote-segments.ts'
import { withStore } from './with-store.ts'

export interface AdoptOptions {
  /** The log directories of the copy. */
  readonly directories: readonly string[]
  /** The original broker's store. Undefined: all segments have an origin. */
  readonly url: string | undefined
  readonly onBytes: (bytes: number) => void
}

export interface Adopted {
  /** Every segment has an origin. */
  readonly logs: readonly PartitionRemoteLog[]
  /** Partitions that begin later than in the backup, because the store no longer has their oldest segments. */
  readonly shortened: readonly { readonly partition: string; readonly startOffset: number }[]
}

/** Resolves with the canonical URL. Rejects with UsageError unless the store belongs to this cluster. */
export function requireStoreOf(url: string, clusterId: string): Promise<string> {
  return withStore(url, async store => {
    const owner = await requireOwner(store)
    if (owner.clusterId === clusterId) return store.url
    throw new UsageError(`${store.url} belongs to cluster ${owner.clusterId}, and the backup to ${clusterId}`)
  })
}

/** Only reads the stores. Rejects with StoreError. */
export async function adoptRemoteLogs(all: readonly PartitionRemoteLog[], options: AdoptOptions): Promise<Adopted> {
  const { directories, url, onBytes } = options
  const copied = all.flatMap(each => {
    const directory = directories.map(path => `${path}/${nameOfLog(each)}`).find(path => fs.existsSync(path))
    return directory === undefined ? [] : [truncated(each, activeSegmentOffset(directory))]
  })
  const logs = url === undefined ? copied : withOrigin(copied, url)
  const starts = new Map<PartitionRemoteLog, number>()
  for (const [origin, segments] of segmentsByOrigin(logs)) {
    for (const { partition, segment } of await damagedSegments(origin, segments, { openStore, isDeep: false, onBytes }))
      starts.set(partition, Math.max(starts.get(partition) ?? partition.log.startOffset, segment.endOffset))
  }
  return {
    logs: logs.map(each => ({ ...each, log: { ...each.log, startOffset: starts.get(each) ?? each.log.startOffset } })),
    shortened: Array.from(starts, ([partition, startOffset]) => ({ partition: nameOfLog(partition), startOffset }))
  }
}

/** The metadata is copied last, so it may list segments with records from after the backup. */
function truncated(partition: PartitionRemoteLog, offset: number): PartitionRemoteLog {
  const { log } = partition
  const endOffset = Math.max(Math.min(log.endOffset, offset), log.startOffset)
  const segments = log.segments
    .filter(({ baseOffset }) => endOffset > Math.max(baseOffset, log.startOffset))
    .map(segment => ({ ...segment, endOffset: Math.min(segment.endOffset, endOffset) }))
  return { ...partition, log: { ...log, endOffset, segments } }
}

function activeSegmentOffset(directory: string): number {
  const names = fs.readdirSync(directory).filter(name => /^\d{20}\.log$/.test(name))
  return Number.parseInt(names.sort().at(-1) ?? '0', 10)
}
