// This broker's replicas of one topic, and the lookup of a partition's leader among them.
import type { TopicImage } from '../metadata/image.ts'
import type { NotLed } from './commit-queue.ts'
import type { Held } from './held-partition.ts'
import type { Leadership } from './leadership.ts'
import type { TopicProbe } from './partition-probe.ts'

export interface TopicEntry {
  readonly id: string
  readonly name: string
  /** The image that was applied last. */
  image: TopicImage
  readonly probe: TopicProbe
  /** By partition index. Null: offline, because the log is corrupt or missing. Undefined: no replica on this broker. */
  readonly partitions: (Held | null | undefined)[]
  /** All partitions of the topic, on any broker. */
  partitionCount: number
}

/** `epoch`: the leader epoch that the client knows (KIP-320); −1 skips the check. */
export function leaderIn(
  { partitions, partitionCount }: TopicEntry,
  index: number,
  epoch: number
): Leadership | NotLed {
  const held = partitions[index]
  if (held === undefined)
    return index >= 0 && index < partitionCount ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_TOPIC_OR_PARTITION'
  if (held === null) return 'KAFKA_STORAGE_ERROR'
  const { leadership } = held
  if (leadership === null) return 'NOT_LEADER_OR_FOLLOWER'
  if (epoch < 0 || epoch === leadership.epoch) return leadership
  return epoch < leadership.epoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH'
}
