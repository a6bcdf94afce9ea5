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
      const isSameAddress = [...voters, ...learners].find(({ id }) => id === member.id)?.address === member.address
      if (isSameAddress || !isMember(membership, member.id)) return null
      const withNewAddress = (node: Member): Member => (node.id === member.id ? member : node)
      return { voters: voters.map(withNewAddress), learners: learners.map(withNewAddress) }
    }
    case 'promote': {
      const learner = learners.find(({ id }) => id === change.id)
      if (learner === undefined) return null
      return { voters: [...voters, learner], learners: learners.filter(node => node !== learner) }
    }
    case 'demote': {
      const voter = voters.find(({ id }) => id === change.id)
      if (voter === undefined || voters.length === 1) return null
      return { voters: voters.filter(node => node !== voter), learners: [...learners, voter] }
    }
    case 'remove': {
      if (!isMember(membership, change.id)) return null
      const otherVoters = voters.filter(({ id }) => id !== change.id)
      // A cluster without voters could never commit again.
      return otherVoters.length === 0
        ? null
        : { voters: otherVoters, learners: learners.filter(({ id }) => id !== change.id) }
    }
  }
}

/**
 * The memberships in a log. The latest takes effect as soon as it is appended. If its entry is truncated, the previous
 * membership applies again.
 */
export class MembershipHistory {
  #memberships: { readonly index: number; readonly membership: Membership }[]

  constructor(index: number, membership: Membership) {
    this.#memberships = [{ index, membership }]
  }

  get current(): Membership {
    return this.#last.membership
  }

  /** Index of the entry that `current` comes from. */
  get currentIndex(): number {
    return this.#last.index
  }

  get #last(): { readonly index: number; readonly membership: Membership } {
    return this.#memberships.at(-1) as { index: number; membership: Membership }
  }

  recordEntry(entry: Entry): void {
    if (entry.kind === 'membership') this.#memberships.push({ index: entry.index, membership: entry.membership })
  }

  truncateFrom(index: number): void {
    while (this.#memberships.length > 1 && this.#last.index >= index) this.#memberships.pop()
  }

  /** The membership in effect at `index`, which a snapshot at that index must store. */
  at(index: number): Membership {
    return (
      (this.#memberships.findLast(step => step.index <= index) ?? this.#memberships[0])?.membership ?? EMPTY_MEMBERSHIP
    )
  }

  /** Discards the memberships that were superseded at or before `index`. */
  compactTo(index: number): void {
    const keepFrom = this.#memberships.findLastIndex(step => step.index <= index)
    if (keepFrom > 0) this.#memberships = this.#memberships.slice(keepFrom)
  }
}

export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1
}

/** Given one value per voter, returns the largest that a majority has reached, or −1 if there are no voters. */
export function quorumValue(values: readonly number[]): number {
  const sortedValues = values.toSorted((a, b) => b - a)
  return sortedValues[majorityOf(values.length) - 1] ?? -1
}
