// Computes the new offset of each partition for `group reset-offsets`, clamped to the partition's log.

import type { PartitionOffset } from '@streambus/client'
import { EARLIEST, LATEST, LogOffsets, logOffsets, type Partitions } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { byTopicAndPartition } from './partition-lag.ts'
import type { ResetTarget } from './reset-target.ts'

/** One partition of a reset. */
export interface ResetRow {
  readonly topic: string
  readonly partition: number
  /** Null: nothing committed. */
  readonly old: number | null
  readonly new: number
  /** The requested offset, before clamping. */
  readonly wanted: number
  readonly start: number
  readonly end: number
}

export interface ResetPlan {
  /** By topic and partition. */
  readonly rows: readonly ResetRow[]
  readonly warnings: readonly string[]
}

export interface PlanOptions {
  readonly target: ResetTarget
  readonly partitions: Partitions
  /** All committed offsets of the group. */
  readonly committed: readonly PartitionOffset[]
  /** Offsets from --from-file; empty for the other targets. */
  readonly fromFile: readonly PartitionOffset[]
  /** Skip missing partitions with a warning instead of failing. */
  readonly skipsMissing: boolean
}

/**
 * Each partition's new offset, clamped as in Kafka's tool. Changes nothing. Throws BrokerError for a missing partition,
 * and Error for --shift-by without a committed offset.
 */
export async function planReset(cluster: ClusterClient, options: PlanOptions): Promise<ResetPlan> {
  const { target, partitions, skipsMissing } = options
  const starts = await logOffsets(cluster, partitions, EARLIEST)
  const times = target.kind === 'time' ? await logOffsets(cluster, partitions, target.timestampMs) : null
  const ends = await logOffsets(cluster, partitions, LATEST)
  const committed = offsetsOf(options.committed)
  const lookUp = { times, fromFile: offsetsOf(options.fromFile) }
  const rows: ResetRow[] = []
  const warnings: string[] = []
  for (const [topic, numbers] of partitions) {
    for (const partition of numbers) {
      const start = starts.get(topic, partition)
      const end = ends.get(topic, partition)
      if (start === null || end === null) {
        if (!skipsMissing) throw missing(topic, partition)
        warnings.push(`skipped partition ${partition} of ${topic}: it no longer exists or has no leader`)
        continue
      }
      const place = { topic, partition, start, end, old: committed.get(topic, partition) }
      const wanted = wantedOffset(target, place, lookUp)
      if (wanted === null) continue
      // Exported offsets are not clamped.
      const taken = target.kind === 'current' ? wanted : Math.min(Math.max(wanted, start), end)
      const row = { ...place, wanted, new: taken }
      rows.push(row)
      if (row.new !== wanted) warnings.push(clampText(row))
    }
  }
  return { rows: rows.sort(byTopicAndPartition), warnings }
}

interface Place {
  readonly topic: string
  readonly partition: number
  readonly start: number
  readonly end: number
  readonly old: number | null
}

/** Null if the partition has no target offset and is skipped. */
function wantedOffset(
  target: ResetTarget,
  { topic, partition, start, end, old }: Place,
  { times, fromFile }: { readonly times: LogOffsets | null; readonly fromFile: LogOffsets }
): number | null {
  switch (target.kind) {
    case 'earliest':
      return start
    case 'latest':
      return end
    case 'offset':
      return target.offset
    case 'shift':
      if (old !== null) return old + target.by
      throw new Error(
        `--shift-by: the group has no committed offset in partition ${partition} of ${topic}; exclude it with --topic ${topic}:…, or use --to-offset`
      )
    case 'time': {
      const found = times?.get(topic, partition) ?? -1
      // No record is that recent, so use the log end.
      return found < 0 ? end : found
    }
    case 'file':
      return fromFile.get(topic, partition)
    case 'current':
      return old
  }
}

function offsetsOf(all: readonly PartitionOffset[]): LogOffsets {
  const offsets = new LogOffsets()
  for (const { topic, partition, offset } of all) offsets.set(topic, partition, offset)
  return offsets
}

function missing(topic: string, partition: number): BrokerError {
  const detail = `does not exist or has no leader; see \`streambus topic describe ${topic}\``
  return new BrokerError(Errors.UNKNOWN_TOPIC_OR_PARTITION, `partition ${partition} of topic ${topic}`, detail)
}

function clampText({ topic, partition, wanted, new: taken, start }: ResetRow): string {
  const [side, end] = wanted < start ? ['below', 'start'] : ['above', 'end']
  return `partition ${partition} of ${topic}: offset ${wanted} is ${side} the log ${end} offset; using ${taken} instead`
}
