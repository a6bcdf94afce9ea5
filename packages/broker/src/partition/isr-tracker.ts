// Which replicas of a partition count, and up to where all of them have its records on their disks.
import { assert, type Clock } from '@streambus/base'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'
import type { ReplicationProbe } from './replication-probe.ts'

/** What the metadata says of a partition's replicas. */
export interface ReplicaRoles {
  /** −1: none. */
  readonly leader: number
  readonly leaderEpoch: number
  /** Grows with every change of this. */
  readonly partitionEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Eligible leader replicas (KIP-966): nothing is committed until the controller has released them. */
  readonly eligible?: readonly number[]
  /** Replicas that are new, while the partition moves. */
  readonly adding?: readonly number[]
}

/** Another broker, as its leader hears of it: the same object for all partitions that it follows. */
export interface FollowerContact {
  readonly brokerId: number
  /** Of its registration, so that one that was restarted is told apart from itself. */
  readonly brokerEpoch: number
  /** Monotonic time of its last request. */
  readonly heardMs: number
}

/** What a leader wants the in-sync set to be. */
export interface IsrProposal {
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: number
  /** Of the state that it builds on. */
  readonly partitionEpoch: number
  /** `brokerEpoch` −1: the leader does not know it. */
  readonly isr: readonly { readonly brokerId: number; readonly brokerEpoch: number }[]
}

/**
 * What the controller said: the new state; `refused`: the proposal was not and will not be applied; `superseded`:
 * somebody else has changed the partition, and the metadata will tell how.
 */
export type IsrAnswer =
  | {
      readonly kind: 'accepted'
      readonly partitionEpoch: number
      readonly isr: readonly number[]
      readonly eligible?: readonly number[]
    }
  | { readonly kind: 'refused' }
  | { readonly kind: 'superseded' }

/** What leaders need of the rest of the cluster. */
export interface InSyncHost {
  readonly nodeId: number
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly probe: Pick<ReplicationProbe, 'isrShrunk' | 'isrExpanded' | 'isrUpdateFailed'>
  /** A follower that has been behind for longer does not count any more [replica.lag.time.max.ms]. */
  readonly lagMsMax: (brokerId: number) => number
  /** Nor does a broker that has not asked for so long, whatever it has. */
  readonly silentMsMax: () => number
  /** Since when this broker has not stood still itself: before that, silence means nothing. */
  readonly awakeSinceMs: () => number
  /** The controller would take this broker into a set: it is registered with this epoch, not fenced, not stopping. */
  readonly isEligible: (brokerId: number, brokerEpoch: number) => boolean
  /** Rejects when the answer is not known, which includes that the proposal was applied. */
  readonly alterIsr: (proposal: IsrProposal) => Promise<IsrAnswer>
  /** Resolves when this broker knows who led what when it was called; false: nobody can say so now. */
  readonly isUpToDate: () => Promise<boolean>
}

export interface InSyncOptions {
  readonly host: InSyncHost
  readonly topicId: string
  readonly index: number
  /** Where this leader's log ended when it was elected. */
  readonly startOffset: number
  /** Another offset may be acknowledged than before. */
  readonly onChange: () => void
}

/** How far the leader is. */
export interface LeaderEnd {
  /** Default: 0. */
  readonly logStartOffset?: number
  readonly logEndOffset: number
  readonly highWatermark: number
}

/** How soon the controller is asked again when it did not answer, or refused. */
const RETRY_MS = 200

class Follower {
  readonly brokerId: number
  /** Null: it has not fetched from this leader yet. */
  contact: FollowerContact | null = null
  /** It has everything below on its disk; −1: not known. */
  endOffset = -1
  /** Its durable log start, as it last reported it. */
  logStartOffset = 0
  /** When it last had all there was. */
  caughtUpMs: number
  /** The leader's end at its last fetch, and when that was: who has that much now had all there was then. */
  seenEndOffset = Number.POSITIVE_INFINITY
  seenMs = 0
  /** Not in the set yet, but close: the watermark waits for it, or it would run away from it for ever. */
  isJoining = false

  constructor(brokerId: number, nowMs: number) {
    this.brokerId = brokerId
    this.caughtUpMs = nowMs
  }
}

/**
 * The other replicas of a partition, as its leader knows them in one epoch. While a change of the in-sync set is not
 * decided, the old and the proposed one count: whichever the controller elects from has everything that was
 * acknowledged (KIP-497).
 */
export class IsrTracker {
  readonly #options: InSyncOptions
  readonly #host: InSyncHost
  readonly #sinceMs: number
  #followers: readonly Follower[] = []
  #roles: ReplicaRoles
  #proposed: IsrProposal | null = null
  /** The ELR; until the metadata shows the result of an accepted proposal, also the members that it removed. */
  #maybeEligible: readonly number[]
  /** A proposal without an answer is sent again then; and after a refusal there is none before. */
  #nextMs = 0

  constructor(roles: ReplicaRoles, options: InSyncOptions) {
    this.#options = options
    this.#host = options.host
    this.#sinceMs = options.host.clock.monotonicMs()
    this.#roles = roles
    this.#maybeEligible = roles.eligible ?? []
    this.#adopt(roles)
  }

  /** Members of the set that the controller has decided. */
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

  /** The metadata has the last word, as far as it is newer. */
  update(roles: ReplicaRoles): void {
    if (roles.partitionEpoch >= this.#roles.partitionEpoch) this.#maybeEligible = roles.eligible ?? []
    if (roles.partitionEpoch <= this.#roles.partitionEpoch) return
    this.#adopt(roles)
  }

  /**
   * Up to where every replica that counts has the records, when the leader has them up to `ownOffset`; −1: that is not
   * known, they are fewer than `minInsync`, or a replica outside the ISR is still eligible.
   */
  ackedOffset(ownOffset: number, minInsync: MinInSyncSetting): number {
    if (this.size < this.minInSync(minInsync) || this.#hasEligible) return -1
    let ackedOffset = ownOffset
    for (const follower of this.#followers) {
      if (follower.endOffset < ackedOffset && this.#counts(follower)) ackedOffset = follower.endOffset
    }
    return ackedOffset
  }

  /** Up to where every follower, in the ISR or not, is known to have the committed records. */
  replicatedOffset(highWatermark: number): number {
    let offset = highWatermark
    for (const { endOffset } of this.#followers) if (endOffset < offset) offset = endOffset
    return Math.max(0, offset)
  }

  /** The highest log end of all followers; Infinity while one has not fetched from this leader. */
  get furthestFollowerEnd(): number {
    return Math.max(
      0,
      ...this.#followers.map(({ endOffset }) => (endOffset < 0 ? Number.POSITIVE_INFINITY : endOffset))
    )
  }

  /** The lowest log start of the followers that can be elected; Infinity: none can. */
  get lowWatermark(): number {
    const electable = this.#followers.filter(each => this.#counts(each) || this.#maybeEligible.includes(each.brokerId))
    return Math.min(...electable.map(({ logStartOffset }) => logStartOffset))
  }

  /** Proposes the current ISR if it has its minimum size: the controller then releases the eligible replicas. */
  releaseEligible(minInsync: MinInSyncSetting): void {
    if (!this.#hasEligible || this.size < this.minInSync(minInsync)) return
    if (this.#proposed === null && this.#host.clock.monotonicMs() >= this.#nextMs) this.#proposeIsr(this.#roles.isr)
  }

  get #hasEligible(): boolean {
    return (this.#roles.eligible?.length ?? 0) > 0
  }

  /** A replica that fetches from `offset` on has everything below on its disk. False: it is none of this partition. */
  heard(contact: FollowerContact, offset: number, leader: LeaderEnd, logStartOffset = 0): boolean {
    const follower = this.#followers.find(({ brokerId }) => brokerId === contact.brokerId)
    if (follower === undefined) return false
    // From before its restart.
    if (contact.brokerEpoch < (follower.contact?.brokerEpoch ?? -1)) return true
    const nowMs = this.#host.clock.monotonicMs()
    if (offset >= leader.logEndOffset) follower.caughtUpMs = nowMs
    else if (offset >= follower.seenEndOffset) follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.seenMs)
    follower.contact = contact
    follower.endOffset = offset
    follower.logStartOffset = logStartOffset
    follower.seenEndOffset = leader.logEndOffset
    follower.seenMs = nowMs
    this.#judge(follower, nowMs)
    this.#propose(leader, nowMs)
    return true
  }

  /** To be called a few times a second: who has fallen behind or silent leaves the set. */
  review(leader: LeaderEnd): void {
    const nowMs = this.#host.clock.monotonicMs()
    for (const follower of this.#followers) {
      // A replica that has everything is not heard of again until there is more.
      if (follower.contact !== null && follower.endOffset >= leader.logEndOffset) {
        follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.contact.heardMs)
      }
      this.#judge(follower, nowMs)
    }
    if (this.#proposed !== null && nowMs >= this.#nextMs) this.#send(this.#proposed)
    this.#propose(leader, nowMs)
    this.#options.onChange()
  }

  /** Followers that are behind, with by how much: for metrics. */
  *lags(leader: LeaderEnd): Generator<{ readonly brokerId: number; readonly messages: number; readonly ms: number }> {
    const nowMs = this.#host.clock.monotonicMs()
    for (const { brokerId, endOffset, caughtUpMs } of this.#followers) {
      const messages = leader.logEndOffset - Math.max(0, endOffset)
      yield { brokerId, messages, ms: messages === 0 ? 0 : nowMs - caughtUpMs }
    }
  }

  /** The partition is moving to this broker. */
  isMovingTo(brokerId: number): boolean {
    return this.#roles.adding?.includes(brokerId) === true
  }

  /** Where an in-sync follower ends, or −1: for whoever looks for a copy to read from. */
  endOf(brokerId: number): number {
    if (!this.#roles.isr.includes(brokerId)) return -1
    return this.#followers.find(follower => follower.brokerId === brokerId)?.endOffset ?? -1
  }

  #adopt(roles: ReplicaRoles): void {
    assert(roles.isr.includes(this.#host.nodeId), 'a leader is in its in-sync set')
    const nowMs = this.#host.clock.monotonicMs()
    const others = roles.replicas.filter(brokerId => brokerId !== this.#host.nodeId)
    this.#followers = others.map(
      brokerId => this.#followers.find(follower => follower.brokerId === brokerId) ?? new Follower(brokerId, nowMs)
    )
    for (const follower of this.#followers) {
      const wasInSync = this.#roles.isr.includes(follower.brokerId)
      const isInSync = roles.isr.includes(follower.brokerId)
      if (isInSync) follower.isJoining = false
      if (wasInSync && !isInSync) this.#host.probe.isrShrunk()
      else if (isInSync && !wasInSync) this.#host.probe.isrExpanded()
    }
    this.#roles = roles
    this.#proposed = null
    this.#nextMs = 0
  }

  #counts(follower: Follower): boolean {
    const { brokerId, isJoining } = follower
    if (isJoining || this.#roles.isr.includes(brokerId)) return true
    return this.#proposed?.isr.some(member => member.brokerId === brokerId) ?? false
  }

  #judge(follower: Follower, nowMs: number): void {
    const { brokerId, contact } = follower
    follower.isJoining =
      contact !== null &&
      !this.#roles.isr.includes(brokerId) &&
      follower.endOffset >= this.#options.startOffset &&
      !this.#isLost(follower, nowMs) &&
      this.#host.isEligible(brokerId, contact.brokerEpoch)
  }

  #isLost({ brokerId, contact, caughtUpMs }: Follower, nowMs: number): boolean {
    const heardMs = Math.max(contact?.heardMs ?? this.#sinceMs, this.#host.awakeSinceMs())
    return nowMs - caughtUpMs > this.#host.lagMsMax(brokerId) || nowMs - heardMs > this.#host.silentMsMax()
  }

  #propose({ logStartOffset = 0, highWatermark }: LeaderEnd, nowMs: number): void {
    if (this.#proposed !== null || nowMs < this.#nextMs) return
    const { isr } = this.#roles
    // A member that has less than what is committed has lost some of it: nobody may elect it.
    const isOut = (follower: Follower): boolean =>
      this.#isLost(follower, nowMs) || (follower.endOffset >= 0 && follower.endOffset < highWatermark)
    const leaving = this.#followers.filter(follower => isr.includes(follower.brokerId) && isOut(follower))
    const joining = this.#followers
      .filter(follower => follower.isJoining && follower.endOffset >= highWatermark)
      // As leader it would otherwise serve records again that DeleteRecords has deleted.
      .filter(follower => follower.logStartOffset >= logStartOffset)
    if (leaving.length === 0 && joining.length === 0) return
    this.#proposeIsr([
      ...isr.filter(brokerId => !leaving.some(follower => follower.brokerId === brokerId)),
      ...joining.map(({ brokerId }) => brokerId)
    ])
  }

  #proposeIsr(members: readonly number[]): void {
    const { leaderEpoch, partitionEpoch } = this.#roles
    const { topicId, index } = this.#options
    const epochOf = (id: number): number =>
      this.#followers.find(({ brokerId }) => brokerId === id)?.contact?.brokerEpoch ?? -1
    const wanted = members.map(brokerId => ({ brokerId, brokerEpoch: epochOf(brokerId) }))
    this.#proposed = { topicId, index, leaderEpoch, partitionEpoch, isr: wanted }
    this.#send(this.#proposed)
  }

  #send(proposal: IsrProposal): void {
    this.#nextMs = Number.POSITIVE_INFINITY
    this.#host.alterIsr(proposal).then(
      answer => this.#answered(proposal, answer),
      () => {
        this.#host.probe.isrUpdateFailed()
        // It may have been applied: both sets count until somebody says.
        if (this.#proposed === proposal) this.#nextMs = this.#host.clock.monotonicMs() + RETRY_MS
      }
    )
  }

  #answered(proposal: IsrProposal, answer: IsrAnswer): void {
    if (answer.kind !== 'accepted') this.#host.probe.isrUpdateFailed()
    // The metadata was faster.
    if (this.#proposed !== proposal || answer.kind === 'superseded') return
    // An unchanged epoch: by the controller's settings the ISR is too small to release the eligible replicas.
    if (answer.kind === 'refused' || answer.partitionEpoch === proposal.partitionEpoch) {
      this.#proposed = null
      this.#nextMs = this.#host.clock.monotonicMs() + RETRY_MS
    } else {
      const { partitionEpoch, isr, eligible = [] } = answer
      this.#maybeEligible = [...new Set([...this.#maybeEligible, ...this.#roles.isr])]
      this.#adopt({ ...this.#roles, partitionEpoch, isr, eligible })
    }
    this.#options.onChange()
  }
}
