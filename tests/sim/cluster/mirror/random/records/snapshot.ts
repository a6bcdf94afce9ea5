// Compares a snapshot of the secondary cluster, such as a stored cut or a backup, with what clients have sent.
import type { Entry, PartitionLedger, Transaction } from '../../../../../faults/safety/ledger.ts'
import type { ReplicaView } from '../../../../../faults/safety/read-replica.ts'
import { labelOf } from '../../../../../faults/safety/session.ts'
import { holds } from '../../../../kit/violation.ts'
import type { Commit, Model } from '../model.ts'

/** The committed records of one partition. Only those from `startOffset` on must be complete. */
export type Part = Omit<ReplicaView, 'problem'>

export interface Snapshot {
  readonly name: string
  /** Omits the partitions that cannot be read, or that may be older than the others. */
  readonly parts: ReadonlyMap<PartitionLedger, Part>
  /** The offsets in the input partition, by group id. */
  readonly groups: ReadonlyMap<string, { readonly offset: number; readonly metadata: string }>
  /** Whether transactions must be whole across partitions, and whether that includes their group offsets. */
  readonly atomicity: 'none' | 'records' | 'records and offsets'
}

export const EMPTY_PART: Part = { records: [], startOffset: 0, endOffset: 0 }

/** Throws Violation. Returns the records and the offset commits that the snapshot has. */
export function checkSnapshot(model: Model, snapshot: Snapshot): (Entry | Commit)[] {
  const { name, atomicity } = snapshot
  const parts = [...snapshot.parts].filter(([ledger]) => !ledger.isUnchecked && !ledger.isAbandoned)
  const items = [
    ...parts.flatMap(([ledger, { records }]) => records.map(record => ledger.checkRecord(record, name))),
    ...checkedCommits(model, snapshot)
  ]
  const transactions = new Set(atomicity === 'none' ? [] : items.map(({ transaction }) => transaction))
  for (const [ledger, part] of parts) checkPart(name, ledger, part, transactions)
  for (const { id, commits } of atomicity === 'records and offsets' ? model.groups : []) {
    const index = Number(snapshot.groups.get(id)?.metadata ?? -1)
    const last = commits.findLastIndex(({ transaction }) => transactions.has(transaction))
    holds(last <= index, 'TORN', () => `${name} has commit ${index} of group ${id}, but the records of commit ${last}`)
  }
  return items
}

function checkedCommits(model: Model, { name, groups, parts }: Snapshot): Commit[] {
  const { endOffset = Infinity } = parts.get(model.topics[0]?.ledgers[0] as PartitionLedger) ?? {}
  return model.groups.flatMap(({ id, commits }) => {
    const { offset, metadata } = groups.get(id) ?? {}
    if (offset === undefined) return []
    const commit = commits[Number(metadata)]
    holds(
      commit?.offset === offset && commit.transaction.outcome.startsWith('commit') && offset <= endOffset,
      'GROUP_SKIPS',
      () => `${name} ends at ${endOffset}, and has offset ${offset} of group ${id}: ${JSON.stringify(commit)}`
    )
    return commit
  })
}

/** Compaction may remove a record only for a later one in the same snapshot, so that each key has the right value. */
function checkPart(name: string, ledger: PartitionLedger, part: Part, included: ReadonlySet<Transaction | null>): void {
  const { records, startOffset, endOffset } = part
  const offsets = new Set(records.map(({ offset }) => offset))
  const latest = new Map(records.filter(({ offset }) => offset >= startOffset).map(record => [record.key, record]))
  const isCompactedAway = (entry: Entry): boolean => {
    const { offset = -1, value = null } = latest.get(entry.key) ?? {}
    const deletes = (each: Entry): boolean => each.value === null && each.offset < endOffset
    return offset > entry.offset || (value === null && [entry, ...ledger.replacementsOf(entry)].some(deletes))
  }
  for (const entry of ledger.committed()) {
    const { offset, transaction } = entry
    const isRequired = offset >= startOffset && (transaction === null ? offset < endOffset : included.has(transaction))
    if (!isRequired || offsets.has(offset)) continue
    holds(
      ledger.isCompacted && isCompactedAway(entry),
      transaction === null ? 'LOST' : 'TORN',
      () => `${name} has ${labelOf(ledger)} from ${startOffset} until ${endOffset}, and lacks offset ${offset}`
    )
  }
}
