// Lets a coordinator wait for a leadership change that this broker has not applied yet.
import type { Commands } from '../controller/controller.ts'

interface MetadataAccess {
  readonly nodeId: number
  readonly controller: Pick<Commands, 'image' | 'applied'>
  readonly peers: { isUpToDate(): Promise<boolean> }
}

/**
 * Resolves when this broker has applied the metadata changes that it has received. If the partition is unknown, the
 * broker first catches up with the controller. Returns null if this broker is not the partition's leader.
 */
export function pendingLeadership({ nodeId, controller, peers }: MetadataAccess, topic: string, index: number) {
  const leader = controller.image.topicByName(topic)?.partitions[index]?.leader
  if (leader !== undefined && leader !== nodeId) return null
  return leader === undefined ? peers.isUpToDate().then(() => controller.applied()) : controller.applied()
}
