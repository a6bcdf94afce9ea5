// Implements DescribeQuorum, AddRaftVoter and RemoveRaftVoter.

import type { Clock } from '@streambus/base'
import { type ApiError, apiError, NO_ERROR } from '../command-queue.ts'
import { type MetadataQuorum, peerIdOf, type QuorumMember, type QuorumStatus } from './metadata-quorum.ts'

/** A member's replication progress. `heardMs` is the last contact. Times are wall times, or −1 if unknown. */
export interface MemberProgress extends QuorumMember {
  /** The index of the member's last entry, or −1 if it is unknown. */
  readonly lastIndex: number
  readonly heardMs: number
  /** When the member was last caught up with the leader. */
  readonly caughtUpMs: number
}

export interface QuorumDescription extends Pick<QuorumStatus, 'term' | 'leader' | 'commitIndex'> {
  readonly voters: readonly MemberProgress[]
  readonly learners: readonly MemberProgress[]
}

export interface VoterChange extends QuorumMember {
  readonly kind: 'add' | 'remove'
}

export interface QuorumAdminOptions {
  readonly quorum: Pick<MetadataQuorum, 'status' | 'lastIndexOf' | 'changeMembers'>
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>
  /** The monotonic time of the last contact with a member. Null if there was none, or its process has exited. */
  readonly lastContactMs: (member: QuorumMember) => number | null
}

/** For RemoveRaftVoter, a member without contact for this long is down. */
const MEMBER_TIMEOUT_MS = 3_000

/** Serves its requests on the quorum leader, because only the leader knows the other members' progress. */
export class QuorumAdmin {
  readonly #options: QuorumAdminOptions
  readonly #progressByMember = new Map<string, { readonly heardMs: number; readonly caughtUpMs: number }>()
  #lastTick = { atMs: -1, index: Number.POSITIVE_INFINITY }

  constructor(options: QuorumAdminOptions) {
    this.#options = options
  }

  /** Records which members are caught up. Called on each tick of the active controller. */
  tick(): void {
    const { quorum, clock, lastContactMs } = this.#options
    const { voters, learners, lastIndex } = quorum.status
    const atMs = clock.wallMs()
    for (const member of [...voters, ...learners]) {
      const key = peerIdOf(member)
      const previousProgress = this.#progressByMember.get(key) ?? { heardMs: -1, caughtUpMs: -1 }
      const matchIndex = quorum.lastIndexOf(member)
      const caughtUpMs =
        matchIndex >= lastIndex
          ? atMs
          : matchIndex >= this.#lastTick.index
            ? this.#lastTick.atMs
            : previousProgress.caughtUpMs
      const contactMs = lastContactMs(member)
      const contactWallMs =
        contactMs === null ? previousProgress.heardMs : atMs - Math.round(clock.monotonicMs() - contactMs)
      this.#progressByMember.set(key, {
        heardMs: contactWallMs,
        caughtUpMs: Math.max(previousProgress.caughtUpMs, caughtUpMs)
      })
    }
    this.#lastTick = { atMs, index: lastIndex }
  }

  describeQuorum(): Promise<QuorumDescription> {
    const { quorum, clock } = this.#options
    const { term, leader, commitIndex, voters, learners, lastIndex } = quorum.status
    const nowMs = clock.wallMs()
    const progress = (member: QuorumMember): MemberProgress => {
      const isLeader = leader !== null && peerIdOf(member) === peerIdOf(leader)
      // Like Kafka, report the current time for the leader.
      if (isLeader) return { ...member, lastIndex, heardMs: nowMs, caughtUpMs: nowMs }
      const timestamps = this.#progressByMember.get(peerIdOf(member)) ?? { heardMs: -1, caughtUpMs: -1 }
      return { ...member, ...timestamps, lastIndex: quorum.lastIndexOf(member) }
    }
    return Promise.resolve({
      term,
      leader,
      commitIndex,
      voters: voters.map(progress),
      learners: learners.map(progress)
    })
  }

  /**
   * The controller promotes and demotes voters automatically. An operator may still remove a voter that is down, or one
   * that a learner can replace.
   */
  async changeVoter({ kind, ...member }: VoterChange): Promise<ApiError> {
    const { quorum } = this.#options
    const { voters, learners, leader } = quorum.status
    const isIn = (members: readonly QuorumMember[]): boolean =>
      members.some(each => peerIdOf(each) === peerIdOf(member))
    const subject = `broker ${member.nodeId} (directory ${member.directoryId})`
    if (kind === 'add') {
      if (isIn(voters)) return apiError('DUPLICATE_VOTER', `${subject} is already a voter`)
      const remedy = isIn(learners) ? 'it is promoted when a voter is needed' : 'start it with cluster.join'
      return apiError('INVALID_REQUEST', `voters are added automatically; ${subject}: ${remedy}`)
    }
    if (!isIn(voters)) return apiError('VOTER_NOT_FOUND', `${subject} is not a voter`)
    const id = peerIdOf(member)
    if (!this.#isAlive(member)) await quorum.changeMembers({ kind: 'remove', id })
    else if (learners.some(each => this.#isAlive(each)) && leader !== null && id !== peerIdOf(leader)) {
      await quorum.changeMembers({ kind: 'demote', id })
    } else {
      const remedy = `\`streambus cluster leave ${member.nodeId}\` decommissions it`
      return apiError('INVALID_REQUEST', `${subject} is live, and no learner can replace it as a voter; ${remedy}`)
    }
    return NO_ERROR
  }

  #isAlive(member: QuorumMember): boolean {
    const { quorum, clock, lastContactMs } = this.#options
    const { leader } = quorum.status
    if (leader !== null && peerIdOf(leader) === peerIdOf(member)) return true
    const contactMs = lastContactMs(member)
    return contactMs !== null && clock.monotonicMs() - contactMs < MEMBER_TIMEOUT_MS
  }
}
