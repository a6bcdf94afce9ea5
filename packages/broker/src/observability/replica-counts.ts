// Counts the partitions that this broker leads, and those with too few in-sync replicas, from the metadata.
import type { TopicImage } from '../metadata/image.ts'
import { effectiveMinInSync } from '../metadata/min-in-sync.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import type { ReplicaCounts } from './broker-view.ts'

/** How the replicas of all partitions stand for broker `nodeId`, by the metadata. */
export function countReplicas(
  topics: Iterable<TopicImage>,
  partitions: PartitionSet,
  { nodeId, isController }: { readonly nodeId: number; readonly isController: boolean }
): ReplicaCounts {
  const broken = new Set([...partitions.offline()].map(({ topic, index }) => `${topic}-${index}`))
  // Those that are offline are counted as such.
  const damaged = [...partitions.damaged()].filter(({ replica }) => replica !== null).length
  const ofLeader = { led: 0, offline: 0, underReplicated: 0, underMinIsr: 0, atMinIsr: 0 }
  const counts = { ...ofLeader, preferred: 0, preferredLed: 0, behind: 0, damaged }
  for (const topic of topics) {
    for (const state of topic.partitions) {
      const { index, leader, replicas, isr } = state
      const isLed = leader === nodeId
      if (isLed ? broken.has(`${topic.name}-${index}`) : leader === -1 && isController) counts.offline++
      if (replicas[0] === nodeId) {
        counts.preferred++
        if (isLed) counts.preferredLed++
      }
      if (leader >= 0 && !isLed && replicas.includes(nodeId) && !isr.includes(nodeId)) counts.behind++
      if (!isLed) continue
      const partition = partitions.find(topic.name, index)
      // One that is offline here has nobody who leads it.
      if (partition !== undefined) counts.led++
      if (isr.length < replicas.length) counts.underReplicated++
      const minIsr = partition === undefined ? 1 : effectiveMinInSync(partition.settings.minInsyncReplicas, state)
      if (isr.length < minIsr) counts.underMinIsr++
      else if (isr.length === minIsr && replicas.length > 1) counts.atMinIsr++
    }
  }
  return counts
}
