// Resets the committed offsets of a group: first a preview, then exactly the previewed change.

import { type OffsetTarget, resolveOffsetTarget } from '@streambus/admin/changes'
import type { BrokerFacts } from '../broker-facts.ts'
import { isWhole, objectOf } from '../http.ts'
import { type LogSource, recordStoreOf } from '../records/log-source.ts'
import type { PartitionOffsets, RecordStore } from '../records/record-store.ts'
import type { Move, MoveRequest, PlanRequest, Target } from './reset-types.ts'

interface GroupOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export interface MoveSources {
  readonly facts: BrokerFacts
  readonly logs: RecordStore | LogSource
  /** From the group's coordinator. Null: there is no such group. A string is an error. Default: from `facts`. */
  readonly committedOffsets?: (groupId: string) => Promise<readonly GroupOffset[] | string | null>
  /** Commits each offset that is still `from`, in a group without members. An error message, or null, for each. */
  readonly commitOffsets: (
    groupId: string,
    offsets: readonly (GroupOffset & { readonly from: number })[]
  ) => Promise<readonly (string | null)[]>
}

/** Null: there is no such group. A string is an error message. */
export type Moves = readonly Move[] | string | null

export async function planMoves(sources: MoveSources, { id, partition: only, target }: PlanRequest): Promise<Moves> {
  const committed = await committedOffsets(sources, id)
  if (committed === null || typeof committed === 'string') return committed
  const wanted = committed
    .filter(({ topic, partition }) => only === null || (topic === only.topic && partition === only.partition))
    .toSorted((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
  const store = recordStoreOf(sources.logs)
  const timeMs = target.kind === 'time' ? target.value : null
  const planned = Array.from(
    Map.groupBy(wanted, ({ topic }) => topic),
    async ([topic, offsets]) => {
      const partitions = offsets.map(({ partition }) => partition)
      const logs = await store.offsets(topic, partitions, { timeMs }).catch((error: Error) => error)
      return offsets.map((each, at) => moveOf(each, target, logs instanceof Error ? logs : (logs[at] ?? '')))
    }
  )
  return (await Promise.all(planned)).flat()
}

/** An offset that has changed since the preview is not reset. */
export async function moveOffsets(sources: MoveSources, { id, moves }: MoveRequest): Promise<Moves> {
  const committed = await committedOffsets(sources, id)
  if (committed === null || typeof committed === 'string') return committed
  const current = new Map(committed.map(({ topic, partition, offset }) => [`${partition} ${topic}`, offset]))
  const problemOf = ({ topic, partition, from }: MoveRequest['moves'][number]): string | null => {
    const offset = current.get(`${partition} ${topic}`)
    if (offset === undefined) return 'The group no longer has an offset for this partition.'
    return offset === from ? null : `The committed offset is now ${offset}: preview the reset again.`
  }
  const checked = moves.map(move => ({ ...move, problem: problemOf(move) }))
  const possible = checked.filter(({ problem }) => problem === null)
  if (possible.length === 0) return checked
  const problems = await sources.commitOffsets(
    id,
    possible.map(({ topic, partition, from, to }) => ({ topic, partition, from, offset: to }))
  )
  const results = new Map(possible.map((move, index) => [move, problems[index] ?? null]))
  return checked.map(move => ({ ...move, problem: results.get(move) ?? move.problem }))
}

async function committedOffsets(sources: MoveSources, id: string): Promise<readonly GroupOffset[] | string | null> {
  if (sources.committedOffsets !== undefined) return sources.committedOffsets(id)
  const partitions = (await sources.facts.group(id))?.lag.partitions
  return (
    partitions?.map(({ topic, partition, committedOffset }) => ({ topic, partition, offset: committedOffset })) ?? null
  )
}

function moveOf(
  { topic, partition, offset }: GroupOffset,
  target: Target,
  log: PartitionOffsets | string | Error
): Move {
  const move = { topic, partition, from: offset }
  if (log instanceof Error) return { ...move, to: offset, problem: log.message }
  if (typeof log === 'string') return { ...move, to: offset, problem: `The partition is unavailable: ${log}.` }
  const offsets = { start: log.logStartOffset, end: log.highWatermark, atTimestamp: log.timestampOffset ?? -1 }
  const resolved = resolveOffsetTarget(offsetTargetOf(target), { ...offsets, committed: offset })
  return { ...move, to: resolved.offset, problem: null }
}

function offsetTargetOf(target: Target): OffsetTarget {
  if (target.kind === 'offset') return { kind: 'offset', offset: target.value }
  if (target.kind === 'time') return { kind: 'time', timestampMs: target.value }
  if (target.kind === 'skip') return { kind: 'shift', by: 1 }
  return { kind: target.kind === 'oldest' ? 'earliest' : 'latest' }
}

/** Null: the body is invalid. */
export function readPlanRequest(text: string): PlanRequest | null {
  const { id, partition = null, target } = objectOf<PlanRequest>(text)
  if (typeof id !== 'string' || !isTarget(target)) return null
  return partition === null || isPartition(partition) ? { id, partition, target } : null
}

/** Null: the body is invalid. */
export function readMoveRequest(text: string): MoveRequest | null {
  const { id, moves } = objectOf<MoveRequest>(text)
  if (typeof id !== 'string' || !Array.isArray(moves)) return null
  const all = moves as readonly (Partial<Move> | null)[]
  const areValid = all.every(move => isPartition(move) && isWhole(move?.from) && isWhole(move?.to))
  return areValid ? { id, moves } : null
}

function isPartition(value: Partial<Pick<Move, 'topic' | 'partition'>> | null): boolean {
  return typeof value?.topic === 'string' && isWhole(value.partition)
}

function isTarget(target: Partial<Target> | undefined): target is Target {
  const { kind, value } = (target ?? {}) as { readonly kind?: string; readonly value?: unknown }
  if (kind === 'oldest' || kind === 'newest' || kind === 'skip') return true
  return (kind === 'offset' || kind === 'time') && isWhole(value)
}
