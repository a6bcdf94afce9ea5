// Cluster membership: single-server changes, the membership in effect in a log, and majorities.
import type { Entry, Member, Membership, NodeId } from './entry.ts'

export const EMPTY_MEMBERSHIP: Membership = { voters: [], learners: [] }

/** A single-server membership change. A new voter joins as a learner and is promoted when it has caught up. */
export type MembershipChange =
  | { readonly kind: 'add-learner'; readonly member: Member }
  /** Changes a member's address. */
  | { readonly kind: 'move'; readonly member: Member }
  /** `promote` turns a learner into a voter, and `demote` a voter into a learner. */
  | { readonly kind: 'promote' | 'demote' | 'remove'; readonly id: NodeId }

export function isVoter({ voters }: Membership, id: NodeId): boolean {
  return voters.some(voter => voter.id === id)
}

/** The membership of the last membership entry in `entries`, if there is one. */
export function membershipIn(entries: readonly Entry[]): Membership | undefined {
  return entries.findLast(entry => entry.kind === 'membership')?.membership
}

export function isMember(membership: Membership, id: NodeId): boolean {
  return isVoter(membership, id) || membership.learners.some(learner => learner.id === id)
}

/**
 * Returns the membership after the change, or null if the change is invalid or has no effect. At most one voter
 * differs, so any old majority overlaps any new one.
 */
export function applyChange(membership: Membership, change: MembershipChange): Membership | null {
  const { voters, learners } = membership
  switch (change.kind) {
    case 'add-learner':
      return isMember(membership, change.member.id) ? null : { voters, learners: [...learners, change.member] }
    case 'move': {
      const { member } = change
      const isSame = [...voters, ...learners].find(({ id }) => id === member.id)?.address === member.address
      if (isSame || !isMember(membership, member.id)) return null
      const moved = (each: Member): Member => (each.id === member.id ? member : each)
      return { voters: voters.map(moved), learners: learners.map(moved) }
    }
    case 'promote': {
      const learner = learners.find(({ id }) => id === change.id)
      if (learner === undefined) return null
      return { voters: [...voters, learner], learners: learners.filter(each => each !== learner) }
    }
    case 'demote': {
      const voter = voters.find(({ id }) => id === change.id)
      if (voter === undefined || voters.length === 1) return null
      return { voters: voters.filter(each => each !== voter), learners: [...learners, voter] }
    }
    case 'remove': {
      if (!isMember(membership, change.id)) return null
      const rest = voters.filter(({ id }) => id !== change.id)
      // A cluster without voters could never commit again.
      return rest.length === 0 ? null : { voters: rest, learners: learners.filter(({ id }) => id !== change.id) }
    }
  }
}

/**
 * The memberships in a log. The latest takes effect as soon as it is appended. If its entry is truncated, the previous
 * membership applies again.
 */
export class MembershipHistory {
  #steps: { readonly index: number; readonly membership: Membership }[]

  constructor(index: number, membership: Membership) {
    this.#steps = [{ index, membership }]
  }

  get current(): Membership {
    return this.#last.membership
  }

  /** Index of the entry that `current` comes from. */
  get currentIndex(): number {
    return this.#last.index
  }

  get #last(): { readonly index: number; readonly membership: Membership } {
    return this.#steps.at(-1) as { index: number; membership: Membership }
  }

  appended(entry: Entry): void {
    if (entry.kind === 'membership') this.#steps.push({ index: entry.index, membership: entry.membership })
  }

  truncateFrom(index: number): void {
    while (this.#steps.length > 1 && this.#last.index >= index) this.#steps.pop()
  }

  /** The membership in force at `index`, for a snapshot there. */
  at(index: number): Membership {
    return (this.#steps.findLast(step => step.index <= index) ?? this.#steps[0])?.membership ?? EMPTY_MEMBERSHIP
  }

  /** Discards the memberships that were superseded at or before `index`. */
  compactTo(index: number): void {
    const keepFrom = this.#steps.findLastIndex(step => step.index <= index)
    if (keepFrom > 0) this.#steps = this.#steps.slice(keepFrom)
  }
}

export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1
}

/** The largest value that a majority has reached; −1 without voters. */
export function quorumValue(values: readonly number[]): number {
  const descending = values.toSorted((a, b) => b - a)
  return descending[majorityOf(values.length) - 1] ?? -1
}
