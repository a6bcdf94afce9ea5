// Stores the remote segments of a restore point as runs of consecutive `sequence` values, usually one run per
// partition. A segment's `sequence` is the remote log's change counter at the time of its upload.
import type { Cut, PartitionId } from '@streambus/tiered-storage'
import type { RemoteTable } from '../../metadata/remote-table.ts'

/** By topic id and partition index: the `sequence` of the first and the last segment of each run. */
export type SegmentRuns = ReadonlyMap<string, ReadonlyMap<number, readonly number[]>>

/** The compact form for retained restore points. By topic id: (partition, first sequence, last sequence) triples. */
export type PackedRuns = ReadonlyMap<string, Uint32Array>

export function segmentRunsOf(remote: RemoteTable): SegmentRuns {
  const topics = new Map<string, Map<number, number[]>>()
  for (const { topicId, index, log } of remote.all()) {
    const runs: number[] = []
    for (const { sequence } of log.segments) {
      if (runs.at(-1) === sequence - 1) runs[runs.length - 1] = sequence
      else runs.push(sequence, sequence)
    }
    if (runs.length > 0) topics.set(topicId, (topics.get(topicId) ?? new Map<number, number[]>()).set(index, runs))
  }
  return topics
}

export function packedRunsOf({ topics }: Cut): PackedRuns {
  const topicRows = topics.map(({ topicId, partitions }) => {
    const rows = partitions.flatMap(({ segmentRuns = [] }, index) =>
      segmentRuns.flatMap((sequence, i) => (i % 2 === 0 ? [index, sequence] : [sequence]))
    )
    return [topicId, Uint32Array.from(rows)] as const
  })
  return new Map(topicRows.filter(([, rows]) => rows.length > 0))
}

export function isInRuns(runs: SegmentRuns, { topicId, index, sequence }: PartitionId & { sequence: number }): boolean {
  const partitionRuns = runs.get(topicId)?.get(index) ?? []
  return partitionRuns.some(
    (first, i) => i % 2 === 0 && first <= sequence && sequence <= (partitionRuns[i + 1] as number)
  )
}

export function isInPackedRuns(runs: PackedRuns, segment: PartitionId & { sequence: number }): boolean {
  const { topicId, index, sequence } = segment
  const rows = runs.get(topicId)
  if (rows === undefined) return false
  let low = 0
  for (let high = rows.length / 3; low < high;) {
    const middle = (low + high) >>> 1
    if ((rows[3 * middle] as number) < index) low = middle + 1
    else high = middle
  }
  for (let i = 3 * low; rows[i] === index; i += 3)
    if ((rows[i + 1] as number) <= sequence && sequence <= (rows[i + 2] as number)) return true
  return false
}
