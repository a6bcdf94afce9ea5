// Compares all that one replica of a quiescent cluster serves with the ledger of its partition.
import { Violation } from '../../sim/kit/violation.ts'
import type { PartitionLedger } from './ledger.ts'
import { type ReplicaView, readReplica } from './read-replica.ts'
import { labelOf, type Session } from './session.ts'

/**
 * Throws Violation for what a replica must never serve. Returns, as a Violation, what is wrong only if it lasts: the
 * read itself may have made the replica detect corruption and resync.
 */
export async function verifyReplica(session: Session, ledger: PartitionLedger, id: number): Promise<Violation | null> {
  const replica = `broker ${id}`
  let view: ReplicaView
  try {
    view = await readReplica(await session.client.node(id), ledger)
  } catch (error) {
    if (error instanceof Violation) throw error
    session.client.forget()
    return new Violation('UNREADABLE', `${labelOf(ledger)} on ${replica}: ${(error as Error).message}`)
  }
  ledger.checkView(view, replica, view.startOffset)
  // A follower reports its local log start until its metadata has the remote segments. Consumers ask the leader.
  const skipped = ledger.missingBefore(view)
  if (skipped !== null) return new Violation('LOST', `${replica} starts after ${skipped}`)
  if (view.problem !== null) return new Violation('UNREADABLE', `${labelOf(ledger)} on ${replica}: ${view.problem}`)
  const missing = ledger.missingAfter(view)
  if (missing !== null) return new Violation('LOST', `${replica} lacks ${missing}`)
  if (view.startOffset < ledger.deletedBefore) return deletedRecordsReturn(ledger, view, replica)
  // Compaction may remove a value and its tombstone between two fetches, so a single read proves nothing.
  const resurrected = ledger.resurrectedIn(view)
  return resurrected === null ? null : new Violation('RESURRECTED', `on ${replica}, ${resurrected}`)
}

/** Reads from the leader, if it responds, and checks the result. For any time, also during faults. */
export async function probeLeader({ client }: Session, ledger: PartitionLedger): Promise<void> {
  const { deletedBefore, deletedInEpoch } = ledger
  try {
    client.forget()
    const { connection, nodeId, leaderEpoch } = await client.leader(ledger.topic.name, ledger.index)
    const view = await readReplica(connection, ledger, { leaderEpoch })
    ledger.checkView(view, `leader ${nodeId}`)
    const isUndone = view.records.some(({ offset }) => offset < Math.min(deletedBefore, ledger.deletedBefore))
    // A deposed leader may serve what it has until it learns of its successor.
    if (isUndone && leaderEpoch >= deletedInEpoch) throw deletedRecordsReturn(ledger, view, `leader ${nodeId}`)
  } catch (error) {
    if (error instanceof Violation && !ledger.isAbandoned && !ledger.isUnchecked) throw error
  }
}

function deletedRecordsReturn(ledger: PartitionLedger, { startOffset }: ReplicaView, replica: string): Violation {
  const acknowledged = `DeleteRecords up to ${ledger.deletedBefore} was acknowledged`
  return new Violation('UNDELETED', `${replica} serves ${labelOf(ledger)} from ${startOffset}; ${acknowledged}`)
}
