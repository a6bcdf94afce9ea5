// Lets a coordinator wait for a leadership change that this broker has not applied yet.
import type { Commands } from '../controller/controller.ts'

interface MetadataAccess {
  readonly nodeId: number
  readonly controller: Pick<Commands, 'image' | 'applied'>
  readonly peers: { isUpToDate(): Promise<boolean> }
}

/** Waits until the metadata is applied, after catching up if the partition is unknown. Null if another broker leads. */
export function pendingLeadership({ nodeId, controller, peers }: MetadataAccess, topic: string, index: number) {
  const leader = controller.image.topicByName(topic)?.partitions[index]?.leader
  if (leader !== undefined && leader !== nodeId) return null
  return leader === undefined ? peers.isUpToDate().then(() => controller.applied()) : controller.applied()
}
