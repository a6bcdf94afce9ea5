// Resets the committed offsets of a group in two requests: first a preview, then exactly the previewed change.
import { type OffsetTarget, resolveOffsetTarget } from './offset-target.ts'
import { staleOffsetProblem } from './outcomes.ts'

export type PreviewTarget =
  | { readonly kind: 'oldest' | 'newest' }
  /** Skips the next record, which the consumer cannot process. */
  | { readonly kind: 'skip' }
  | { readonly kind: 'offset'; readonly value: number }
  /** Milliseconds since 1970. */
  | { readonly kind: 'time'; readonly value: number }

/** Requests a preview. */
export interface ResetPreviewRequest {
  readonly id: string
  /** The partition to reset. Null selects all partitions with a committed offset. */
  readonly partition: { readonly topic: string; readonly partition: number } | null
  readonly target: PreviewTarget
}

/** Applies a preview. */
export interface ResetRequest {
  readonly id: string
  readonly moves: readonly Omit<OffsetReset, 'problem'>[]
}

export interface OffsetReset {
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly to: number
  /** Why the offset was not or cannot be reset. Null if there is no error. */
  readonly problem: string | null
}

export interface GroupOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export interface PartitionOffsets {
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** The first offset at or after `timeMs`. Null if there is none, or no time was requested. */
  readonly timestampOffset: number | null
}

/** Returns the offsets of each partition, or the reason why the partition is unavailable. */
type ReadOffsets = (
  topic: string,
  partitions: readonly number[],
  options: { readonly timeMs: number | null }
) => Promise<readonly (PartitionOffsets | string)[]>

/** Commits each offset that still equals `from`, if the group is empty. Returns an error or null per offset. */
export type CommitOffsets = (
  groupId: string,
  offsets: readonly (GroupOffset & { readonly from: number })[]
) => Promise<readonly (string | null)[]>

export async function previewReset(
  { partition: filter, target }: ResetPreviewRequest,
  committed: readonly GroupOffset[],
  store: { readonly offsets: ReadOffsets }
): Promise<OffsetReset[]> {
  const selectedOffsets = committed
    .filter(({ topic, partition }) => filter === null || (topic === filter.topic && partition === filter.partition))
    .toSorted((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
  const timeMs = target.kind === 'time' ? target.value : null
  const offsetsByTopic = Map.groupBy(selectedOffsets, ({ topic }) => topic)
  const topicResets = Array.from(offsetsByTopic, async ([topic, offsets]) => {
    const partitions = offsets.map(({ partition }) => partition)
    const logs = await store.offsets(topic, partitions, { timeMs }).catch((error: Error) => error)
    return offsets.map((each, index) => resetOf(each, target, logs instanceof Error ? logs : (logs[index] ?? '')))
  })
  return (await Promise.all(topicResets)).flat()
}

/** An offset that has changed since the preview is not reset. */
export async function applyReset(
  { id, moves }: ResetRequest,
  committed: readonly GroupOffset[],
  commit: CommitOffsets
): Promise<OffsetReset[]> {
  const currentOffsets = new Map(committed.map(({ topic, partition, offset }) => [`${partition} ${topic}`, offset]))
  const resets = moves.map(move => {
    const currentOffset = currentOffsets.get(`${move.partition} ${move.topic}`) ?? null
    return { ...move, problem: staleOffsetProblem(move.from, currentOffset) }
  })
  const validResets = resets.filter(({ problem }) => problem === null)
  if (validResets.length === 0) return resets
  const commits = validResets.map(({ topic, partition, from, to }) => ({ topic, partition, from, offset: to }))
  const problems = await commit(id, commits)
  for (const [index, reset] of validResets.entries()) reset.problem = problems[index] ?? null
  return resets
}

function resetOf(
  { topic, partition, offset }: GroupOffset,
  target: PreviewTarget,
  log: PartitionOffsets | string | Error
): OffsetReset {
  const move = { topic, partition, from: offset }
  if (log instanceof Error) return { ...move, to: offset, problem: log.message }
  if (typeof log === 'string') return { ...move, to: offset, problem: `The partition is unavailable: ${log}.` }
  const offsets = { start: log.logStartOffset, end: log.highWatermark, atTimestamp: log.timestampOffset ?? -1 }
  const resolution = resolveOffsetTarget(offsetTargetOf(target), { ...offsets, committed: offset })
  return { ...move, to: resolution.offset, problem: null }
}

function offsetTargetOf(target: PreviewTarget): OffsetTarget {
  if (target.kind === 'offset') return { kind: 'offset', offset: target.value }
  if (target.kind === 'time') return { kind: 'time', timestampMs: target.value }
  if (target.kind === 'skip') return { kind: 'shift', by: 1 }
  return { kind: target.kind === 'oldest' ? 'earliest' : 'latest' }
}
