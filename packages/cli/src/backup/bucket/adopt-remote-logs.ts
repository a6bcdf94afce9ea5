// Fits the remote logs in the copy of one broker to its local logs, and to what the object store still has.
import fs from 'node:fs'
import { type PartitionRemoteLog, withOrigin } from '@streambus/broker/copied-metadata'
import { openStore } from '@streambus/tiered-storage/open'
import { UsageError } from '../../usage-error.ts'
import { nameOfLog } from '../cluster/saved-cluster.ts'
import { requireOwner } from './choose-cut.ts'
import { damagedSegments, readLastEpoch, segmentsByOrigin } from './remote-segments.ts'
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
  const logs: PartitionRemoteLog[] = []
  for (const each of url === undefined ? all : withOrigin(all, url)) {
    const directory = directories.map(path => `${path}/${nameOfLog(each)}`).find(path => fs.existsSync(path))
    if (directory !== undefined) logs.push(await truncated(each, activeSegmentOffset(directory)))
  }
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
async function truncated(partition: PartitionRemoteLog, offset: number): Promise<PartitionRemoteLog> {
  const { log } = partition
  const endOffset = Math.max(Math.min(log.endOffset, offset), log.startOffset)
  const segments = log.segments.filter(({ baseOffset }) => endOffset > Math.max(baseOffset, log.startOffset))
  const last = segments.at(-1)
  if (last !== undefined && last.endOffset > endOffset) {
    // After an unclean election, a leader discards its log if this epoch differs from its own.
    const segment = { ...last, endOffset }
    segments[segments.length - 1] = { ...segment, lastEpoch: await readLastEpoch({ partition, segment }, openStore) }
  }
  return { ...partition, log: { ...log, endOffset, segments } }
}

function activeSegmentOffset(directory: string): number {
  const names = fs.readdirSync(directory).filter(name => /^\d{20}\.log$/.test(name))
  return Number.parseInt(names.sort().at(-1) ?? '0', 10)
}
