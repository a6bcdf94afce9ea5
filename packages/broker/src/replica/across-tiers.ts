// Reads and lookups that cover a replica's remote segments as well as its local log. All may throw RemoteMiss.
import type { Clock } from '@streambus/base'
import { computeCrc, readBaseOffset, readCrc, walkBatches } from '@streambus/protocol/records'
import { type EpochEnd, LogCorrupt, type TimestampOffset } from '@streambus/storage-log'
import { isTiered } from './bounds/bounds.ts'
import { type RemoteBatches, RemoteMiss, type RemoteRange, type RemoteRead } from './remote-tier.ts'
import type { Replica } from './replica.ts'

/** The offsets from `fromOffset` on that only the remote segments have, or null if there are none. */
export function remoteRange(replica: Replica, fromOffset = 0): RemoteRange | null {
  const { remote } = replica
  if (remote === null) return null
  const startOffset = Math.max(fromOffset, replica.clientLogStart)
  // Local data takes precedence, because it needs no download.
  const endOffset = Math.min(remote.endOffset, replica.sharedLogStart)
  if (startOffset >= endOffset) return null
  const { topic, topicId, index } = replica
  return { topic, topicId, index, segments: remote.segments, startOffset, endOffset }
}

/**
 * Reads from the remote segments. Returns null if the next batch is in the local log, at or after `localOffset(replica,
 * fromOffset)`.
 */
export function readRemote(replica: Replica, fromOffset: number, limits: RemoteRead): RemoteBatches | null {
  const range = remoteRange(replica, fromOffset)
  if (range === null) return null
  const result = replica.tier.read(range, limits)
  return result.batches.length === 0 && result.nextOffset >= range.endOffset ? null : intactPart(replica, result)
}

/** A sole replica uploads a corrupt batch unchanged. As a local read does, this one ends before such a batch. */
function intactPart({ topic, index }: Replica, result: RemoteBatches): RemoteBatches {
  const { batches } = result
  let intactBytes = 0
  walkBatches(batches, (at, sizeBytes) => {
    if (readCrc(batches, at) === computeCrc(batches, at, at + sizeBytes)) intactBytes += sizeBytes
    return intactBytes > at
  })
  if (intactBytes === batches.length) return result
  const nextOffset = readBaseOffset(batches, intactBytes)
  if (intactBytes > 0) return { ...result, batches: batches.subarray(0, intactBytes), nextOffset }
  const path = `the remote batch at offset ${nextOffset} of ${topic}-${index}`
  const way = 'Move its readers past it, or delete the records up to its end'
  throw new LogCorrupt({ path, position: 0, reason: 'the checksum is wrong', quarantined: null, way })
}

/**
 * Moves `offset` past a gap between the remote segments and the local log. A follower throws RemoteMiss instead,
 * because its metadata may merely lack the latest remote segments.
 */
export function localOffset(replica: Replica, offset: number): number {
  const { remote, sharedLogStart } = replica
  if (remote === null || offset >= sharedLogStart || offset < replica.clientLogStart) return offset
  if (replica.isLeader || remote.endOffset >= sharedLogStart) return sharedLogStart
  throw new RemoteMiss(new Error(`the follower's metadata has no segment for offset ${offset} yet`), null)
}

export function offsetForTimestamp(replica: Replica, timestamp: number): TimestampOffset | null {
  const range = remoteRange(replica)
  return (range && replica.tier.findTimestamp(range, timestamp)) ?? replica.log.offsetForTimestamp(timestamp)
}

export function offsetOfMaxTimestamp(replica: Replica, untilOffset: number): TimestampOffset | null {
  const range = remoteRange(replica)
  const localMatch = replica.log.offsetOfMaxTimestamp(untilOffset)
  return (range && replica.tier.findMaxTimestamp(range, localMatch?.timestamp ?? 0)) ?? localMatch
}

/** The leader epoch in which `offset` was written, or −1 if it is unknown. */
export function epochAt(replica: Replica, offset: number): number {
  const range = remoteRange(replica, offset)
  const { log } = replica
  return range === null ? log.epochOf(Math.max(offset, log.logStartOffset)) : replica.tier.epochAt(range)
}

/** The end offset of leader epoch `epoch`, as OffsetForLeaderEpoch reports it to consumers. */
export function epochEnd(replica: Replica, epoch: number): EpochEnd {
  return remoteEpochEnd(replica, epoch) ?? replica.epochEndForConsumers(epoch)
}

/**
 * The end of `epoch` in the remote segments, which the local leader epoch cache no longer covers. Null unless the epoch
 * ends below both `belowOffset` and the local log start.
 */
export function remoteEpochEnd(
  replica: Replica,
  epoch: number,
  belowOffset = Number.POSITIVE_INFINITY
): EpochEnd | null {
  const range = epoch < 0 ? null : remoteRange(replica)
  if (range === null || replica.log.endOffsetForEpoch(epoch).endOffset > replica.log.logStartOffset) return null
  if (belowOffset <= range.startOffset) return null
  return replica.tier.epochEnd({ ...range, endOffset: Math.min(range.endOffset, belowOffset) }, epoch)
}

/** Whether deleting the records before `offset` changes the remote log, or must invalidate an upload in flight. */
export function needsTrim({ remote, settings, clientLogStart, highWatermark }: Replica, offset: number): boolean {
  return isTiered(settings, remote) && offset <= highWatermark && offset > (remote?.startOffset ?? clientLogStart)
}

/** Whether `error` only means that a download is in flight and has not failed repeatedly. */
export function isLoading(error: unknown): error is RemoteMiss & { readonly failure: null } {
  return error instanceof RemoteMiss && error.failure === null
}

/** Retries `attempt` after each download that it needs. Rejects with its RemoteMiss after a failure or `waitMs`. */
export async function whenLoaded<T>(clock: Clock, waitMs: number, attempt: () => T): Promise<T> {
  const deadlineMs = clock.monotonicMs() + waitMs
  for (;;) {
    try {
      return attempt()
    } catch (error) {
      const remainingMs = deadlineMs - clock.monotonicMs()
      if (!isLoading(error) || remainingMs <= 0) throw error
      const { promise, resolve: wake } = Promise.withResolvers<void>()
      const timer = clock.after(remainingMs, wake)
      error.notify({ wake })
      await promise
      timer.cancel()
    }
  }
}
