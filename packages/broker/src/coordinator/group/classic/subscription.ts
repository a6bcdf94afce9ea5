// Reads topics and partitions from the data that classic consumers exchange with each other.
import { DecodeError } from '@streambus/protocol'
import { decodeAssignment, decodeSubscription } from '@streambus/protocol/consumer-protocol'

/** The topics in a classic consumer's subscription; null if the metadata cannot be decoded. */
export function subscribedTopics(metadata: Buffer): readonly string[] | null {
  // Version 0 is a prefix of every later version, and includes the topics.
  return ifReadable(() => decodeSubscription(metadata, 0).topics)
}

/**
 * The partitions in a classic consumer's assignment, by topic. The assignment is empty during a rebalance. Returns null
 * if it cannot be decoded.
 */
export function assignedPartitions(assignment: Buffer): ReadonlyMap<string, readonly number[]> | null {
  if (assignment.length === 0) return new Map()
  return ifReadable(() => {
    return new Map(decodeAssignment(assignment).partitions.map(({ topic, partitions }) => [topic, partitions]))
  })
}

function ifReadable<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}
