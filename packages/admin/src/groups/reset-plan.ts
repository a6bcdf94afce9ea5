// Computes and commits the new offset of each partition for `group reset-offsets`, clamped to the partition's log.
import { EARLIEST, LATEST, LogOffsets, logOffsets, type PartitionOffset, type Partitions } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { type OffsetTarget, resolveOffsetTarget } from '../changes/offset-target.ts'
import { type OffsetStore, partitionsByTopic, requireNoMembers } from './offset-stores.ts'
import { byTopicAndPartition } from './partition-lag.ts'

/** `file` has an offset per partition; `current` keeps the committed offsets. */
export type ResetTarget = OffsetTarget | { readonly kind: 'file'; readonly path: string } | { readonly kind: 'current' }

/** One partition of a reset. */
export interface ResetRow {
  readonly topic: string
  readonly partition: number
  /** The committed offset; null if the group has none. */
  readonly old: number | null
  readonly new: number
  /** The requested offset, before clamping. */
  readonly wanted: number
  readonly start: number
  readonly end: number
}

export interface ResetPlan {
  /** Sorted by topic and partition. */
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

interface GroupReset extends Pick<PlanOptions, 'target' | 'fromFile'> {
  readonly groupId: string
  /** Null selects the partitions of the file, or else those of the group. */
  readonly selectPartitions: (() => Promise<Partitions>) | null
  readonly shouldCommit: boolean
}

interface GroupResetResult extends ResetPlan {
  readonly isNewGroup: boolean
  /** The first commit error. `rows` omits the partitions whose commit failed. */
  readonly error: Error | null
}

/** Plans the reset of a group without members, and optionally commits it. Returns null if no partition is selected. */
export async function resetGroup(
  cluster: ClusterClient,
  store: OffsetStore,
  { groupId, target, selectPartitions, fromFile, shouldCommit }: GroupReset
): Promise<GroupResetResult | null> {
  const isNewGroup = target.kind !== 'current' && (await requireNoMembers(cluster, store, groupId))
  const storedOffsets = await store.fetch(cluster, groupId)
  const committed = storedOffsets.filter((each): each is PartitionOffset => each.offset !== null)
  const isFile = target.kind === 'file'
  const partitions = (await selectPartitions?.()) ?? partitionsByTopic(isFile ? fromFile : storedOffsets)
  if (partitions.size === 0) return null
  const skipsMissing = selectPartitions === null && !isFile
  const plan = await planReset(cluster, { target, partitions, committed, fromFile, skipsMissing })
  const commits = plan.rows.map(({ topic, partition, new: offset }) => ({ topic, partition, offset }))
  const failed = shouldCommit ? await store.commit(cluster, groupId, commits) : []
  const rows = plan.rows.filter(
    row => !failed.some(({ topic, partition }) => topic === row.topic && partition === row.partition)
  )
  return { ...plan, rows, isNewGroup, error: failed[0]?.error ?? null }
}

/**
 * Each partition's new offset, clamped as in Kafka's tool. Changes nothing. Throws BrokerError for a missing partition,
 * and Error for --shift-by without a committed offset.
 */
export async function planReset(cluster: ClusterClient, options: PlanOptions): Promise<ResetPlan> {
  const { target, partitions, skipsMissing } = options
  const startOffsets = await logOffsets(cluster, partitions, EARLIEST)
  const timestampOffsets = target.kind === 'time' ? await logOffsets(cluster, partitions, target.timestampMs) : null
  const endOffsets = await logOffsets(cluster, partitions, LATEST)
  const committedOffsets = offsetsOf(options.committed)
  const fromFile = offsetsOf(options.fromFile)
  const rows: ResetRow[] = []
  const warnings: string[] = []
  for (const [topic, partitionIndexes] of partitions) {
    for (const partition of partitionIndexes) {
      const start = startOffsets.get(topic, partition)
      const end = endOffsets.get(topic, partition)
      if (start === null || end === null) {
        if (!skipsMissing) throw missingPartitionError(topic, partition)
        warnings.push(`skipped partition ${partition} of ${topic}: it no longer exists or has no leader`)
        continue
      }
      const old = committedOffsets.get(topic, partition)
      if (target.kind === 'shift' && old === null) throw noCommittedOffsetError(topic, partition)
      const offsetTarget = partitionTarget(target, target.kind === 'file' ? fromFile.get(topic, partition) : old)
      if (offsetTarget === null) continue
      const atTimestamp = timestampOffsets?.get(topic, partition) ?? -1
      const { wanted, offset } = resolveOffsetTarget(offsetTarget, { start, end, committed: old ?? 0, atTimestamp })
      // The target `current` exports the committed offsets unchanged, so they are not clamped.
      const row = { topic, partition, start, end, old, wanted, new: target.kind === 'current' ? wanted : offset }
      rows.push(row)
      if (row.new !== wanted) warnings.push(clampText(row))
    }
  }
  return { rows: rows.sort(byTopicAndPartition), warnings }
}

/** The reset target of one partition. `file` and `current` use `offset`; without one, null skips the partition. */
function partitionTarget(target: ResetTarget, offset: number | null): OffsetTarget | null {
  if (target.kind !== 'file' && target.kind !== 'current') return target
  return offset === null ? null : { kind: 'offset', offset }
}

function noCommittedOffsetError(topic: string, partition: number): Error {
  const remedy = `exclude it with --topic ${topic}:…, or use --to-offset`
  return new Error(`--shift-by: the group has no committed offset in partition ${partition} of ${topic}; ${remedy}`)
}

function offsetsOf(entries: readonly PartitionOffset[]): LogOffsets {
  const offsets = new LogOffsets()
  for (const { topic, partition, offset } of entries) offsets.set(topic, partition, offset)
  return offsets
}

function missingPartitionError(topic: string, partition: number): BrokerError {
  const detail = `does not exist or has no leader; see \`streambus topic describe ${topic}\``
  return new BrokerError(Errors.UNKNOWN_TOPIC_OR_PARTITION, `partition ${partition} of topic ${topic}`, detail)
}

function clampText({ topic, partition, wanted, new: clampedOffset, start }: ResetRow): string {
  const [side, end] = wanted < start ? ['below', 'start'] : ['above', 'end']
  return `partition ${partition} of ${topic}: offset ${wanted} is ${side} the log ${end} offset; using ${clampedOffset} instead`
}
