// The active controller's replica balancer: starts a few planned reassignments at a time, and records its progress.
import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import type { BalanceMove, BalanceState } from '../../metadata/balance-state.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { BalanceStep, ClusterCommands } from '../cluster-commands.ts'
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
  /** Above 0 while a broker has just started; see RecentlyUnfencedBrokers. */
  readonly clientBackoffMs: (nodeId: number) => number
}

export class ReplicaBalancer {
  readonly #options: ReplicaBalancerOptions
  #queue: MoveQueue | null = null
  /** The state after this balancer's last step. If any other command or controller replaces it, the queue is stale. */
  #knownState: BalanceState | null = null
  #window: CatchUpWindow | null = null
  #lastStepMs = Number.NEGATIVE_INFINITY
  #isStepping = false

  constructor(options: ReplicaBalancerOptions) {
    this.#options = options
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
    const { image, settings, cluster, replicaSizes } = this.#options
    const state = image.balance
    const survey = surveyBalance(image, settings())
    if (state !== this.#knownState || this.#queue?.isCurrent(survey) === false) this.#queue = null
    if (survey.task === null && state.moves.length === 0 && state.remaining === null) return
    const isExhausted = this.#queue?.length === 0 && !this.#queue.isEmptyPlan && survey.running.length === 0
    const isPlanning = this.#mayStart(survey) && (this.#queue === null || isExhausted)
    if (isPlanning) await this.#plan(survey)
    // Moves start one interval after their plan, because only two samples of a size show which partitions are active.
    const slots =
      isPlanning || !this.#mayStart(survey) ? 0 : settings()['replica.rebalance.max.moves'] - survey.running.length
    const sizeOf = await readSizes(image, replicaSizes, [...survey.running, ...(this.#queue?.ready(slots) ?? [])])
    this.#knownState = await cluster.rebalance(() => (image.balance === state ? this.#decide(slots, sizeOf) : null))
  }

  #mayStart({ task, downIds, otherReassignments }: BalanceSurvey): boolean {
    const { image, clientBackoffMs } = this.#options
    if (task === null || downIds.length > 0 || otherReassignments > 0) return false
    // The wait gives brokers that join together a single plan, and keeps a round out of a rolling restart.
    return task === 'drain' || [...image.brokers.keys()].every(nodeId => clientBackoffMs(nodeId) === 0)
  }

  async #plan(survey: BalanceSurvey): Promise<void> {
    const { clock, image, replicaSizes } = this.#options
    const queue = new MoveQueue(image, survey)
    const sizeOf = await readSizes(image, replicaSizes, allPartitions(image))
    // The plan that follows a completed one covers new partitions. It ignores sizes, which never stop changing.
    await runSliced(clock, queue.plan(sizeOf, { balancesBytes: this.#queue === null }))
    this.#queue = queue
  }

  /** Runs in the command queue, and surveys again, because the metadata may have changed while sizes were read. */
  #decide(slots: number, sizeOf: Sizes): BalanceStep {
    const { image, settings } = this.#options
    const { isPending, leavingIds } = image.balance
    const survey = surveyBalance(image, settings())
    const queue = this.#queue?.isCurrent(survey) === true ? this.#queue : null
    const started = queue?.take(this.#mayStart(survey) ? slots : 0, sizeOf) ?? []
    const cancelled = survey.running.filter(move => this.#hasLostTarget(move))
    const moves = [...survey.running, ...started].map(({ topicId, index, replicas }) => ({ topicId, index, replicas }))
    const sizes = moves.flatMap(move => this.#bytesToCopy(move, sizeOf))
    const remaining = queue && { moves: moves.length + queue.length, bytes: totalBytes([...sizes, ...queue.sizes]) }
    // A full broker has not got its share, so the task waits for it.
    const isDone = queue?.isEmptyPlan === true && moves.length === 0 && survey.fullIds.length === 0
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
        throttleFactor: hasMoveEnded ? 1 : factor
      }
    }
  }

  /** Whether the move adds a replica to a broker that should no longer get one. */
  #hasLostTarget(move: BalanceMove): boolean {
    const { image } = this.#options
    const partition = partitionOf(image, move)
    // A user may have requested the same target, which has made the move an explicit assignment.
    if (partition === undefined || (partition.isMovable !== true && !isDraining(image, partition))) return false
    return (partition.adding ?? []).some(nodeId => {
      const broker = image.brokers.get(nodeId)
      return broker === undefined || broker.isFull === true || image.balance.leavingIds.includes(nodeId)
    })
  }

  /** The bytes that each new replica still lacks. */
  #bytesToCopy(move: BalanceMove, sizeOf: Sizes): (number | undefined)[] {
    const { isr = [] } = partitionOf(this.#options.image, move) ?? {}
    const sizeBytes = sizeOf(move)
    return move.replicas
      .filter(nodeId => !isr.includes(nodeId))
      .map(nodeId => (sizeBytes === undefined ? undefined : Math.max(0, sizeBytes - (sizeOf(move, nodeId) ?? 0))))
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
