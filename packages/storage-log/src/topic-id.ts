// Reads and writes the topic id in a partition's directory.
import { type Disk, readWhole, replaceWhole } from '@streambus/base'

const PARTITION_METADATA_FILE = 'partition.metadata'

/**
 * The topic id that a partition directory belongs to (Kafka's `partition.metadata`), or null if that is missing or
 * invalid.
 */
export function readTopicId(disk: Disk, directory: string): string | null {
  const path = `${directory}/${PARTITION_METADATA_FILE}`
  if (!disk.exists(path)) return null
  return /^topic_id: ([\w-]{22})$/m.exec(readWhole(disk, path).toString('utf8'))?.[1] ?? null
}

/** Durably writes the topic id, which distinguishes this topic from a re-created one of the same name. */
export function writeTopicId(disk: Disk, directory: string, topicId: string): void {
  const { name, bytes } = topicIdFile(topicId)
  replaceWhole(disk, `${directory}/${name}`, bytes)
}

export function topicIdFile(topicId: string): { readonly name: string; readonly bytes: Buffer } {
  return { name: PARTITION_METADATA_FILE, bytes: Buffer.from(`version: 0\ntopic_id: ${topicId}\n`) }
}
