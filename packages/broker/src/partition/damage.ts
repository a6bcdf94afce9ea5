// Decides what becomes of a replica whose log is damaged, so that nothing is lost that another one has.
import type { PartitionImage } from '../metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'

/**
 * What the leader of a partition may think that a replica here has. `silent`: nothing; it has not asked since another
 * broker leads. `counted`: all that it has. `withdrawing`: it is about to say that it has nothing. `withdrawn`: the
 * leader has heard that, and asks for no set with it any more. `resigned`: what that one asked for before is void, too.
 */
export type Standing = 'silent' | 'counted' | 'withdrawing' | 'withdrawn' | 'resigned'

/** `replace`: nobody can elect it now or later, so it may begin anew. `keep`: for now. */
export type DamageStep = 'keep' | 'withdraw' | 'resign' | 'replace'

export interface DamagedReplica {
  readonly nodeId: number
  readonly standing: Standing
  /** Its log is missing or cannot be opened. Default: it is open. */
  readonly isUnreadable?: boolean
  /** `min.insync.replicas` of the topic. */
  readonly minInSync: MinInSyncSetting
}

/** An empty replica that somebody could elect would cost what was acknowledged: that comes before everything else. */
export function damageStep(partition: PartitionImage, replica: DamagedReplica): DamageStep {
  const { nodeId, standing, minInSync, isUnreadable = false } = replica
  const { leader, replicas, isr, eligible = [] } = partition
  const others = isr.filter(id => id !== nodeId)
  if (leader === nodeId && others.length === 0 && isUnreadable) {
    // The election has given up its records, and no available replica has any.
    if (partition.uncleanEpoch === partition.leaderEpoch) return 'replace'
    if (eligible.length > 0) return 'resign'
  }
  if (leader < 0 || others.length === 0) return 'keep'
  if (leader === nodeId || standing === 'withdrawn') return 'resign'
  if (standing === 'withdrawing') return 'keep'
  if (standing === 'counted') {
    // Producers would be refused, and a replica that is away now may come back first.
    const isShort = others.length < effectiveMinInSync(minInSync, partition)
    const isNeeded = isr.includes(nodeId) && isShort && isr.length < replicas.length
    return isNeeded ? 'keep' : 'withdraw'
  }
  return isr.includes(nodeId) || eligible.includes(nodeId) ? 'resign' : 'replace'
}
