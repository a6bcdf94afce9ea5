// Enumerates the states of a partition, and states the rules for every change of one without using the product's code.
import type { ElectionContext } from '../../../src/controller/election.ts'
import type { PartitionImage } from '../../../src/metadata/image.ts'
import { among, except, isSameSet, isSubset, type Property, subsets } from './properties.ts'

export const REPLICAS = [1, 2, 3]
/** The values of min.insync.replicas to test. Null means that it is not set. */
export const MIN_ISRS = [null, 1, 2, 3]
export const EPOCHS = { leaderEpoch: 5, partitionEpoch: 9 }

/** Every ISR, ELR and leader, with at least one complete replica. A partition without an ISR has no leader. */
export function statesOf(replicas: readonly number[]): PartitionImage[] {
  return subsets(replicas).flatMap(isr =>
    subsets(except(replicas, isr))
      .filter(eligible => isr.length + eligible.length > 0)
      .flatMap(eligible =>
        (isr.length > 0 ? isr : [-1]).map(leader => ({ index: 0, ...EPOCHS, replicas, isr, eligible, leader }))
      )
  )
}

/** An ElectionContext as plain data, which a counterexample can show. */
export interface Cluster {
  readonly available: readonly number[]
  /** The brokers with a full disk. */
  readonly full?: readonly number[]
  readonly minInSync: number | null
  readonly comparesLogs: boolean
  readonly isUncleanAllowed?: boolean
}

export function electionContextOf(cluster: Cluster): ElectionContext {
  const { available, full = [], minInSync, comparesLogs, isUncleanAllowed = false } = cluster
  const isAvailable = (id: number): boolean => available.includes(id)
  return { minInSync, comparesLogs, isUncleanAllowed, isAvailable, hasSpace: id => !full.includes(id) }
}

/** The replicas that have all committed records: the ISR and the ELR. */
export function completeReplicas({ isr, eligible = [] }: PartitionImage): readonly number[] {
  return isr.concat(eligible)
}

/** The documented minimum ISR: 2 by default with three or more replicas, and at most the replica count. */
export function minIsr(setting: number | null, { replicas, adding = [] }: PartitionImage): number {
  const count = replicas.length - adding.length
  return Math.min(count, setting ?? (count >= 3 ? 2 : 1))
}

export interface Transition {
  readonly before: PartitionImage
  readonly after: PartitionImage
}

export function isUnclean({ before, after }: Transition): boolean {
  return after.uncleanEpoch !== before.uncleanEpoch
}

function hasSameRoles({ before, after }: Transition): boolean {
  const lists = ['replicas', 'isr', 'eligible', 'unverified', 'adding', 'removing'] as const
  return before.leader === after.leader && lists.every(key => isSameSet(before[key] ?? [], after[key] ?? []))
}

export const EVERY_TRANSITION: Readonly<Record<string, Property<Transition>>> = {
  'the ISR and the ELR are distinct replicas, and only eligible replicas are unverified': {
    holds: ({ after }) =>
      isSameSet(completeReplicas(after), among(after.replicas, completeReplicas(after))) &&
      isSubset(after.unverified ?? [], after.eligible ?? [])
  },
  'the leader is in the ISR, and an ISR has a leader': {
    holds: ({ after }) => (after.leader === -1 ? after.isr.length === 0 : after.isr.includes(after.leader))
  },
  'a complete replica remains': { holds: ({ after }) => completeReplicas(after).length > 0 },
  'a new leader has a higher leader epoch, and no epoch decreases': {
    holds: ({ before, after }) =>
      after.leaderEpoch >= before.leaderEpoch + (after.leader === before.leader ? 0 : 1) &&
      after.partitionEpoch >= before.partitionEpoch
  },
  'the partition epoch rises with every change': {
    holds: each => each.after.partitionEpoch > each.before.partitionEpoch || hasSameRoles(each)
  }
}

export const NO_NEW_COMPLETE_REPLICA: Readonly<Record<string, Property<Transition>>> = {
  'no replica becomes complete, except by an unclean election': {
    holds: each => isUnclean(each) || isSubset(completeReplicas(each.after), completeReplicas(each.before))
  }
}
