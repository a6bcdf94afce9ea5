// Elects partition leaders, and maintains the ISR and the eligible leader replicas (ELR) as brokers fail and return
// (KIP-497, 841, 966).
import { mark } from '@streambus/base'
import type { PartitionImage } from '../metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'

/** The inputs of an election besides the partition itself. */
export interface ElectionContext {
  /** Whether a broker is registered, not fenced, and not in controlled shutdown. */
  isAvailable(nodeId: number): boolean
  /** Whether the broker has free disk space. If not, it leads only if no other ISR member can. Default: true. */
  hasSpace?(nodeId: number): boolean
  /** `min.insync.replicas` of the topic. */
  readonly minInSync: MinInSyncSetting
  /** How long clients may still be in reconnect backoff for a broker that has returned. Default: 0. */
  readonly clientBackoffMs?: (nodeId: number) => number
  /** Whether an unclean leader election is enabled or was requested. */
  readonly isUncleanAllowed?: boolean
  /** Whether the protocol version supports `electByLogs`, which elects the leader if no ISR member is available. */
  readonly comparesLogs?: boolean
}

/**
 * Computes the leader, ISR and ELR for the available brokers. Returns the same object if nothing changes. A leader
 * commits records only while the ISR has its minimum size and the ELR is empty, so every ELR member has all committed
 * records. With `comparesLogs`, a fenced replica stays in the ELR until the leader removes it, because after a crash of
 * all brokers the controller may not know yet that the leader is also down.
 */
export function elect(partition: PartitionImage, context: ElectionContext): PartitionImage {
  const { replicas, leader } = partition
  const isAvailable = (nodeId: number): boolean => context.isAvailable(nodeId)
  const isr = partition.isr.filter(isAvailable)
  const left = partition.isr.filter(nodeId => !isAvailable(nodeId))
  const { minInSync, comparesLogs = false } = context
  const eligible = comparesLogs ? outsideIsr(partition, isr, left) : eligibleAfter(partition, { isr, left, minInSync })
  const candidates = preferBrokersWithSpace(isr, context)
  const isrLeader = candidates.includes(leader) ? leader : chooseLeader(replicas, candidates, context)
  if (isrLeader !== undefined) return withChange(partition, { leader: isrLeader, isr, eligible })
  if (comparesLogs && replicas.length > 1) return withChange(partition, { leader: -1, isr, eligible })
  const elrLeader = replicas.find(nodeId => eligible.includes(nodeId) && isAvailable(nodeId))
  if (elrLeader !== undefined) {
    const remainingEligible = eligibleAfter({ ...partition, eligible }, { isr: [elrLeader], left: [], minInSync })
    return withChange(partition, { leader: elrLeader, isr: [elrLeader], eligible: remainingEligible })
  }
  const uncleanLeader = context.isUncleanAllowed === true ? replicas.find(isAvailable) : undefined
  if (uncleanLeader === undefined) return withChange(partition, { leader: -1, isr, eligible })
  mark('an unclean election without a comparison of logs')
  const electedPartition = withChange(partition, { leader: uncleanLeader, isr: [uncleanLeader], eligible: [] })
  return { ...electedPartition, uncleanEpoch: electedPartition.leaderEpoch }
}

/** The first in-sync replica with the shortest remaining client reconnect backoff. */
export function chooseLeader(
  replicas: readonly number[],
  inSync: readonly number[],
  { clientBackoffMs = () => 0 }: Pick<ElectionContext, 'clientBackoffMs'>
): number | undefined {
  let best: number | undefined
  for (const nodeId of replicas) {
    if (inSync.includes(nodeId) && (best === undefined || clientBackoffMs(nodeId) < clientBackoffMs(best)))
      best = nodeId
  }
  return best
}

function preferBrokersWithSpace(inSync: readonly number[], { hasSpace }: ElectionContext): readonly number[] {
  const candidates = inSync.filter(nodeId => hasSpace?.(nodeId) !== false)
  return candidates.length > 0 ? candidates : inSync
}

/** Moves leadership from a broker with a full disk to another ISR member, if there is one. */
export function moveLeaderOffFullDisk(partition: PartitionImage, context: ElectionContext): PartitionImage {
  const { leader, replicas, isr } = partition
  const candidates = preferBrokersWithSpace(isr, context)
  return candidates.includes(leader)
    ? partition
    : withChange(partition, { leader: chooseLeader(replicas, candidates, context) ?? leader })
}

/** Preferred leader election: the first replica leads if it is in the ISR, which restores the planned balance. */
export function preferLeader(partition: PartitionImage, context: ElectionContext): PartitionImage {
  const [preferredLeader = -1] = partition.replicas
  const mayLead =
    partition.isr.includes(preferredLeader) &&
    context.isAvailable(preferredLeader) &&
    context.hasSpace?.(preferredLeader) !== false
  return mayLead ? withChange(partition, { leader: preferredLeader }) : partition
}

/** The replicas that have all committed records. A leaderless partition has only `eligible` ones. */
export function completeReplicas({ isr, eligible = [] }: PartitionImage): readonly number[] {
  return [...isr, ...eligible]
}

/** The ELR: replicas outside the ISR that have all committed records. */
export function eligibleAfter(
  partition: PartitionImage,
  next: { readonly isr: readonly number[]; readonly left: readonly number[]; readonly minInSync: MinInSyncSetting }
): readonly number[] {
  const { isr, left, minInSync } = next
  return isr.length >= effectiveMinInSync(minInSync, partition) ? [] : outsideIsr(partition, isr, left)
}

function outsideIsr(
  { replicas, eligible = [] }: PartitionImage,
  isr: readonly number[],
  left: readonly number[]
): readonly number[] {
  return replicas.filter(nodeId => !isr.includes(nodeId) && (eligible.includes(nodeId) || left.includes(nodeId)))
}

/** Applies a changed `min.insync.replicas`: the ELR is cleared if the ISR can now commit records by itself. */
export function withMinInSync(partition: PartitionImage, minInSync: MinInSyncSetting): PartitionImage {
  return withChange(partition, { eligible: eligibleAfter(partition, { isr: partition.isr, left: [], minInSync }) })
}

type PartitionChange = Partial<
  Pick<PartitionImage, 'leader' | 'isr' | 'eligible' | 'unverified' | 'replicas' | 'adding' | 'removing'>
>

/** Applies `change` and bumps the partition epoch, and the leader epoch if the leader changes. */
export function withChange(partition: PartitionImage, change: PartitionChange): PartitionImage {
  const keys = Object.keys(change) as (keyof PartitionChange)[]
  if (keys.every(key => isSame(partition[key] ?? [], change[key] ?? []))) return partition
  const { leader = partition.leader, replicas = partition.replicas } = change
  const leaderEpoch = partition.leaderEpoch + (leader === partition.leader ? 0 : 1)
  const directories = replicas.map(nodeId => partition.directories?.[partition.replicas.indexOf(nodeId)] ?? '')
  const { unverified: previousUnverified = [], ...next } = { ...partition, ...change }
  const unverified = previousUnverified.filter(nodeId => next.eligible?.includes(nodeId))
  const epochs = { leaderEpoch, partitionEpoch: partition.partitionEpoch + 1 }
  return { ...next, ...(unverified.length > 0 && { unverified }), directories, ...epochs }
}

function isSame(a: number | readonly number[], b: number | readonly number[]): boolean {
  if (typeof a === 'number' || typeof b === 'number') return a === b
  return a.length === b.length && a.every((each, index) => each === b[index])
}
