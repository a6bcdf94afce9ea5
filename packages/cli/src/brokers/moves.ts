// Plans, starts and monitors partition reassignments.
import { type PlannedMove, planReplicas, type ReplicaPlanOptions } from '@streambus/broker/replica-plan'
import { check } from '@streambus/client'
import { alterPartitionReassignmentsApi, Errors, errorByCode } from '@streambus/protocol'
import { BrokerError, type ClusterClient, sleep } from '@streambus/wire-client'
import type { Call } from '../io.ts'
import { formatBytes } from '../output/format.ts'
import { printTable } from '../output/table.ts'
import type { Sink } from '../sink.ts'
import {
  type BrokerState,
  type ClusterState,
  type MoveState,
  nameOf,
  type PartitionState,
  type ReplicaSizes,
  readMoves,
  readSizes
} from './cluster-state.ts'
import { counted } from './judge-cluster.ts'

const MOVES_PER_REQUEST = 1_000
const ROWS_MAX = 20
const LOOK_MS = 500
/** Interval between progress lines. */
const SAY_MS = 5_000

export interface Plan {
  readonly moves: readonly PlannedMove[]
  /** Bytes to replicate, by the sizes that brokers report. */
  readonly bytes: number
}

/** Computes the target assignment; see ReplicaPlanOptions. */
export async function planMoves(
  cluster: ClusterClient,
  state: ClusterState,
  wish: Omit<ReplicaPlanOptions, 'partitions' | 'brokers'> & { readonly onto: readonly BrokerState[] }
): Promise<Plan> {
  const candidates = wish.onto.map(({ id: nodeId, rack }) => ({ nodeId, rack }))
  const moves = planReplicas({ ...wish, partitions: settled(state), brokers: candidates })
  const sizes = await readSizes(cluster, state.brokers)
  let bytes = 0
  for (const move of moves) {
    const added = move.target.filter(id => !move.replicas.includes(id)).length
    bytes += added * largest(sizes, move, move.replicas)
  }
  return { moves, bytes }
}

/** The assignment after all current reassignments complete. */
export function settled({ partitions, moves }: Pick<ClusterState, 'partitions' | 'moves'>): readonly PartitionState[] {
  const leaving = new Map(moves.map(move => [nameOf(move), move.removing]))
  return partitions.map(partition => {
    const removing = leaving.get(nameOf(partition)) ?? []
    return { ...partition, replicas: partition.replicas.filter(id => !removing.includes(id)) }
  })
}

export function printPlan(sink: Sink, { moves, bytes }: Plan): void {
  printTable(
    sink,
    [
      { title: 'PARTITION', value: nameOf, cuts: true },
      { title: 'CURRENT', value: ({ replicas }) => replicas.join(',') },
      { title: 'TARGET', value: ({ target }) => target.join(',') }
    ],
    moves.slice(0, ROWS_MAX)
  )
  if (moves.length > ROWS_MAX) sink.line(`and ${moves.length - ROWS_MAX} more`)
  sink.line(`to reassign: ${counted(moves.length, 'partition')}; to copy: ${formatBytes(bytes)}`)
}

/** Null if no partition loses replicas. */
export function fewerCopies({ moves }: Plan): string | null {
  const count = moves.filter(({ replicas, target }) => target.length < replicas.length).length
  return count === 0 ? null : `${counted(count, 'partition')} will have fewer replicas`
}

/**
 * A null target cancels a reassignment. Throws BrokerError for the first rejected partition; the others have started.
 */
export async function beginMoves(
  cluster: ClusterClient,
  wishes: readonly { readonly topic: string; readonly index: number; readonly target: readonly number[] | null }[]
): Promise<void> {
  for (let at = 0; at < wishes.length; at += MOVES_PER_REQUEST) {
    const topics = Map.groupBy(wishes.slice(at, at + MOVES_PER_REQUEST), ({ topic }) => topic)
    const answer = await cluster.sendToAny(alterPartitionReassignmentsApi, {
      topics: [...topics].map(([name, own]) => ({
        name,
        partitions: own.map(({ index, target }) => ({ partitionIndex: index, replicas: target }))
      }))
    })
    check('reassignments', answer)
    for (const { name: topic, partitions } of answer.responses) {
      for (const { partitionIndex: index, errorCode, errorMessage } of partitions) {
        if (errorCode === Errors.NONE.code) continue
        throw new BrokerError(errorByCode(errorCode), `partition ${nameOf({ topic, index })}`, errorMessage)
      }
    }
  }
}

/** Resolves when these reassignments are complete, and prints progress to stderr. */
export async function untilMoved(
  { io }: Pick<Call, 'io'>,
  cluster: ClusterClient,
  ours: readonly { readonly topic: string; readonly index: number }[]
): Promise<void> {
  const names = new Set(ours.map(nameOf))
  let saidMs = io.clock.monotonicMs()
  for (;;) {
    const left = (await readMoves(cluster)).filter(move => names.has(nameOf(move)))
    if (left.length === 0) return
    if (io.clock.monotonicMs() - saidMs >= SAY_MS) {
      saidMs = io.clock.monotonicMs()
      io.stderr.line(`reassigned so far: ${names.size - left.length} of ${counted(names.size, 'partition')}`)
    }
    await sleep(io.clock, LOOK_MS)
  }
}

/** The share (0 … 1) of the partition that its new replicas have copied. */
export function shareCopied({ partitions }: ClusterState, sizes: ReplicaSizes, move: MoveState): number {
  if (move.adding.length === 0) return 1
  const { replicas = [] } = partitions.find(each => each.topic === move.topic && each.index === move.index) ?? {}
  const whole = largest(sizes, move, replicas)
  if (whole === 0) return 1
  const copied = move.adding.reduce((sum, id) => sum + Math.min(whole, sizes(move, id)), 0)
  return copied / (whole * move.adding.length)
}

function largest(sizes: ReplicaSizes, partition: { topic: string; index: number }, brokers: readonly number[]): number {
  return brokers.reduce((most, id) => Math.max(most, sizes(partition, id)), 0)
}
