// Tracks a partition's ISR on its leader, and the offset up to which all its members have fsynced.

import { assert, type Clock, mark } from '@streambus/base'
import type { PartitionImage } from '../metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'
import type { ReplicationReporter } from './replication-reporter.ts'

/** A partition's replica assignment and ISR. Nothing is committed until the controller has cleared the ELR. */
export type ReplicaRoles = Omit<PartitionImage, 'index'>

/** A follower broker as the leader sees it. All partitions that it follows share one object. */
export interface FollowerContact {
  readonly brokerId: number
  /** Distinguishes a restarted broker from its previous process. */
  readonly brokerEpoch: number
  /** The monotonic time of the follower's last request. */
  readonly lastContactMs: number
}

/** An ISR change that a leader requests (AlterPartition). */
export interface IsrProposal {
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: number
  /** The partition epoch that the proposal is based on. */
  readonly partitionEpoch: number
  /** The proposed ISR. A `brokerEpoch` of −1 means that the leader does not know that broker's epoch. */
  readonly isr: readonly { readonly brokerId: number; readonly brokerEpoch: number }[]
  /** The options below are ignored by controllers of earlier releases. See IsrChangeRequest. */
  readonly isRetry?: boolean
  readonly isYielding?: boolean
  readonly minInSync?: number
}

/**
 * The controller's response. `accepted`: the new state. `refused`: the proposal was not and will not be applied.
 * `superseded`: the partition has changed otherwise, and the metadata will show how.
 */
export type IsrResponse =
  | {
      readonly kind: 'accepted'
      readonly partitionEpoch: number
      readonly isr: readonly number[]
      readonly eligible?: readonly number[]
    }
  | { readonly kind: 'refused' }
  | { readonly kind: 'superseded' }

/** The cluster services and settings that a partition leader needs to maintain its ISR. */
export interface IsrHost {
  readonly nodeId: number
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly reporter: Pick<ReplicationReporter, 'isrShrunk' | 'isrExpanded' | 'isrUpdateFailed'>
  /** A follower that lags for longer is removed from the ISR [replica.lag.time.max.ms]. */
  readonly lagMsMax: (brokerId: number) => number
  /** A follower that has not fetched for this long is removed from the ISR, even if it is caught up. */
  readonly sessionTimeoutMs: () => number
  /** Compaction stops waiting for a follower that has not fetched for this long. Default: it waits forever. */
  readonly purgeWaitMsMax?: () => number
  /** When this process last resumed from a pause. Fetches missed before then do not count as follower lag. */
  readonly lastPauseEndMs: () => number
  /** Whether the controller would accept the broker into an ISR: registered with this epoch, unfenced, not stopping. */
  readonly isEligible: (brokerId: number, brokerEpoch: number) => boolean
  /** Whether the broker has reported a lack of disk space. Default: false. */
  readonly isDiskFull?: (brokerId: number) => boolean
  /** Sends an AlterPartition request. Rejects if the outcome is unknown: the proposal may have been applied. */
  readonly alterIsr: (proposal: IsrProposal) => Promise<IsrResponse>
  /** Waits until this broker has all metadata committed so far. Resolves with false if no controller confirms it. */
  readonly isUpToDate: () => Promise<boolean>
}

export interface IsrTrackerOptions {
  readonly host: IsrHost
  readonly topicId: string
  readonly index: number
  /** The leader's log end offset when it was elected. */
  readonly startOffset: number
  /** Called when the high watermark may be able to advance. */
  readonly onChange: () => void
  /** Called when `tick` is needed again after `tryQuiesce`. */
  readonly onActive?: () => void
}

export interface LeaderOffsets {
  /** The leader's log start offset. Default: 0. */
  readonly logStartOffset?: number
  readonly logEndOffset: number
  readonly highWatermark: number
  /** The leader's log is corrupt. Default: false. */
  readonly needsRepair?: boolean
}

/** The log start that a follower reports when its log is about to be reset, so that it does not join the ISR. */
export const WITHDRAWN_LOG_START = -1

/** The backoff after a failed or rejected proposal. */
const RETRY_MS = 200
/** How long the high watermark waits for a follower outside the ISR that has almost caught up. */
const JOIN_WAIT_MS = 1_000

class Follower {
  readonly brokerId: number
  /** The follower's fetch session, or null if it has not fetched from this leader yet. */
  contact: FollowerContact | null = null
  /** The follower's fsynced log end offset, or −1 if it is unknown. */
  endOffset = -1
  /** The follower's durable log start, as it last reported it. */
  logStartOffset = 0
  /** The monotonic time at which the follower was last caught up. */
  caughtUpMs: number
  /** The leader's log end offset at the last fetch. A follower that reaches it was caught up as of `lastFetchMs`. */
  lastFetchLeaderEndOffset = Number.POSITIVE_INFINITY
  lastFetchMs = 0
  /** The follower is about to join the ISR. The high watermark already waits for it, or it might never catch up. */
  isJoining = false
  /** Since when the follower has been unable to append, although its broker still fetches. */
  stuckSinceMs = Number.POSITIVE_INFINITY
  /** Until this time the follower counts as almost caught up: one more fetch should reach the log end. */
  almostCaughtUpUntilMs = Number.NEGATIVE_INFINITY
  /**
   * Whether the follower's last fetch may have been below `Replica.purgedOffset`. Compaction must wait for such a
   * follower, because the follower would not notice that further tombstones are removed.
   */
  isCopying = false
  /** Compaction no longer waits for this absent follower, which must resync if it misses removed tombstones. */
  isPurgeWaitOver = false

  constructor(brokerId: number, nowMs: number) {
    this.brokerId = brokerId
    this.caughtUpMs = nowMs
  }
}

/** Whether the follower has all committed records and the leader's log start, so it cannot serve deleted records. */
function hasCommitted(follower: Follower, { highWatermark, logStartOffset = 0 }: LeaderOffsets): boolean {
  return follower.endOffset >= highWatermark && follower.logStartOffset >= logStartOffset
}

/** Whether a follower broker has been silent for so long that even its caught-up replicas are out of sync. */
export function isOverdue(
  { brokerId, lastContactMs }: FollowerContact,
  { clock, lagMsMax, sessionTimeoutMs }: Pick<IsrHost, 'clock' | 'lagMsMax' | 'sessionTimeoutMs'>
): boolean {
  return clock.monotonicMs() - lastContactMs > Math.min(lagMsMax(brokerId), sessionTimeoutMs())
}

/**
 * A partition's followers, as its leader sees them in one epoch. While an ISR change is pending, both the old and the
 * proposed ISR count, so that whichever the controller elects from has all acknowledged records (KIP-497).
 */
export class IsrTracker {
  readonly #options: IsrTrackerOptions
  readonly #host: IsrHost
  #followers: readonly Follower[] = []
  #roles: ReplicaRoles
  #proposed: IsrProposal | null = null
  /** The ELR, plus the ISR members that an accepted proposal removed, until the metadata shows the new ELR. */
  #possibleElr: readonly number[]
  /** The earliest time to resend a proposal without a response, or to propose again after a rejection. */
  #nextProposalMs = 0
  /** The log end offset at `tryQuiesce`, or −1 if the partition is not quiet. */
  #quietEndOffset = -1
  /** Since when this leader has had records to replicate. Infinity while its log has never had any. */
  #firstRecordMs: number

  constructor(roles: ReplicaRoles, options: IsrTrackerOptions) {
    this.#options = options
    this.#host = options.host
    this.#firstRecordMs = options.startOffset > 0 ? options.host.clock.monotonicMs() : Number.POSITIVE_INFINITY
    this.#roles = roles
    this.#possibleElr = roles.eligible ?? []
    this.#applyRoles(roles)
  }

  /** The size of the committed ISR. */
  get size(): number {
    return this.#roles.isr.length
  }

  get members(): readonly number[] {
    return this.#roles.isr
  }

  isUpToDate(): Promise<boolean> {
    return this.#host.isUpToDate()
  }

  minInSync(setting: MinInSyncSetting): number {
    return effectiveMinInSync(setting, this.#roles)
  }

  /** Adopts the state from the metadata, if it is newer. */
  update(roles: ReplicaRoles): void {
    this.#wake()
    if (roles.partitionEpoch >= this.#roles.partitionEpoch) this.#possibleElr = roles.eligible ?? []
    if (roles.partitionEpoch <= this.#roles.partitionEpoch) return
    this.#applyRoles(roles)
  }

  /**
   * The offset that all members of the maximal ISR have reached, given the leader's `leaderOffset`. Returns −1 if that
   * offset is unknown, the ISR is smaller than `minInsync`, or the ELR is not empty.
   */
  ackedOffset(leaderOffset: number, minInsync: MinInSyncSetting): number {
    if (this.size < this.minInSync(minInsync) || this.#hasEligible) return -1
    let ackedOffset = leaderOffset
    for (const follower of this.#followers) {
      if (follower.endOffset < ackedOffset && this.#isInMaximalIsr(follower)) ackedOffset = follower.endOffset
    }
    return ackedOffset
  }

  /** The followers for which the high watermark waits, and whether each lacks `offset`. */
  progressAt(offset: number): { readonly brokerId: number; readonly isLate: boolean }[] {
    const awaited = this.#followers.filter(follower => this.#isInMaximalIsr(follower))
    return awaited.map(({ brokerId, endOffset }) => ({ brokerId, isLate: endOffset <= offset }))
  }

  /** The offset up to which every follower that compaction waits for is known to have the committed records. */
  replicatedOffset(highWatermark: number): number {
    let offset = highWatermark
    for (const each of this.#followers)
      if (each.endOffset < offset && this.#blocksCompaction(each)) offset = each.endOffset
    return Math.max(0, offset)
  }

  /**
   * The followers that delay tombstone removal by keeping `replicatedOffset` below the high watermark, and how long
   * each has been behind.
   */
  purgeHolds(highWatermark: number): { readonly brokerId: number; readonly ms: number }[] {
    const nowMs = this.#host.clock.monotonicMs()
    const laggingFollowers = this.#followers.filter(
      each => Math.max(0, each.endOffset) < highWatermark && this.#blocksCompaction(each)
    )
    return laggingFollowers.map(({ brokerId, caughtUpMs }) => ({ brokerId, ms: nowMs - caughtUpMs }))
  }

  #blocksCompaction(follower: Follower): boolean {
    return !follower.isPurgeWaitOver || this.#isElectable(follower)
  }

  #isElectable(follower: Follower): boolean {
    return this.#isInMaximalIsr(follower) || this.#possibleElr.includes(follower.brokerId)
  }

  /** The highest log end offset of all followers, or Infinity while any follower has not fetched from this leader. */
  get furthestFollowerEnd(): number {
    return Math.max(
      0,
      ...this.#followers.map(({ endOffset }) => (endOffset < 0 ? Number.POSITIVE_INFINITY : endOffset))
    )
  }

  /** The lowest log start offset of the electable followers, or Infinity if no follower is electable. */
  get lowWatermark(): number {
    const electableFollowers = this.#followers.filter(each => this.#isElectable(each))
    return Math.min(...electableFollowers.map(({ logStartOffset }) => logStartOffset))
  }

  /** Proposes the unchanged ISR once it meets min.insync.replicas, so that the controller clears the ELR. */
  releaseEligible(minInsync: MinInSyncSetting): void {
    if (!this.#hasEligible || this.size < this.minInSync(minInsync)) return
    if (this.#proposed !== null || this.#host.clock.monotonicMs() < this.#nextProposalMs) return
    this.#proposeIsr(this.#roles.isr, { minInSync: this.minInSync(minInsync) })
  }

  /** Asks the controller to elect another replica. The caller repeats this while it is still the leader. */
  yieldLeadership(): void {
    this.#host.alterIsr({ ...this.#proposalOf(this.#roles.isr), isYielding: true }).catch(() => {})
  }

  /** The other replicas, without those that a reassignment is adding. */
  get followerIds(): readonly number[] {
    return this.#followers.map(({ brokerId }) => brokerId).filter(id => !this.isAdding(id))
  }

  /** The other members of the ISR and the ELR. */
  get electableFollowers(): readonly number[] {
    const { isr, eligible = [] } = this.#roles
    return [...isr, ...eligible].filter(id => id !== this.#host.nodeId)
  }

  get #hasEligible(): boolean {
    return (this.#roles.eligible?.length ?? 0) > 0
  }

  /** Records a fetch from `offset`, which acknowledges all earlier records. False if the broker is not a replica. */
  updateFollowerFetchState(
    contact: FollowerContact,
    offset: number,
    leader: LeaderOffsets,
    logStartOffset = 0
  ): boolean {
    const follower = this.#followers.find(({ brokerId }) => brokerId === contact.brokerId)
    if (follower === undefined) return false
    // Ignore a request that the follower sent before its restart.
    if (contact.brokerEpoch < (follower.contact?.brokerEpoch ?? -1)) return true
    this.#wake()
    const nowMs = this.#host.clock.monotonicMs()
    const isAlmostCaughtUp = offset >= follower.lastFetchLeaderEndOffset && nowMs - follower.lastFetchMs <= JOIN_WAIT_MS
    follower.almostCaughtUpUntilMs =
      isAlmostCaughtUp || offset >= leader.logEndOffset ? nowMs + JOIN_WAIT_MS : Number.NEGATIVE_INFINITY
    if (offset >= leader.logEndOffset) follower.caughtUpMs = nowMs
    else if (offset >= follower.lastFetchLeaderEndOffset)
      follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.lastFetchMs)
    if (offset !== follower.endOffset || offset >= leader.logEndOffset) follower.stuckSinceMs = Number.POSITIVE_INFINITY
    follower.contact = contact
    follower.endOffset = offset
    follower.logStartOffset = logStartOffset
    follower.lastFetchLeaderEndOffset = leader.logEndOffset
    follower.lastFetchMs = nowMs
    follower.isCopying = offset < Math.max(leader.highWatermark, this.#options.startOffset)
    follower.isPurgeWaitOver = false
    this.#updateJoining(follower, leader, nowMs)
    this.#maybeChangeIsr(leader, nowMs)
    return true
  }

  /** Records that the follower has acknowledged the log end as of `asOfMs`. */
  markCaughtUp(brokerId: number, asOfMs: number): void {
    const follower = this.#followers.find(each => each.brokerId === brokerId)
    if (follower !== undefined) follower.caughtUpMs = Math.max(follower.caughtUpMs, asOfMs)
  }

  /** Called when the follower has not appended the records sent to it, or has stopped fetching this partition. */
  markStuck(brokerId: number): void {
    this.#wake()
    const follower = this.#followers.find(each => each.brokerId === brokerId)
    if (follower !== undefined) follower.stuckSinceMs = Math.min(follower.stuckSinceMs, this.#host.clock.monotonicMs())
  }

  /** Called after each append. */
  appended(): void {
    this.#wake()
    if (this.#firstRecordMs === Number.POSITIVE_INFINITY) this.#firstRecordMs = this.#host.clock.monotonicMs()
  }

  /**
   * Returns the followers' contacts if the partition is quiet, and otherwise null. `tick` may then be omitted until
   * `onActive` is called, or `isOverdue` changes for one of these contacts.
   */
  tryQuiesce(leader: LeaderOffsets, isCompacted: boolean): FollowerContact[] | null {
    const { logEndOffset, highWatermark, logStartOffset = 0 } = leader
    if (highWatermark < logEndOffset || this.#proposed !== null || this.#hasEligible) return null
    const contacts: FollowerContact[] = []
    for (const follower of this.#followers) {
      const { brokerId, contact, endOffset, stuckSinceMs, isJoining } = follower
      const isAbsent = contact === null || isOverdue(contact, this.#host)
      const isAtEnd = endOffset >= logEndOffset && follower.logStartOffset >= logStartOffset
      // Compaction's wait for an absent follower ends with time alone.
      const isQuiet = this.members.includes(brokerId)
        ? !isAbsent && isAtEnd && stuckSinceMs === Number.POSITIVE_INFINITY
        : isAbsent && !isJoining && !isCompacted
      if (!isQuiet) return null
      if (contact !== null) contacts.push(contact)
    }
    this.#quietEndOffset = logEndOffset
    return contacts
  }

  /** Makes up for the ticks that were omitted while the partition was quiet. */
  #wake(): void {
    if (this.#quietEndOffset < 0) return
    this.#renewCaughtUp(this.#quietEndOffset)
    this.#quietEndOffset = -1
    this.#options.onActive?.()
  }

  /** Any fetch keeps a follower at the log end caught up, because it omits partitions that have no new records. */
  #renewCaughtUp(logEndOffset: number): void {
    for (const follower of this.#followers) {
      if (follower.contact !== null && follower.endOffset >= logEndOffset)
        follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.contact.lastContactMs)
    }
  }

  /** Called a few times a second. Removes followers that lag or have stopped fetching from the ISR. */
  tick(leader: LeaderOffsets): void {
    const nowMs = this.#host.clock.monotonicMs()
    this.#renewCaughtUp(leader.logEndOffset)
    for (const follower of this.#followers) {
      this.#updateJoining(follower, leader, nowMs)
      // A corrupt leader's compaction keeps waiting. Otherwise the follower might have to resync, discarding a log that
      // the leader's repair needs.
      follower.isPurgeWaitOver = leader.needsRepair !== true && this.#hasPurgeWaitExpired(follower, nowMs)
    }
    if (this.#proposed !== null && nowMs >= this.#nextProposalMs) this.#send(this.#proposed, true)
    this.#maybeChangeIsr(leader, nowMs)
    this.#options.onChange()
  }

  /** Each follower's lag, for metrics. */
  *lags(leader: LeaderOffsets): Generator<{ brokerId: number; messages: number; ms: number }> {
    const nowMs = this.#host.clock.monotonicMs()
    for (const { brokerId, endOffset, caughtUpMs } of this.#followers) {
      const messages = leader.logEndOffset - Math.max(0, endOffset)
      yield { brokerId, messages, ms: messages === 0 ? 0 : nowMs - caughtUpMs }
    }
  }

  /** Whether a reassignment is adding that broker. */
  isAdding(brokerId: number): boolean {
    return this.#roles.adding?.includes(brokerId) === true
  }

  /**
   * True if nothing shows that the follower's log is a prefix of the leader's. An accepted fetch is proof only until
   * the follower restarts. Membership in the ISR or ELR is no proof if the follower fetches below the high watermark or
   * has had an unclean restart (`unverified`), because its disk may have been rolled back.
   */
  isUnconfirmed(brokerId: number, brokerEpoch = -1, isBelowHighWatermark = false): boolean {
    const isElectable = this.#roles.isr.includes(brokerId) || this.#possibleElr.includes(brokerId)
    if (isElectable && !isBelowHighWatermark && !this.#roles.unverified?.includes(brokerId)) return false
    const follower = this.#followers.find(each => each.brokerId === brokerId)
    return follower !== undefined && (follower.contact === null || follower.contact.brokerEpoch < brokerEpoch)
  }

  /** Whether the metadata shows the follower as live with this broker epoch, and so knows of its latest restart. */
  isRegistered({ brokerId, brokerEpoch }: FollowerContact): boolean {
    return this.#host.isEligible(brokerId, brokerEpoch)
  }

  /** The log end offset of an in-sync follower, or −1. Used to select a preferred read replica. */
  followerEndOffset(brokerId: number): number {
    if (!this.#roles.isr.includes(brokerId)) return -1
    return this.#followers.find(follower => follower.brokerId === brokerId)?.endOffset ?? -1
  }

  /** Whether a follower lacks disk space, and fewer than `minInSync` ISR members can be relied on to copy records. */
  lacksSpace(minInSync: number): boolean {
    const { isDiskFull, nodeId } = this.#host
    if (isDiskFull === undefined || !this.#followers.some(({ brokerId }) => isDiskFull(brokerId))) return false
    return this.members.filter(id => id === nodeId || !isDiskFull(id)).length < minInSync
  }

  /** Whether the follower is known to have all records below `endOffset`. */
  hasCopied(brokerId: number, endOffset: number): boolean {
    return this.#followers.some(each => each.brokerId === brokerId && each.endOffset >= endOffset)
  }

  /**
   * Whether a handover must wait for the follower to reach `endOffset`. It waits until a silent follower has left the
   * ISR, because the controller then chooses another successor.
   */
  isCopyingUpTo(brokerId: number, endOffset: number): boolean {
    const follower = this.#followers.find(each => each.brokerId === brokerId)
    if (follower === undefined || follower.endOffset >= endOffset) return false
    return this.members.includes(brokerId) || !this.#isSilent(follower, this.#host.clock.monotonicMs())
  }

  #applyRoles(roles: ReplicaRoles): void {
    assert(roles.isr.includes(this.#host.nodeId), 'a leader is in its ISR')
    const nowMs = this.#host.clock.monotonicMs()
    const followerIds = roles.replicas.filter(brokerId => brokerId !== this.#host.nodeId)
    this.#followers = followerIds.map(
      brokerId => this.#followers.find(follower => follower.brokerId === brokerId) ?? new Follower(brokerId, nowMs)
    )
    for (const follower of this.#followers) {
      const wasInSync = this.#roles.isr.includes(follower.brokerId)
      const isInSync = roles.isr.includes(follower.brokerId)
      if (isInSync) follower.isJoining = false
      if (wasInSync && !isInSync) this.#host.reporter.isrShrunk()
      else if (isInSync && !wasInSync) this.#host.reporter.isrExpanded()
    }
    this.#roles = roles
    this.#proposed = null
    this.#nextProposalMs = 0
  }

  #isInMaximalIsr(follower: Follower): boolean {
    const { brokerId, isJoining } = follower
    if (isJoining || this.#roles.isr.includes(brokerId)) return true
    return this.#proposed?.isr.some(member => member.brokerId === brokerId) ?? false
  }

  #updateJoining(follower: Follower, leader: LeaderOffsets, nowMs: number): void {
    const { brokerId, contact } = follower
    follower.isJoining =
      contact !== null &&
      !this.#roles.isr.includes(brokerId) &&
      follower.endOffset >= this.#options.startOffset &&
      follower.logStartOffset !== WITHDRAWN_LOG_START &&
      (hasCommitted(follower, leader) || nowMs < follower.almostCaughtUpUntilMs) &&
      !this.#isOutOfSync(follower, nowMs) &&
      this.#host.isEligible(brokerId, contact.brokerEpoch)
  }

  #isOutOfSync(follower: Follower, nowMs: number): boolean {
    const { brokerId, caughtUpMs } = follower
    return nowMs - caughtUpMs > this.#host.lagMsMax(brokerId) || this.#isSilent(follower, nowMs)
  }

  /** Whether the follower has not fetched, or has been stuck, for a session timeout. */
  #isSilent({ contact, stuckSinceMs }: Follower, nowMs: number): boolean {
    // A follower may need many seconds to create the replicas of a large topic. That delays nothing before a write.
    const activeMs = Math.min(contact?.lastContactMs ?? this.#firstRecordMs, stuckSinceMs)
    const lastContactMs = Math.max(activeMs, this.#host.lastPauseEndMs())
    return nowMs - lastContactMs > this.#host.sessionTimeoutMs()
  }

  #hasPurgeWaitExpired(follower: Follower, nowMs: number): boolean {
    if (follower.isCopying || this.#isElectable(follower)) return false
    const sinceFetchMs = nowMs - Math.max(follower.caughtUpMs, follower.lastFetchMs)
    return sinceFetchMs > (this.#host.purgeWaitMsMax?.() ?? Number.POSITIVE_INFINITY)
  }

  #maybeChangeIsr(leader: LeaderOffsets, nowMs: number): void {
    if (this.#proposed !== null || nowMs < this.#nextProposalMs) return
    const { highWatermark } = leader
    const { isr } = this.#roles
    // A member below the high watermark has lost committed records and must not be elected.
    const shouldRemove = (follower: Follower): boolean =>
      this.#isOutOfSync(follower, nowMs) || (follower.endOffset >= 0 && follower.endOffset < highWatermark)
    const leaving = this.#followers.filter(follower => isr.includes(follower.brokerId) && shouldRemove(follower))
    const joining = this.#followers.filter(follower => follower.isJoining && hasCommitted(follower, leader))
    if (leaving.length === 0 && joining.length === 0) return
    this.#proposeIsr([
      ...isr.filter(brokerId => !leaving.some(follower => follower.brokerId === brokerId)),
      ...joining.map(({ brokerId }) => brokerId)
    ])
  }

  #proposeIsr(members: readonly number[], extraFields?: Pick<IsrProposal, 'minInSync'>): void {
    this.#proposed = { ...this.#proposalOf(members), ...extraFields }
    this.#send(this.#proposed, false)
  }

  #proposalOf(members: readonly number[]): IsrProposal {
    const { leaderEpoch, partitionEpoch } = this.#roles
    const { topicId, index } = this.#options
    const epochOf = (id: number): number =>
      this.#followers.find(({ brokerId }) => brokerId === id)?.contact?.brokerEpoch ?? -1
    const isr = members.map(brokerId => ({ brokerId, brokerEpoch: epochOf(brokerId) }))
    return { topicId, index, leaderEpoch, partitionEpoch, isr }
  }

  #send(proposal: IsrProposal, isRetry: boolean): void {
    this.#nextProposalMs = Number.POSITIVE_INFINITY
    this.#host.alterIsr(isRetry ? { ...proposal, isRetry } : proposal).then(
      response => this.#onResponse(proposal, response),
      () => {
        this.#host.reporter.isrUpdateFailed()
        mark('the outcome of an ISR proposal is unknown')
        // The proposal may have been applied, so both ISRs count until the outcome is known.
        if (this.#proposed === proposal) this.#nextProposalMs = this.#host.clock.monotonicMs() + RETRY_MS
      }
    )
  }

  #onResponse(proposal: IsrProposal, response: IsrResponse): void {
    if (response.kind !== 'accepted') this.#host.reporter.isrUpdateFailed()
    // The metadata has already settled this proposal, or is about to.
    if (this.#proposed !== proposal || response.kind === 'superseded') return
    // An unchanged partition epoch is a rejection too: a controller of an earlier release responds that way if, by its
    // own settings, the ISR is too small to clear the ELR.
    if (response.kind === 'refused' || response.partitionEpoch === proposal.partitionEpoch) {
      mark('an ISR proposal is rejected')
      this.#proposed = null
      this.#nextProposalMs = this.#host.clock.monotonicMs() + RETRY_MS
    } else {
      const { partitionEpoch, isr, eligible = [] } = response
      this.#possibleElr = [...new Set([...this.#possibleElr, ...this.#roles.isr])]
      this.#applyRoles({ ...this.#roles, partitionEpoch, isr, eligible })
    }
    this.#options.onChange()
  }
}
