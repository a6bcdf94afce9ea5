// The active controller's replica balancer: starts a few planned reassignments at a time, and records its progress.
import { type Clock, mark } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import type { BalanceMove, BalanceState } from '../../metadata/balance-state.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { BalanceStep, ClusterCommands } from '../cluster-commands.ts'
import {
  bytesToCopy,
  readSpace,
  SpaceBudget,
  SpaceHolds,
  type SpaceReports,
  type SpaceSource,
  type SpareBytes
} from './disk-space.ts'
import { MoveQueue } from './move-queue.ts'
import type { BalanceSettings } from './settings.ts'
import {
  allPartitions,
  type BalanceSurvey,
  isDraining,
  partitionOf,
  readSizes,
  type SizeSource,
  type Sizes,
  surveyBalance,
  totalBytes
} from './survey.ts'

/**
 * The throttle doubles if, for `windowMs`, producers write at least `loadMin` of it to the moving partitions, and the
 * bytes left to copy fall by less than `share` of the configured rate.
 */
const CATCH_UP = { windowMs: 10_000, loadMin: 0.5, share: 0.1, factorMax: 2 ** 30 }

/** While the moves wait for disk space, they are planned again after this many intervals. */
const REPLAN_INTERVALS = 10

/** The running moves and their progress at the start of a CATCH_UP window. */
interface CatchUpWindow {
  readonly moves: string
  readonly bytesLeft: number
  readonly leaderBytes: number
  readonly startMs: number
}

export interface ReplicaBalancerOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  readonly settings: () => BalanceSettings
  readonly cluster: Pick<ClusterCommands, 'rebalance'>
  readonly replicaSizes: SizeSource
  readonly spareSpace: SpaceSource
  /** Above 0 while a broker has just started; see RecentlyUnfencedBrokers. */
  readonly clientBackoffMs: (nodeId: number) => number
}

export class ReplicaBalancer {
  readonly #options: ReplicaBalancerOptions
  readonly #holds: SpaceHolds
  #queue: MoveQueue | null = null
  #plannedMs = 0
  /** The state after this balancer's last step. If any other command or controller replaces it, the queue is stale. */
  #knownState: BalanceState | null = null
  #window: CatchUpWindow | null = null
  #lastStepMs = Number.NEGATIVE_INFINITY
  #isStepping = false

  constructor(options: ReplicaBalancerOptions) {
    this.#options = options
    this.#holds = new SpaceHolds(options.clock, options.image)
  }

  /** Called often on the active controller. It does not await the step: a slow broker must not delay a failover. */
  tick(): void {
    const { clock, image, settings } = this.#options
    const { isPending, leavingIds, moves } = image.balance
    if (this.#isStepping || (!isPending && leavingIds.length + moves.length === 0)) return
    if (clock.monotonicMs() - this.#lastStepMs < settings()['replica.rebalance.interval.ms']) return
    this.#lastStepMs = clock.monotonicMs()
    this.#isStepping = true
    void this.#step().then(() => (this.#isStepping = false))
  }

  async #step(): Promise<void> {
    const { image, settings, cluster, replicaSizes, spareSpace } = this.#options
    const state = image.balance
    const survey = surveyBalance(image, settings())
    if (state !== this.#knownState || this.#queue?.isCurrent(survey) === false) this.#queue = null
    if (survey.task === null && state.moves.length === 0 && state.remaining === null) return
    const isPlanning = this.#mayStart(survey) && this.#needsPlan(survey)
    if (isPlanning) await this.#plan(survey)
    // Moves start one interval after their plan, because only two samples of a size show which partitions are active.
    const slots =
      isPlanning || !this.#mayStart(survey) ? 0 : settings()['replica.rebalance.max.moves'] - survey.running.length
    const moves = [...survey.running, ...(this.#queue?.ready(slots) ?? [])]
    const sizeOf = await readSizes(image, replicaSizes, moves)
    // Read the space after the sizes, so that the bytes which are copied in between count twice rather than not at all.
    const reports = await readSpace(
      image,
      spareSpace,
      moves.flatMap(({ replicas }) => replicas)
    )
    let isRepeated = false
    const decide = (): BalanceStep | null => {
      // A decision that was discarded after a handover has taken moves from the queue, so they are planned again.
      if (isRepeated) this.#queue = null
      isRepeated = true
      return image.balance === state ? this.#decide(slots, sizeOf, reports) : null
    }
    this.#knownState = await cluster.rebalance(decide)
  }

  #needsPlan({ running }: BalanceSurvey): boolean {
    const { clock, settings } = this.#options
    const queue = this.#queue
    if (queue === null) return true
    if (queue.length + running.length > 0) return false
    const isOld =
      clock.monotonicMs() - this.#plannedMs >= REPLAN_INTERVALS * settings()['replica.rebalance.interval.ms']
    return !queue.isEmptyPlan || (queue.lowSpaceIds.length > 0 && isOld)
  }

  #mayStart({ task, downIds, otherReassignments }: BalanceSurvey): boolean {
    const { image, clientBackoffMs } = this.#options
    if (task === null || downIds.length > 0 || otherReassignments > 0) return false
    // The wait gives brokers that join together a single plan, and keeps a round out of a rolling restart.
    return task === 'drain' || [...image.brokers.keys()].every(nodeId => clientBackoffMs(nodeId) === 0)
  }

  async #plan(survey: BalanceSurvey): Promise<void> {
    const { clock, image, replicaSizes, spareSpace } = this.#options
    const queue = new MoveQueue(image, survey)
    const sizeOf = await readSizes(image, replicaSizes, allPartitions(image))
    const reports = await readSpace(image, spareSpace, image.brokers.keys())
    const spareBytes = this.#spareBytes(new SpaceBudget(image, reports, survey.running, sizeOf), survey)
    // The plan that follows a completed one covers new partitions. It ignores sizes, which never stop changing.
    await runSliced(clock, queue.plan(sizeOf, { balancesBytes: this.#queue === null, spareBytes }))
    this.#queue = queue
    this.#plannedMs = clock.monotonicMs()
  }

  #spareBytes(budget: SpaceBudget, { task }: BalanceSurvey): SpareBytes {
    return nodeId => (this.#holds.isHeld(nodeId) ? 0 : budget.spareBytes(nodeId, task))
  }

  /** Runs in the command queue, and surveys again, because the metadata may have changed while sizes were read. */
  #decide(slots: number, sizeOf: Sizes, reports: SpaceReports): BalanceStep {
    const { image, settings } = this.#options
    const { isPending, leavingIds } = image.balance
    const survey = surveyBalance(image, settings())
    const queue = this.#queue?.isCurrent(survey) === true ? this.#queue : null
    const budget = new SpaceBudget(image, reports, survey.running, sizeOf)
    const started = queue?.take(this.#mayStart(survey) ? slots : 0, sizeOf, this.#spareBytes(budget, survey)) ?? []
    const cancelled = survey.running.filter(move => this.#mustCancel(move, budget))
    this.#holdFullTargets(cancelled, survey, budget)
    const moves = [...survey.running, ...started].map(({ topicId, index, replicas }) => ({ topicId, index, replicas }))
    const sizes = moves.flatMap(move => [...bytesToCopy(image, move, sizeOf).values()])
    const remaining = queue && { moves: moves.length + queue.length, bytes: totalBytes([...sizes, ...queue.sizes]) }
    const lowSpaceIds = queue?.lowSpaceIds ?? []
    // A broker that is full or low on space has not got its share, so the task waits for it.
    const isDone = queue?.isEmptyPlan === true && moves.length + survey.fullIds.length + lowSpaceIds.length === 0
    if (isDone) this.#queue = null
    const factor = this.#throttleFactor(moves, survey.downIds.length > 0 ? null : totalBytes(sizes), sizeOf)
    // The move that has ended may be the only one that needed a higher throttle.
    const hasMoveEnded = survey.running.length < image.balance.moves.length
    return {
      reassignments: [...started, ...cancelled.map(move => ({ ...move, replicas: null }))],
      state: {
        isPending: isPending && !(isDone && survey.task === 'round'),
        leavingIds,
        moves,
        remaining,
        throttleFactor: hasMoveEnded ? 1 : factor,
        ...(lowSpaceIds.length > 0 && { lowSpaceIds })
      }
    }
  }

  /** Whether the move adds a replica to a broker that should no longer get one, or no longer has space for it. */
  #mustCancel(move: BalanceMove, budget: SpaceBudget): boolean {
    const { image } = this.#options
    const partition = partitionOf(image, move)
    // A user may have requested the same target, which has made the move an explicit assignment.
    if (partition === undefined || (partition.isMovable !== true && !isDraining(image, partition))) return false
    if (budget.oversized.has(move)) return true
    return (partition.adding ?? []).some(nodeId => {
      const broker = image.brokers.get(nodeId)
      return broker === undefined || broker.isFull === true || image.balance.leavingIds.includes(nodeId)
    })
  }

  #holdFullTargets(cancelled: readonly BalanceMove[], { fullIds }: BalanceSurvey, budget: SpaceBudget): void {
    const { image, settings } = this.#options
    for (const nodeId of cancelled.flatMap(move => partitionOf(image, move)?.adding ?? [])) {
      if (!fullIds.includes(nodeId) || !budget.claimsSpace(nodeId)) continue
      mark('a move has filled a disk that reports free space')
      this.#holds.add(nodeId, settings()['replica.rebalance.interval.ms'])
    }
  }

  /** A move never completes while producers write faster than the throttle. A null `bytesLeft` proves nothing. */
  #throttleFactor(running: readonly BalanceMove[], bytesLeft: number | null, sizeOf: Sizes): number {
    const { clock, image, settings } = this.#options
    const factor = image.balance.throttleFactor
    const moves = JSON.stringify(running)
    const nowMs = clock.monotonicMs()
    const window = this.#window?.moves === moves ? this.#window : null
    if (bytesLeft !== null && window !== null && nowMs - window.startMs < CATCH_UP.windowMs) return factor
    const leaderBytes = running.reduce((sum, move) => sum + (sizeOf(move) ?? 0), 0)
    this.#window = bytesLeft === null || running.length === 0 ? null : { moves, bytesLeft, leaderBytes, startMs: nowMs }
    if (bytesLeft === null || window === null) return factor
    const configuredBytes = (settings()['replica.rebalance.bytes.per.second'] * (nowMs - window.startMs)) / 1_000
    const isCatchingUp = window.bytesLeft - bytesLeft >= CATCH_UP.share * configuredBytes
    // If retention has shrunk the logs, the producers' rate is unknown.
    const growth = leaderBytes - window.leaderBytes
    const isLoaded = growth < 0 || growth >= CATCH_UP.loadMin * factor * configuredBytes
    return isLoaded && !isCatchingUp ? Math.min(2 * factor, CATCH_UP.factorMax) : factor
  }
}
