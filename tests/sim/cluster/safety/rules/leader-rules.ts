// The rules for a leader in one epoch: what its followers have reported must justify each ISR proposal.
import type { IsrProposal, IsrResponse, IsrTracker, Leadership } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import type { FetchRules } from './fetch-rules.ts'
import { MembershipRules } from './membership-rules.ts'
import { StuckRules } from './stuck-rules.ts'
import { intercept, isLive, SLACK_MS, type WatchedBroker } from './watched-broker.ts'

/** The bounds of the backoff after a proposal that has changed nothing. */
const BACKOFF_MS = { min: 100, max: 500 }
/** See "Failover and leader election" in docs/CLUSTER.md. */
const JOIN_WAIT_MS = 1_000

/** A follower's last accepted fetch. */
interface Report {
  readonly offset: number
  readonly logStartOffset: number
  readonly contact: { readonly lastContactMs: number }
  /** When the follower first reported this offset, and when it last reported the leader's log end. */
  readonly advancedMs: number
  readonly caughtUpMs: number
  /** The leader's log end at that fetch. */
  readonly leaderEnd: number
  /** Until this time the follower counts as one fetch behind, so commits may wait for it even outside the ISR. */
  readonly almostCaughtUpUntilMs: number
}

function hasElr({ members, electableFollowers }: IsrTracker): boolean {
  return electableFollowers.some(id => !members.includes(id))
}

export class LeaderRules {
  readonly leadership: Leadership
  readonly membership: MembershipRules
  readonly #broker: WatchedBroker
  readonly #fetches: FetchRules
  readonly #startOffset: number
  readonly #startMs: number
  readonly #reports = new Map<number, Report>()
  /** For each lagging follower, a log end offset that it has not reached, and when the leader reached it. */
  readonly #lagging = new Map<number, { readonly offset: number; readonly sinceMs: number }>()
  /** The last proposal. `failedMs` is Infinity while it is in flight, and after it has been applied or superseded. */
  #lastProposal = { partitionEpoch: -1, failedMs: 0 }
  /** The followers in the last proposal. */
  #proposedIds: readonly number[] = []
  /** When the leader last checked its followers. */
  #reviewedMs = 0
  #isReviewedInTick = false
  readonly #stuckRules: StuckRules
  /** Whether each follower was live at its last fetch or at the leader's last periodic check. */
  readonly #wasLive = new Map<number, boolean>()

  constructor(broker: WatchedBroker, leadership: Leadership, fetches: FetchRules) {
    this.leadership = leadership
    this.membership = new MembershipRules(broker, leadership)
    this.#broker = broker
    this.#fetches = fetches
    this.#startOffset = leadership.replica.log.logEndOffset
    this.#startMs = this.#nowMs
    this.#stuckRules = new StuckRules(broker, leadership, fetches)
    intercept(leadership, 'onFollowerFetch', (fetched, contact, offset, logStartOffset = 0) => {
      const [known, nowMs] = [this.#reports.get(contact.brokerId), this.#nowMs]
      const advancedMs = known?.offset === offset ? known.advancedMs : nowMs
      const leaderEnd = leadership.replica.log.logEndOffset
      const almostCaughtUpUntilMs = offset >= (known?.leaderEnd ?? leaderEnd) ? nowMs + JOIN_WAIT_MS + SLACK_MS : 0
      const stream = fetches.partitionOf(contact.brokerId, leadership.replica)?.stream
      const caughtUpMs =
        offset >= leaderEnd ? nowMs : Math.max(known?.caughtUpMs ?? this.#startMs, stream?.caughtUpMs ?? 0)
      this.#reports.set(contact.brokerId, {
        offset,
        logStartOffset,
        contact,
        advancedMs,
        caughtUpMs,
        leaderEnd,
        almostCaughtUpUntilMs
      })
      if (offset >= (this.#lagging.get(contact.brokerId)?.offset ?? 0)) this.#lagging.delete(contact.brokerId)
      this.#wasLive.set(contact.brokerId, isLive(broker, contact.brokerId))
      this.#stuckRules.fetched(contact.brokerId, offset)
      const isCounted = fetched(contact, offset, logStartOffset)
      const { inSync } = leadership
      const isReplica = inSync?.followerIds.includes(contact.brokerId) || inSync?.isAdding(contact.brokerId) || false
      if (!isReplica) this.#reports.delete(contact.brokerId)
      broker.check(() => this.#rule(isCounted === isReplica, 'FETCH', 'counts exactly the fetches of its replicas'))
      broker.check(() => this.#checkLag(contact.brokerId, stream?.caughtUpMs ?? 0))
      return isCounted
    })
    intercept(leadership, 'checkFollowers', review => {
      this.#reviewedMs = this.#nowMs
      this.#isReviewedInTick = true
      for (const id of this.#wasLive.keys()) this.#wasLive.set(id, isLive(broker, id))
      this.#stuckRules.review(review, id => this.#reports.get(id)?.offset ?? -1)
      broker.check(() => this.#checkFollowers())
    })
  }

  /** A leader may omit its periodic check only if the check would find nothing to do. */
  tickEnded(): void {
    const { inSync, replica, endedBy, isAppendFailing } = this.leadership
    const wasReviewed = this.#isReviewedInTick
    this.#isReviewedInTick = false
    if (wasReviewed || inSync === null || endedBy !== null) return
    const { logEndOffset } = replica.log
    const isWorking = !isAppendFailing && !replica.directory.isStalled && !replica.needsRepair
    const isSettled = isWorking && replica.highWatermark === logEndOffset && !hasElr(inSync)
    this.#rule(isSettled, 'QUIET', 'omits the check of a partition with unfinished work')
    const { replication } = this.#broker
    for (const id of inSync.followerIds) {
      const { offset = -1, logStartOffset = -1, contact = null } = this.#reports.get(id) ?? {}
      const silentMs = this.#nowMs - (contact?.lastContactMs ?? Number.NEGATIVE_INFINITY)
      const limitMs = Math.min(replication.sessionTimeoutMs(), replication.lagMsMax(id))
      const isQuiet = inSync.members.includes(id)
        ? offset >= logEndOffset && logStartOffset >= replica.sharedLogStart && silentMs <= limitMs + SLACK_MS
        : silentMs >= limitMs - SLACK_MS
      this.#rule(isQuiet, 'QUIET', `omits the check of ${nameOf(id)}, at ${offset} and silent for ${silentMs} ms`)
    }
    this.#checkFollowers()
  }

  proposed(proposal: IsrProposal, response: Promise<IsrResponse>): void {
    if (proposal.isYielding === true) return this.#stuckRules.checkYield()
    const { partitionEpoch, isRetry } = proposal
    const isDue =
      partitionEpoch > this.#lastProposal.partitionEpoch || this.#nowMs >= this.#lastProposal.failedMs + BACKOFF_MS.min
    this.#rule(
      isDue,
      'PROPOSAL',
      `proposes again for partition epoch ${partitionEpoch}, without a failure and a backoff`
    )
    const last = { partitionEpoch, failedMs: Number.POSITIVE_INFINITY }
    this.#lastProposal = last
    this.#proposedIds = proposal.isr.map(({ brokerId }) => brokerId).filter(id => id !== this.#broker.machine.id)
    const failed = (): void => void (last.failedMs = this.#nowMs)
    response.then(each => {
      this.membership.responded(each)
      if (each.kind === 'refused' || (each.kind === 'accepted' && each.partitionEpoch === partitionEpoch)) failed()
    }, failed)
    this.#checkPendingCommit()
    if (isRetry !== true) this.#checkMembers(proposal.isr.map(({ brokerId }) => brokerId))
  }

  get #nowMs(): number {
    return this.#broker.replication.clock.monotonicMs()
  }

  /** Under steady load a follower never acknowledges the log end, but batches in flight must not count as lag. */
  #checkLag(id: number, caughtUpMs: number): void {
    if (caughtUpMs === 0) return
    const { inSync, replica } = this.leadership
    const offsets = { logEndOffset: replica.log.logEndOffset, highWatermark: replica.highWatermark }
    const lagMs = [...(inSync?.lags(offsets) ?? [])].find(({ brokerId }) => brokerId === id)?.ms ?? 0
    this.#rule(lagMs <= this.#nowMs - caughtUpMs + SLACK_MS, 'PUSH', `overstates the lag of ${nameOf(id)}: ${lagMs} ms`)
  }

  #checkMembers(proposed: readonly number[]): void {
    const { inSync, replica } = this.leadership
    const { members = [], electableFollowers = [] } = inSync ?? {}
    const isChange = proposed.join() !== members.join() || electableFollowers.some(id => !members.includes(id))
    this.#rule(
      isChange && new Set(proposed).size === proposed.length,
      'PROPOSAL',
      `proposes ${proposed.join()} in vain`
    )
    for (const id of proposed.filter(each => !members.includes(each))) {
      const { offset = -1, logStartOffset = -1 } = this.#reports.get(id) ?? {}
      // An earlier leader may have committed more than this one knows.
      const hasAll =
        offset >= Math.max(replica.highWatermark, this.#startOffset) && logStartOffset >= replica.sharedLogStart
      this.#rule(hasAll, 'PROPOSAL', `adds ${nameOf(id)} to the ISR, which has only ${logStartOffset} to ${offset}`)
      this.#rule(
        this.#wasLive.get(id) === true && !this.#isWithdrawn(id),
        'PROPOSAL',
        `adds ${nameOf(id)}, which is not eligible`
      )
    }
    for (const id of members.filter(each => !proposed.includes(each)))
      this.#rule(!this.#isHealthy(id), 'PROPOSAL', `removes ${nameOf(id)} from the ISR, which keeps up`)
  }

  /** Whether this leader has acknowledged that the follower is about to reset its log. */
  #isWithdrawn(id: number): boolean {
    const { replica, epoch } = this.leadership
    const history = this.#broker.oracle.find(replica.topicId, replica.index)
    const repairState = history?.image.leaderEpoch === epoch ? history.stateOf(id).replica?.repairState : undefined
    return repairState === 'withdrawn' || repairState === 'resigned'
  }

  /** Only the ISR, the members of a pending proposal and the followers that are about to join may delay a commit. */
  #awaitedOffset({ electableFollowers }: IsrTracker, proposedIds: readonly number[]): number {
    const { highWatermark, log } = this.leadership.replica
    const joining = [...this.#reports.values()].filter(
      ({ offset, almostCaughtUpUntilMs }) => offset >= highWatermark || this.#reviewedMs < almostCaughtUpUntilMs
    )
    const awaited = [...joining, ...[...electableFollowers, ...proposedIds].map(id => this.#reports.get(id))]
    return Math.min(log.durableEndOffset, ...awaited.map(report => report?.offset ?? -1))
  }

  #checkCommit(inSync: IsrTracker, proposedIds: readonly number[]): void {
    const { replica, minInSync } = this.leadership
    if (inSync.size < minInSync || hasElr(inSync)) return
    const offset = this.#awaitedOffset(inSync, proposedIds)
    this.#rule(replica.highWatermark >= offset, 'NO_PROGRESS', `does not commit up to ${offset}, which the ISR has`)
  }

  /** Most proposals are decided before the next write, so this asks what the leader could commit meanwhile. */
  #checkPendingCommit(): void {
    const { inSync, replica } = this.leadership
    if (inSync === null || hasElr(inSync)) return
    const offset = this.#awaitedOffset(inSync, this.#proposedIds)
    const isCommittable = inSync.ackedOffset(replica.log.durableEndOffset, 1) >= offset
    this.#rule(isCommittable, 'NO_PROGRESS', 'waits for a follower that is in neither the old nor the proposed ISR')
  }

  #isHealthy(id: number): boolean {
    const { replica } = this.leadership
    const { replication } = this.#broker
    const report = this.#reports.get(id)
    const { offset = replica.highWatermark, advancedMs = this.#startMs, caughtUpMs = this.#startMs } = report ?? {}
    const isIdle = report !== undefined && offset >= replica.log.logEndOffset
    if (isIdle && this.#fetches.partitionOf(id, replica)?.requested.currentLeaderEpoch !== this.leadership.epoch)
      return false
    const activeMs = isIdle ? Math.min(report.contact.lastContactMs, this.#fetches.requestedMs(id)) : advancedMs
    const nowMs = this.#nowMs + SLACK_MS
    const isRecent = nowMs - activeMs < replication.sessionTimeoutMs() && nowMs - caughtUpMs < replication.lagMsMax(id)
    return isRecent && offset >= replica.highWatermark
  }

  #checkFollowers(): void {
    const { inSync, replica } = this.leadership
    const { replication, local } = this.#broker
    if (inSync === null) return
    const nowMs = this.#nowMs
    const { partitionEpoch = 0 } = local.store.image.topicById(replica.topicId)?.partitions[replica.index] ?? {}
    const isApplied = local.controller.appliedIndex === local.store.knownIndex
    const isFree =
      (isApplied && partitionEpoch > this.#lastProposal.partitionEpoch) ||
      nowMs > this.#lastProposal.failedMs + BACKOFF_MS.max
    this.membership.check(inSync)
    this.#checkCommit(inSync, isFree ? [] : this.#proposedIds)
    for (const id of inSync.followerIds) {
      const { offset = -1, advancedMs = this.#startMs } = this.#reports.get(id) ?? {}
      const { logEndOffset } = replica.log
      if (offset < logEndOffset && !this.#lagging.has(id))
        this.#lagging.set(id, { offset: logEndOffset, sinceMs: nowMs })
      const lagMs = nowMs - (this.#lagging.get(id)?.sinceMs ?? nowMs)
      const isLate = lagMs > replication.lagMsMax(id) + SLACK_MS || this.#stuckRules.isOverdue(id)
      const isOut = isLate || (offset >= 0 && offset < replica.highWatermark)
      this.#rule(!isFree || !isOut || !inSync.members.includes(id), 'PROPOSAL', `keeps ${nameOf(id)} in the ISR`)
      const hasPurgeWaitExpired = nowMs + SLACK_MS - advancedMs > replication.purgeWaitMsMax() && !replica.needsRepair
      const isAwaited = !hasPurgeWaitExpired || inSync.electableFollowers.includes(id)
      const isHeld = !isAwaited || replica.replicatedOffset <= Math.max(0, offset)
      this.#rule(isHeld, 'PURGE_LIMIT', `may remove tombstones that ${nameOf(id)} lacks`)
    }
  }

  #rule(condition: boolean, invariant: string, what: string): void {
    const { topic, index } = this.leadership.replica
    holds(condition, invariant, () => `as the leader of ${topic}-${index}, ${nameOf(this.#broker.machine.id)} ${what}`)
  }
}
