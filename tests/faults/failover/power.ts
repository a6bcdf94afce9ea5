// A power failure of all brokers at once: every disk loses the data that was not fsynced.
import path from 'node:path'
import type { Cleanup } from '../durability/cleanup.ts'
import { LoopDisk, reasonToSkip } from '../durability/mounts.ts'
import type { Fault, FaultTarget } from './fault.ts'

const DISK_BYTES = 1 << 30
/** The disks lose power at slightly different times. */
const STAGGER_MS = 20

export function powerCuts(cleanup: Cleanup): Fault {
  const reason = reasonToSkip(['mount', 'umount', 'mkfs.ext4', 'xfs_io'], true)
  if (reason !== null) throw new Error(reason)
  const disks = new Map([1, 2, 3].map(nodeId => [nodeId, new LoopDisk(DISK_BYTES, cleanup)]))
  return {
    own: nodeId => ({ dataDir: path.join((disks.get(nodeId) as LoopDisk).path, 'data') }),
    async strike({ cluster, prng, say }: FaultTarget) {
      const shuffledDisks = [...disks.values()].sort(() => prng.below(3) - 1)
      for (const disk of shuffledDisks) {
        disk.cut({ commitsJournal: prng.chance(0.5) })
        await new Promise(resolve => setTimeout(resolve, prng.below(STAGGER_MS)))
      }
      await Promise.all(cluster.brokers.map(broker => broker.kill()))
      for (const disk of disks.values()) disk.remount()
      say('all have power again')
      await Promise.all(cluster.brokers.map(broker => broker.start()))
      return null
    }
  }
}
