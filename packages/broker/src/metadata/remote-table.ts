// The part of the metadata that describes the object store: its id, the last backup, and each partition's segments.

import type { PartitionRemoteLog, RemoteBounds, RemoteLog, RemoteSegment } from '@streambus/tiered-storage'

export type { PartitionRemoteLog, RemoteBounds, RemoteLog, RemoteSegment }

/** Sets a remote log's bounds, drops the segments outside them, and appends `added`. */
export interface RemoteLogRecord extends RemoteBounds {
  readonly type: 'remote-log'
  readonly topicId: string
  readonly index: number
  readonly added: readonly RemoteSegment[]
  /** After a restore, segments below this offset are now in this cluster's object store, and lose their `origin`. */
  readonly copiedOffset?: number
}

export interface RemoteStoreRecord {
  readonly type: 'remote-store'
  /**
   * A random id that is also written to the owner file in the object store. Each broker checks that the two match
   * before it uses its configured store.
   */
  readonly storeId: string
  /** The time of the latest complete backup in this object store. */
  readonly lastCutMs?: number
  /**
   * True if the latest backup expired while backups were disabled. `lastCutMs` is kept, because `tiered/stale-copy.ts`
   * uses it to detect a cluster that runs on an outdated copy of the log directories.
   */
  readonly isCutExpired?: boolean
  /**
   * The last earlier store that had a cut; since metadata.version 29. It may only be unmounted. Without its last cut, a
   * cluster that returns to it would look like a stale copy.
   */
  readonly former?: Pick<RemoteStoreRecord, 'storeId' | 'lastCutMs' | 'isCutExpired'>
}

/** Keeps a snapshot's records small. */
const SEGMENTS_PER_RECORD = 200

export class RemoteTable {
  /** The cluster's object store, or null if it never had one. */
  store: Omit<RemoteStoreRecord, 'type'> | null = null
  readonly #logs = new Map<string, Map<number, RemoteLog>>()

  /** A partition's remote log; undefined if the partition was never tiered. */
  logOf(topicId: string, index: number): RemoteLog | undefined {
    return this.#logs.get(topicId)?.get(index)
  }

  *all(): Generator<{ readonly topicId: string; readonly index: number; readonly log: RemoteLog }> {
    for (const [topicId, logs] of this.#logs) for (const [index, log] of logs) yield { topicId, index, log }
  }

  apply(record: RemoteLogRecord): void {
    const { topicId, index, startOffset, endOffset, sequence, leaderEpoch } = record
    const logs = this.#logs.get(topicId) ?? new Map<number, RemoteLog>()
    const segments = retainedSegments(logs.get(index)?.segments ?? [], record).concat(record.added)
    let sizeBytes = 0
    for (const segment of segments) sizeBytes += segment.sizeBytes
    this.#logs.set(topicId, logs.set(index, { startOffset, endOffset, sequence, leaderEpoch, segments, sizeBytes }))
  }

  removeTopic(topicId: string): void {
    this.#logs.delete(topicId)
  }

  clear(): void {
    this.store = null
    this.#logs.clear()
  }

  *records(): Generator<RemoteLogRecord | RemoteStoreRecord> {
    if (this.store !== null) yield { type: 'remote-store', ...this.store }
    for (const { topicId, index, log } of this.all()) {
      const { segments, sizeBytes: _, ...bounds } = log
      for (let start = 0; start === 0 || start < segments.length; start += SEGMENTS_PER_RECORD) {
        const added = segments.slice(start, start + SEGMENTS_PER_RECORD)
        const endOffset = added.at(-1)?.endOffset ?? log.endOffset
        yield { type: 'remote-log', topicId, index, ...bounds, endOffset, added }
      }
    }
  }
}

/** Whether an unclean election followed the last upload, so that local logs may differ from the remote segments. */
export function mayHaveDiverged(log: RemoteLog, uncleanEpoch = -1): boolean {
  return log.endOffset > 0 && uncleanEpoch > log.leaderEpoch
}

/**
 * Splits a segment's `origin` at spaces into the URL prefixes to try, in order. There are several if the source cluster
 * was itself restored: the segment may still be in the older object store, or the source cluster may have copied it to
 * its own store after the backup. The URLs contain no spaces.
 */
export function urlsOf(origin: string): string[] {
  return origin.split(' ')
}

/** The index of the segment that holds `offset`, or of the first one after it; the count if there is none. */
export function segmentIndexAt(segments: readonly RemoteSegment[], offset: number): number {
  let low = 0
  let high = segments.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((segments[middle] as RemoteSegment).endOffset <= offset) low = middle + 1
    else high = middle
  }
  return low
}

function retainedSegments(segments: readonly RemoteSegment[], record: RemoteLogRecord): RemoteSegment[] {
  const { startOffset, added, copiedOffset = 0 } = record
  const untilOffset = added[0]?.baseOffset ?? record.endOffset
  if (untilOffset <= startOffset) return []
  const remainingSegments = segments.slice(
    segmentIndexAt(segments, startOffset),
    segmentIndexAt(segments, untilOffset - 1) + 1
  )
  for (const [index, segment] of remainingSegments.entries()) {
    if (segment.baseOffset >= copiedOffset) break
    const { origin, ...copiedSegment } = segment
    if (origin !== undefined) remainingSegments[index] = copiedSegment
  }
  return remainingSegments
}
