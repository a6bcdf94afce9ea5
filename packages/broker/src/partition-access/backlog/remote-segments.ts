// Presents a partition's remote segments to the estimate of its retention headroom.
import type { RetainedSegment } from '@streambus/storage-log'
import { type RemoteLog, segmentIndexAt } from '../../metadata/remote-table.ts'
import { remoteRange } from '../../replica/across-tiers.ts'
import type { Replica } from '../../replica/replica.ts'

const converted = new WeakMap<RemoteLog, readonly RetainedSegment[]>()

/** The segments of both tiers. One that is partly local counts twice, which can only lower the headroom. */
export function withRemoteSegments(replica: Replica, local: readonly RetainedSegment[]): readonly RetainedSegment[] {
  const { remote } = replica
  const range = remoteRange(replica)
  if (remote === null || range === null) return local
  const segments =
    converted.get(remote) ??
    remote.segments.map(({ baseOffset, endOffset, sizeBytes, maxTimestampMs }) => {
      return { baseOffset, endOffset, sizeBytes, maxTimestampMs, createdMs: maxTimestampMs, writtenMs: maxTimestampMs }
    })
  converted.set(remote, segments)
  return segments.slice(0, segmentIndexAt(remote.segments, range.endOffset - 1) + 1).concat(local)
}
