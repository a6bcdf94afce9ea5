// Simple partition assignors for simulated members of the classic protocol.
import { decodeAssignment, decodeSubscription } from '@streambus/protocol/consumer-protocol'

/** The partition indexes in an assignment, of all topics. An empty buffer has none. Throws DecodeError if malformed. */
export function assignedPartitions(assignment: Buffer): number[] {
  if (assignment.length === 0) return []
  return decodeAssignment(assignment).partitions.flatMap(({ partitions }) => partitions)
}

interface GroupMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly metadata: Buffer
}

/** Assigns partitions round-robin to the members, sorted by instance id if static and by member id otherwise. */
export function assignRoundRobin(members: readonly GroupMember[], partitionCount: number): Map<string, number[]> {
  const nameOf = ({ memberId, groupInstanceId }: GroupMember): string => groupInstanceId ?? memberId
  const sorted = [...members].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  const assignments = new Map(sorted.map(({ memberId }) => [memberId, [] as number[]]))
  for (let partition = 0; partition < partitionCount && sorted.length > 0; partition++) {
    assignments.get((sorted[partition % sorted.length] as GroupMember).memberId)?.push(partition)
  }
  return assignments
}

/**
 * Assigns round-robin, but withholds a partition until its owner has revoked it and rejoined (KIP-429). If two members
 * claim a partition, the one with the newer generation owns it.
 */
export function assignCooperatively(members: readonly GroupMember[], partitionCount: number): Map<string, number[]> {
  const claims = members.map(({ memberId, metadata }) => ({ memberId, ...decodeSubscription(metadata) }))
  const ownerOf = new Map<number, string>()
  for (const { memberId, ownedPartitions } of claims.sort((a, b) => a.generationId - b.generationId)) {
    for (const partition of ownedPartitions.flatMap(({ partitions }) => partitions)) ownerOf.set(partition, memberId)
  }
  const assignments = assignRoundRobin(members, partitionCount)
  for (const [memberId, share] of assignments) {
    const free = share.filter(partition => (ownerOf.get(partition) ?? memberId) === memberId)
    assignments.set(memberId, free)
  }
  return assignments
}
