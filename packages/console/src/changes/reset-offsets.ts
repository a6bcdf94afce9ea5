// Resets the committed offsets of a group: first a preview, then exactly the previewed change.
import { type OffsetTarget, resolveOffsetTarget } from '@streambus/admin/changes'
import type { BrokerFacts } from '../broker-facts.ts'
import { isNonNegativeInteger, parseJsonObject } from '../http.ts'
import { type LogSource, recordStoreOf } from '../records/log-source.ts'
import type { PartitionOffsets, RecordStore } from '../records/record-store.ts'
import type { OffsetReset, ResetPreviewRequest, ResetRequest, Target } from './reset-types.ts'

interface GroupOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export interface ResetSources {
  readonly facts: BrokerFacts
  readonly logs: RecordStore | LogSource
  /**
   * Reads a group's offsets from its coordinator: null for an unknown group, or an error message. Default: from
   * `facts`.
   */
  readonly committedOffsets?: (groupId: string) => Promise<readonly GroupOffset[] | string | null>
  /** Commits each offset that still equals `from`, if the group is empty. Returns an error or null per offset. */
  readonly commitOffsets: (
    groupId: string,
    offsets: readonly (GroupOffset & { readonly from: number })[]
  ) => Promise<readonly (string | null)[]>
}

/** The resets, an error message, or null if the group does not exist. */
export type ResetResult = readonly OffsetReset[] | string | null

export async function previewReset(
  sources: ResetSources,
  { id, partition: filter, target }: ResetPreviewRequest
): Promise<ResetResult> {
  const groupOffsets = await committedOffsets(sources, id)
  if (groupOffsets === null || typeof groupOffsets === 'string') return groupOffsets
  const selectedOffsets = groupOffsets
    .filter(({ topic, partition }) => filter === null || (topic === filter.topic && partition === filter.partition))
    .toSorted((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
  const store = recordStoreOf(sources.logs)
  const timeMs = target.kind === 'time' ? target.value : null
  const topicResets = Array.from(
    Map.groupBy(selectedOffsets, ({ topic }) => topic),
    async ([topic, offsets]) => {
      const partitions = offsets.map(({ partition }) => partition)
      const logs = await store.offsets(topic, partitions, { timeMs }).catch((error: Error) => error)
      return offsets.map((each, index) => resetOf(each, target, logs instanceof Error ? logs : (logs[index] ?? '')))
    }
  )
  return (await Promise.all(topicResets)).flat()
}

/** An offset that has changed since the preview is not reset. */
export async function resetOffsets(sources: ResetSources, { id, moves }: ResetRequest): Promise<ResetResult> {
  const groupOffsets = await committedOffsets(sources, id)
  if (groupOffsets === null || typeof groupOffsets === 'string') return groupOffsets
  const currentOffsets = new Map(groupOffsets.map(({ topic, partition, offset }) => [`${partition} ${topic}`, offset]))
  const problemOf = ({ topic, partition, from }: ResetRequest['moves'][number]): string | null => {
    const offset = currentOffsets.get(`${partition} ${topic}`)
    if (offset === undefined) return 'The group no longer has an offset for this partition.'
    return offset === from ? null : `The committed offset is now ${offset}: preview the reset again.`
  }
  const resets = moves.map(move => ({ ...move, problem: problemOf(move) }))
  const validResets = resets.filter(({ problem }) => problem === null)
  if (validResets.length === 0) return resets
  const problems = await sources.commitOffsets(
    id,
    validResets.map(({ topic, partition, from, to }) => ({ topic, partition, from, offset: to }))
  )
  const results = new Map(validResets.map((move, index) => [move, problems[index] ?? null]))
  return resets.map(move => ({ ...move, problem: results.get(move) ?? move.problem }))
}

async function committedOffsets(sources: ResetSources, id: string): Promise<readonly GroupOffset[] | string | null> {
  if (sources.committedOffsets !== undefined) return sources.committedOffsets(id)
  const partitions = (await sources.facts.group(id))?.lag.partitions
  return (
    partitions?.map(({ topic, partition, committedOffset }) => ({ topic, partition, offset: committedOffset })) ?? null
  )
}

function resetOf(
  { topic, partition, offset }: GroupOffset,
  target: Target,
  log: PartitionOffsets | string | Error
): OffsetReset {
  const move = { topic, partition, from: offset }
  if (log instanceof Error) return { ...move, to: offset, problem: log.message }
  if (typeof log === 'string') return { ...move, to: offset, problem: `The partition is unavailable: ${log}.` }
  const offsets = { start: log.logStartOffset, end: log.highWatermark, atTimestamp: log.timestampOffset ?? -1 }
  const resolution = resolveOffsetTarget(offsetTargetOf(target), { ...offsets, committed: offset })
  return { ...move, to: resolution.offset, problem: null }
}

function offsetTargetOf(target: Target): OffsetTarget {
  if (target.kind === 'offset') return { kind: 'offset', offset: target.value }
  if (target.kind === 'time') return { kind: 'time', timestampMs: target.value }
  if (target.kind === 'skip') return { kind: 'shift', by: 1 }
  return { kind: target.kind === 'oldest' ? 'earliest' : 'latest' }
}

/** Returns null if the body is invalid. */
export function readPreviewRequest(text: string): ResetPreviewRequest | null {
  const { id, partition = null, target } = parseJsonObject<ResetPreviewRequest>(text)
  if (typeof id !== 'string' || !isTarget(target)) return null
  return partition === null || isPartition(partition) ? { id, partition, target } : null
}

/** Returns null if the body is invalid. */
export function readResetRequest(text: string): ResetRequest | null {
  const { id, moves } = parseJsonObject<ResetRequest>(text)
  if (typeof id !== 'string' || !Array.isArray(moves)) return null
  const entries = moves as readonly (Partial<OffsetReset> | null)[]
  const areValid = entries.every(
    move => isPartition(move) && isNonNegativeInteger(move?.from) && isNonNegativeInteger(move?.to)
  )
  return areValid ? { id, moves } : null
}

function isPartition(value: Partial<Pick<OffsetReset, 'topic' | 'partition'>> | null): boolean {
  return typeof value?.topic === 'string' && isNonNegativeInteger(value.partition)
}

function isTarget(target: Partial<Target> | undefined): target is Target {
  const { kind, value } = (target ?? {}) as { readonly kind?: string; readonly value?: unknown }
  if (kind === 'oldest' || kind === 'newest' || kind === 'skip') return true
  return (kind === 'offset' || kind === 'time') && isNonNegativeInteger(value)
}
