// Detects a node that no longer knows its term and vote, and lets it continue as a new member.
import { LogCorrupt, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import type { Membership } from '../core/entry.ts'
import { isVoter, membershipIn } from '../core/membership.ts'
import { EntryLog } from './entry-log.ts'
import { FileDatabase } from './file-database.ts'
import { LogCopy } from './log-copy.ts'
import { LogRecovery, type LogRecoveryOptions } from './log-recovery.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { type Identity, VoteFile, VoteUnreadable } from './vote-file.ts'

export interface LostVoteOptions
  extends Pick<LogRecoveryOptions, 'disk' | 'clock' | 'directory' | 'onFatal' | 'onDamage'> {
  readonly identity: Identity
}

/**
 * - `kept`: `DiskStorage.open` decides whether the node starts. This includes a single voter, which needs no vote.
 * - `lost`: the node is one of several members, and must not use its id again.
 * - `empty`: nothing readable is stored. The node is new, or has lost both its vote and its log.
 */
export type VoteStatus = 'kept' | 'lost' | 'empty'

/** Whether the node has a readable vote, or is a single voter, which needs none. Writes nothing. Throws DiskError. */
export function hasVote(disk: LostVoteOptions['disk'], directory: string): boolean {
  return storedIdentity(disk, directory) !== null || disk.exists(`${directory}/log.copy`)
}

/** The identity in the vote file; null if that is missing or corrupt. Throws DiskError. */
export function storedIdentity(disk: LostVoteOptions['disk'], directory: string): Identity | null {
  const storedVote = new VoteFile(disk, `${directory}/vote`).tryRead()
  return storedVote === null || storedVote instanceof VoteUnreadable
    ? null
    : { cluster: storedVote.cluster, id: storedVote.id }
}

/**
 * Checks whether the node has lost its vote. Requires snapshots stored as files. Costs one small read unless the vote
 * or the log is missing. Throws DiskError.
 */
export async function voteStatus(options: LostVoteOptions): Promise<VoteStatus> {
  const { disk, directory, identity } = options
  const storedVote = new VoteFile(disk, `${directory}/vote`).tryRead()
  const hasLog = EntryLog.exists(disk, `${directory}/log`)
  if (storedVote !== null && !(storedVote instanceof VoteUnreadable)) {
    if (storedVote.isAlone || storedVote.cluster !== identity.cluster) return 'kept'
    // Without the log and its stored durable end offset, nothing shows which entries the node has acknowledged.
    return hasLog && storedVote.id === identity.id ? 'kept' : 'lost'
  }
  // Only a single voter keeps a second copy of its Raft log, and a single voter needs no vote file.
  if (storedVote === null && disk.exists(`${directory}/log.copy`)) return 'kept'
  if (storedVote === null && !hasLog && !disk.exists(`${directory}/snapshots`)) return 'empty'
  try {
    const { voters } = await storedMembership(options)
    if (voters.length === 0) return 'empty'
    return voters.length === 1 && isVoter({ voters, learners: [] }, identity.id) ? 'kept' : 'lost'
  } catch (error) {
    if (!(error instanceof LogCorrupt)) throw error
    return disk.exists(`${directory}/log.copy`) ? 'kept' : 'empty'
  }
}

/**
 * Durably gives a node that lost its vote a new id. Under the old id it could vote twice in a term, or acknowledge a
 * deposed leader's entries. The leader adds it like any new member. It keeps its log and snapshots, which are valid
 * under any id. Throws DiskError.
 */
export function becomeNewMember({
  disk,
  directory,
  identity
}: Pick<LostVoteOptions, 'disk' | 'directory' | 'identity'>): void {
  new VoteFile(disk, `${directory}/vote`).write({ ...identity, term: 0, vote: null, recoverTo: null, isAlone: false })
}

/**
 * Reads the stored membership. Runs log recovery as if this node were the only voter, so that it does not write the
 * vote file. Throws LogCorrupt, DiskError.
 */
async function storedMembership(options: LostVoteOptions): Promise<Membership> {
  const { disk, clock, directory, identity } = options
  const { latest, isCorrupt } = await new SnapshotStore(new FileDatabase(disk, `${directory}/snapshots`)).open()
  const input = {
    voteFile: new VoteFile(disk, `${directory}/vote`),
    vote: { ...identity, term: 0, vote: null, recoverTo: null, isAlone: true },
    snapshot: latest?.info ?? null,
    isSnapshotCorrupt: isCorrupt,
    hasRunBefore: isCorrupt,
    copy: new LogCopy(disk, clock, `${directory}/log.copy`)
  }
  const { log, entries, snapshot } = new LogRecovery({ ...options, reporter: SILENT_LOG_REPORTER }, input).open()
  log.closeUnclean()
  return membershipIn(entries) ?? snapshot.membership
}
