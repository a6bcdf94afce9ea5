// Decides what becomes of a replica whose log is damaged, so that nothing is lost that another one has.
import type { PartitionImage } from '../controller/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../controller/min-in-sync.ts'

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
  /** `min.insync.replicas` of the topic. */
  readonly minInSync: MinInSyncSetting
}

/** An empty replica that somebody could elect would cost what was acknowledged: that comes before everything else. */
export function damageStep(partition: PartitionImage, { nodeId, standing, minInSync }: DamagedReplica): DamageStep {
  const { leader, replicas, isr, eligible = [] } = partition
  const others = isr.filter(id => id !== nodeId)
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
