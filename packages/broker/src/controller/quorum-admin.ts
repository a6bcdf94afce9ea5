// Answers questions about the quorum of the metadata, and requests to change who votes.
import type { Clock } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import { type Refusal, refuse } from './command-queue.ts'
import type { MetadataQuorum, QuorumMember, QuorumStatus } from './metadata-quorum.ts'

/** How far a member is. Times are those of the wall clock; −1: not known. */
export interface MemberProgress extends QuorumMember {
  /** Of the last entry that it has; −1: not known. */
  readonly lastIndex: number
  readonly heardMs: number
  /** When it had everything that there was then. */
  readonly caughtUpMs: number
}

export interface QuorumDescription extends Pick<QuorumStatus, 'term' | 'leader' | 'commitIndex'> {
  readonly voters: readonly MemberProgress[]
  readonly learners: readonly MemberProgress[]
}

export interface VoterChange extends QuorumMember {
  readonly kind: 'add' | 'remove'
}

export interface QuorumDeskOptions {
  readonly quorum: Pick<MetadataQuorum, 'status' | 'lastIndexOf' | 'changeMembers'>
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>
  /** Monotonic time of the last word from a member; null: there is none, or its process has ended. */
  readonly heardMs: (member: QuorumMember) => number | null
}

/** Silent for so long, a member counts as gone when somebody wants to remove it. */
const SILENT_MS = 3_000

/** Right about others only where the metadata are led. */
export class QuorumAdmin {
  readonly #options: QuorumDeskOptions
  readonly #seen = new Map<string, { readonly heardMs: number; readonly caughtUpMs: number }>()
  #last = { atMs: -1, index: Number.POSITIVE_INFINITY }

  constructor(options: QuorumDeskOptions) {
    this.#options = options
  }

  /** Notes who has caught up. To be called often by whoever leads. */
  look(): void {
    const { quorum, clock, heardMs } = this.#options
    const { voters, learners, lastIndex } = quorum.status
    const atMs = clock.wallMs()
    for (const member of [...voters, ...learners]) {
      const key = keyOf(member)
      const before = this.#seen.get(key) ?? { heardMs: -1, caughtUpMs: -1 }
      const has = quorum.lastIndexOf(member)
      const caughtUpMs = has >= lastIndex ? atMs : has >= this.#last.index ? this.#last.atMs : before.caughtUpMs
      const heard = heardMs(member)
      const heardWallMs = heard === null ? before.heardMs : atMs - Math.round(clock.monotonicMs() - heard)
      this.#seen.set(key, { heardMs: heardWallMs, caughtUpMs: Math.max(before.caughtUpMs, caughtUpMs) })
    }
    this.#last = { atMs, index: lastIndex }
  }

  describeQuorum(): Promise<QuorumDescription> {
    const { quorum, clock } = this.#options
    const { term, leader, commitIndex, voters, learners, lastIndex } = quorum.status
    const nowMs = clock.wallMs()
    const progress = (member: QuorumMember): MemberProgress => {
      const isLeader = leader !== null && keyOf(member) === keyOf(leader)
      // Of the leader, Kafka tells the time now.
      if (isLeader) return { ...member, lastIndex, heardMs: nowMs, caughtUpMs: nowMs }
      const seen = this.#seen.get(keyOf(member)) ?? { heardMs: -1, caughtUpMs: -1 }
      return { ...member, ...seen, lastIndex: quorum.lastIndexOf(member) }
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
   * Brokers get and lose their votes by themselves. Somebody may take one away all the same: that of a broker that is
   * gone, or of one that another can vote for.
   */
  async changeVoter({ kind, ...member }: VoterChange): Promise<Refusal> {
    const { quorum } = this.#options
    const { voters, learners, leader } = quorum.status
    const isIn = (members: readonly QuorumMember[]): boolean => members.some(each => keyOf(each) === keyOf(member))
    const who = `broker ${member.nodeId} (directory ${member.directoryId})`
    if (kind === 'add') {
      if (isIn(voters)) return refuse('DUPLICATE_VOTER', `${who} votes already`)
      const wayOut = isIn(learners) ? 'it gets a vote when one is needed' : 'start it with cluster.join'
      return refuse('INVALID_REQUEST', `brokers of the cluster vote without being told to; ${who}: ${wayOut}`)
    }
    if (!isIn(voters)) return refuse('VOTER_NOT_FOUND', `${who} has no vote`)
    const id = keyOf(member)
    if (!this.#isThere(member)) await quorum.changeMembers({ kind: 'remove', id })
    else if (learners.some(each => this.#isThere(each)) && leader !== null && id !== keyOf(leader)) {
      await quorum.changeMembers({ kind: 'demote', id })
    } else {
      const wayOut = `\`streambus cluster leave ${member.nodeId}\` takes it out of the cluster`
      return refuse('INVALID_REQUEST', `${who} is there, and nobody else can vote in its place; ${wayOut}`)
    }
    return { errorCode: Errors.NONE.code, errorMessage: '' }
  }

  #isThere(member: QuorumMember): boolean {
    const { quorum, clock, heardMs } = this.#options
    const { leader } = quorum.status
    if (leader !== null && keyOf(leader) === keyOf(member)) return true
    const heard = heardMs(member)
    return heard !== null && clock.monotonicMs() - heard < SILENT_MS
  }
}

function keyOf({ nodeId, directoryId }: QuorumMember): string {
  return `${nodeId}-${directoryId}`
}
