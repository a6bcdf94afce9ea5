// The planned moves of one round or drain, and the choice of those that start next.
import { type DiskBudget, type HeldPartition, type PlannedMove, planInSteps } from '@streambus/admin/replica-plan'
import { PROBE_TOPIC } from '@streambus/protocol'
import type { BalanceMove } from '../../metadata/balance-state.ts'
import { isHidden } from '../../metadata/hidden-topics.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/image.ts'
import { isReassigning, targetReplicas } from '../reassignment.ts'
import type { SpareBytes } from './disk-space.ts'
import { type BalanceSurvey, hasTarget, isDraining, partitionOf, type Sizes } from './survey.ts'

/**
 * A move ends with a new leader epoch, so the partition's clients refresh their metadata and retry. To delay few
 * records, each interval allows new epochs for this share of the non-empty partitions, and at least `min`.
 */
const EPOCHS_PER_INTERVAL = { share: 0.01, min: 0.25 }

/** A move starts only if this multiple of the partition's size fits, because the logs grow while it runs. */
const GROWTH_FACTOR = 1.1

export interface QueuedMove extends BalanceMove {
  /** The replicas on which the plan is based. */
  readonly original: readonly number[]
  /** The partition's size when the move was planned. The partition is active if its size has changed since. */
  readonly sizeBytes: number | undefined
}

interface PlanOptions {
  readonly balancesBytes: boolean
  readonly spareBytes: SpareBytes
}

export class MoveQueue {
  /** Whether the plan has found nothing to move. */
  isEmptyPlan = true
  /** If the plan is empty, the brokers that would get replicas if they had the disk space. */
  lowSpaceIds: readonly number[] = []
  readonly #image: MetadataImage
  readonly #survey: BalanceSurvey
  readonly #basis: string
  #moves: readonly QueuedMove[] = []
  #epochsPerInterval = 0
  /** The new leader epochs of active partitions that are still allowed. Later intervals repay a negative value. */
  #epochBudget = 0

  constructor(image: MetadataImage, survey: BalanceSurvey) {
    this.#image = image
    this.#survey = survey
    this.#basis = this.#basisOf(survey)
  }

  get length(): number {
    return this.#moves.length
  }

  /** The bytes that each move has to copy. */
  get sizes(): (number | undefined)[] {
    return this.#moves.flatMap(({ replicas, original, sizeBytes }) =>
      replicas.filter(id => !original.includes(id)).map(() => sizeBytes)
    )
  }

  /** Fills the queue, in steps. The plan assumes that the reassignments in progress complete. */
  *plan(sizeOf: Sizes, { balancesBytes, spareBytes }: PlanOptions): Generator<void, void> {
    const image = this.#image
    const { task, fullIds } = this.#survey
    const partitions: HeldPartition[] = []
    const chosen = new Set<HeldPartition>()
    let nonEmptyCount = 0
    for (const topic of image.topics()) {
      if (task === 'round' && topic.name === PROBE_TOPIC) continue
      for (const partition of topic.partitions) {
        const { index } = partition
        const sizeBytes = sizeOf({ topicId: topic.id, index })
        const held = {
          topic: topic.id,
          index,
          replicas: targetReplicas(partition),
          ...(balancesBytes && { sizeBytes })
        }
        partitions.push(held)
        if (!isHidden(topic) && this.#mayMove(partition)) chosen.add(held)
        if (sizeBytes !== undefined && sizeBytes > 0) nonEmptyCount++
      }
    }
    const options = {
      partitions,
      isChosen: (partition: HeldPartition): boolean => chosen.has(partition),
      brokers: [...image.brokers.values()].filter(({ nodeId }) => this.#isStaying(nodeId)),
      fullIds,
      replicationFactor: null,
      isSpread: task === 'round'
    }
    // The plan is optimistic about an unknown size or space, because `take` starts no move until both are known.
    const space: DiskBudget = {
      spareBytes: nodeId => spareBytes(nodeId) ?? Number.POSITIVE_INFINITY,
      neededBytes: ({ topic: topicId, index }) => neededBytes(sizeOf({ topicId, index }) ?? 0)
    }
    const plan = yield* planInSteps({ ...options, space })
    const bytesLeft = spaceLeftAfter(plan, space)
    const fullIdsFor = (move: PlannedMove): number[] =>
      options.brokers.map(({ nodeId }) => nodeId).filter(id => space.neededBytes(move) >= bytesLeft(id))
    this.#epochsPerInterval = Math.max(EPOCHS_PER_INTERVAL.min, EPOCHS_PER_INTERVAL.share * nonEmptyCount)
    this.#moves = plan
      .filter(move => !this.#needsFullBroker(move, [...fullIds, ...fullIdsFor(move)]))
      .map(({ topic: topicId, index, replicas: original, target: replicas }) => {
        return { topicId, index, replicas, original, sizeBytes: sizeOf({ topicId, index }) }
      })
    this.isEmptyPlan = this.#moves.length === 0
    if (!this.isEmptyPlan) return
    const wanted = yield* planInSteps(options)
    const wantedBytesLeft = spaceLeftAfter(wanted, space)
    this.lowSpaceIds = [...new Set(wanted.flatMap(addedIdsOf))]
      .filter(id => wantedBytesLeft(id) <= 0)
      .sort((a, b) => a - b)
  }

  /** Whether the task, the brokers and the queued partitions are still as the plan has assumed. */
  isCurrent(survey: BalanceSurvey): boolean {
    const isValid = (move: QueuedMove): boolean => {
      const partition = partitionOf(this.#image, move)
      return partition !== undefined && this.#mayMove(partition) && hasTarget(partition, move.original)
    }
    return this.#basisOf(survey) === this.#basis && this.#moves.every(isValid)
  }

  /** The first moves that can start now: their partitions have a leader, and the replicas that stay are in the ISR. */
  ready(countMax: number): QueuedMove[] {
    const isReady = (move: QueuedMove): boolean => {
      const partition = partitionOf(this.#image, move)
      if (partition === undefined || partition.leader === -1 || isReassigning(partition)) return false
      return move.original.every(id => partition.isr.includes(id) || !move.replicas.includes(id))
    }
    return this.#moves.filter(isReady).slice(0, Math.max(0, countMax))
  }

  /**
   * Removes and returns the moves to start in this interval. A move that no longer fits is left to the next plan. One
   * whose size or space is unknown goes to the end of the queue. Without a current size, a partition counts as active.
   */
  take(countMax: number, sizeOf: Sizes, spareBytes: SpareBytes): QueuedMove[] {
    this.#epochBudget = Math.min(0, this.#epochBudget) + this.#epochsPerInterval
    const taken: QueuedMove[] = []
    const postponed: QueuedMove[] = []
    const removed = new Set<QueuedMove>()
    const takenBytes = new Map<number, number>()
    for (const move of this.ready(countMax)) {
      const isActive = move.sizeBytes === undefined || move.sizeBytes !== sizeOf(move)
      if (isActive && this.#epochBudget <= 0) continue
      removed.add(move)
      const sizeBytes = sizeOf(move) ?? move.sizeBytes
      const addedIds = move.replicas.filter(id => !move.original.includes(id))
      const totalBytes = (id: number): number => (takenBytes.get(id) ?? 0) + neededBytes(sizeBytes ?? 0)
      if (addedIds.some(id => sizeBytes === undefined || spareBytes(id) === undefined)) postponed.push(move)
      else if (addedIds.every(id => totalBytes(id) < (spareBytes(id) ?? 0))) {
        for (const id of addedIds) takenBytes.set(id, totalBytes(id))
        if (isActive) this.#epochBudget -= newEpochsOf(move)
        taken.push(move)
      }
    }
    this.#moves = [...this.#moves.filter(move => !removed.has(move)), ...postponed]
    return taken
  }

  /** Whether the move loses a replica or a rack only because the brokers `fullIds` cannot take it. It then waits. */
  #needsFullBroker({ replicas, target }: PlannedMove, fullIds: readonly number[]): boolean {
    const rackCount = (ids: readonly number[]): number => new Set(ids.map(id => this.#image.brokers.get(id)?.rack)).size
    const possibleRacks = Math.min(rackCount(replicas), rackCount([...target, ...fullIds]))
    return target.length < replicas.length || rackCount(target) < possibleRacks
  }

  #mayMove(partition: PartitionImage): boolean {
    if (this.#survey.task === 'drain') return isDraining(this.#image, partition)
    return partition.isMovable === true && targetReplicas(partition).every(id => this.#isStaying(id))
  }

  #isStaying(nodeId: number): boolean {
    return this.#image.brokers.has(nodeId) && !this.#image.balance.leavingIds.includes(nodeId)
  }

  #basisOf({ task, fullIds }: BalanceSurvey): string {
    const racks = Array.from(this.#image.brokers.values(), ({ nodeId, rack }) => [nodeId, rack])
    return JSON.stringify([task, fullIds, racks])
  }
}

/** Removing replicas starts a leader epoch. If the former leader stays, electing the preferred one starts another. */
function newEpochsOf({ original, replicas }: QueuedMove): number {
  const [formerLeader = -1] = original
  return Number(original.some(id => !replicas.includes(id))) + Number(replicas.indexOf(formerLeader) > 0)
}

function neededBytes(sizeBytes: number): number {
  return Math.ceil(GROWTH_FACTOR * sizeBytes)
}

function addedIdsOf({ replicas, target }: PlannedMove): number[] {
  return target.filter(id => !replicas.includes(id))
}

/** Each broker's spare bytes once the plan has added its replicas. */
function spaceLeftAfter(plan: readonly PlannedMove[], space: DiskBudget): (nodeId: number) => number {
  const addedBytes = new Map<number, number>()
  for (const move of plan)
    for (const id of addedIdsOf(move)) addedBytes.set(id, (addedBytes.get(id) ?? 0) + space.neededBytes(move))
  return nodeId => space.spareBytes(nodeId) - (addedBytes.get(nodeId) ?? 0)
}
