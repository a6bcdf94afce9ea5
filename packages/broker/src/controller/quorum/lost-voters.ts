// Lets one broker continue alone when all other voters are permanently lost.

import { type Disk, replaceWhole } from '@streambus/base'
import type { DiskStorage, Membership, NodeId, OpenedStorage } from '@streambus/raft/embedded'
import { readText } from './meta-properties.ts'

/** Lists the removed voters' directory ids, one per line, so that they stay rejected without cluster.voters.lost. */
const LOST_VOTERS_FILE = 'lost-voters'

export interface LostVotersOptions {
  readonly disk: Disk
  /** The metadata directory. */
  readonly directory: string
  readonly storage: Pick<DiskStorage, 'write' | 'recovered' | 'closeUnclean'>
  readonly stored: OpenedStorage['stored']
  /** This broker's member id and advertised address. */
  readonly own: { readonly id: NodeId; readonly address: string }
  /** The directory ids of the lost voters. */
  readonly lost: ReadonlySet<string>
}

/** A member id includes the directory id, so a broker with a new disk is a different member. */
export function isLost(lostDirectoryIds: ReadonlySet<string>, id: NodeId): boolean {
  return lostDirectoryIds.has(directoryIdOf(id))
}

function directoryIdOf(id: NodeId): string {
  return id.slice(id.indexOf('-') + 1)
}

/** The directory ids of the voters that this broker has removed as lost. Throws DiskError. */
export function removedVoters(disk: Disk, directory: string): readonly string[] {
  return readText(disk, `${directory}/${LOST_VOTERS_FILE}`)?.split('\n') ?? []
}

/**
 * Durably makes this broker the only voter if the operator has declared all other voters lost. Otherwise returns the
 * stored state unchanged. Throws if too little of the log is left.
 */
export async function withoutLostVoters(options: LostVotersOptions): Promise<OpenedStorage['stored']> {
  const { disk, directory, storage, stored, own } = options
  const recordedIds = removedVoters(disk, directory)
  const lostDirectoryIds = new Set([...options.lost, ...recordedIds])
  const { entries, snapshot, vote } = stored
  const { voters }: Membership =
    entries.findLast(entry => entry.kind === 'membership')?.membership ?? snapshot.membership
  const otherVoters = voters.filter(({ id }) => id !== own.id)
  // A log that has lost entries and names no other voter ends before they joined. Using it would lose topics.
  if (otherVoters.length === 0 && stored.recoverTo !== null && options.lost.size > 0) {
    storage.closeUnclean()
    throw new Error(
      `cluster.voters.lost cannot be used on this broker: ${directory} has lost its newest entries, and names no other ` +
        'voter. Remove the setting here. If the quorum is lost, use it on another surviving broker or restore a backup'
    )
  }
  if (otherVoters.length === 0 || !otherVoters.every(({ id }) => isLost(lostDirectoryIds, id))) return stored
  // Write the lost-voters file before the membership entry, which no longer names these voters. After a crash in
  // between, the restarted broker completes the removal from the file.
  const removedIds = new Set([...recordedIds, ...otherVoters.map(({ id }) => directoryIdOf(id))])
  replaceWhole(disk, `${directory}/${LOST_VOTERS_FILE}`, Buffer.from([...removedIds].join('\n')))
  // A member that has lost log entries may not vote until a leader resends them. No leader is left to do so, so lift
  // that restriction here.
  if (stored.recoverTo !== null) storage.recovered()
  const lastEntry = entries.at(-1) ?? snapshot
  // Use a term above any that this broker has seen.
  const term = Math.max(vote.term, lastEntry.term) + 1
  const entry = {
    kind: 'membership',
    membership: { voters: [own], learners: [] },
    index: lastEntry.index + 1,
    term
  } as const
  const nextVote = { term, vote: null }
  await new Promise<void>(resolve => {
    storage.write({ sequence: 0, vote: nextVote, restart: null, entries: [entry] }, resolve)
  })
  return { ...stored, vote: nextVote, entries: [...entries, entry], recoverTo: null }
}
