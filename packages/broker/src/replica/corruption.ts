// Decides the next repair step for a corrupt replica, so that no committed record is lost.
import type { PartitionImage } from '../metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'

/**
 * What the leader may believe about this replica. `silent`: nothing, because it has not fetched from this leader.
 * `counted`: it has what it has fetched. `withdrawing`: it is about to report an empty log. `withdrawn`: the leader
 * knows, and proposes no ISR with it. `resigned`: the leader's earlier proposals are invalid too.
 */
export type Standing = 'silent' | 'counted' | 'withdrawing' | 'withdrawn' | 'resigned'

/** `replace`: the replica can no longer be elected, so it may be reset and resynced. `keep`: no action for now. */
export type DamageStep = 'keep' | 'withdraw' | 'resign' | 'yield' | 'replace'

export interface DamagedReplica {
  readonly nodeId: number
  readonly standing: Standing
  /** The replica's log is missing or cannot be opened. Default: it is open. */
  readonly isUnreadable?: boolean
  /** The leader epoch in which the log was found unreadable. Default: the current one. */
  readonly unreadableEpoch?: number | undefined
  /** `min.insync.replicas` of the topic. */
  readonly minInSync: MinInSyncSetting
}

/** Electing an empty replica would lose acknowledged records, so a replica is reset only once it cannot be elected. */
export function damageStep(partition: PartitionImage, replica: DamagedReplica): DamageStep {
  const { leader, leaderEpoch, uncleanEpoch = -1, replicas, isr, eligible = [] } = partition
  const { nodeId, standing, minInSync, isUnreadable = false, unreadableEpoch = leaderEpoch } = replica
  const others = isr.filter(id => id !== nodeId)
  if (leader === nodeId && others.length === 0 && isUnreadable) {
    // An unclean election has accepted the loss of this replica's records, and no available replica has any.
    if (uncleanEpoch === leaderEpoch || uncleanEpoch > unreadableEpoch) return 'replace'
    // Without a leader, the partition can have another election, also an unclean one.
    return eligible.length > 0 ? 'resign' : 'yield'
  }
  if (leader < 0 || others.length === 0) return 'keep'
  if (leader === nodeId || standing === 'withdrawn') return 'resign'
  if (standing === 'withdrawing') return 'keep'
  if (standing === 'counted') {
    // Withdrawing would drop the ISR below its minimum, and a replica that is down may return first.
    const isShort = others.length < effectiveMinInSync(minInSync, partition)
    const isNeeded = isr.includes(nodeId) && isShort && isr.length < replicas.length
    return isNeeded ? 'keep' : 'withdraw'
  }
  return isr.includes(nodeId) || eligible.includes(nodeId) ? 'resign' : 'replace'
}
