// Lets a broker that has lost its Raft vote rejoin the metadata quorum as a new member, with all of its partitions.
import { becomeNewMember, type LostVoteOptions, voteStatus } from '@streambus/raft/embedded'
import { type MetaProperties, readMetaProperties, writeMetaProperties } from './meta-properties.ts'
import type { MetadataHome } from './metadata-home.ts'

export interface MetadataRepairOptions extends Pick<LostVoteOptions, 'disk' | 'clock' | 'onFatal'> {
  readonly home: MetadataHome
  /** The broker has seed addresses and is not the one that creates the cluster. */
  readonly isJoining: boolean
  /** The log directory that holds the metadata had no identity before this start. */
  readonly isNewDirectory: boolean
  readonly newId: () => string
  readonly onDamage: (what: string) => void
}

/**
 * A member of the quorum is identified by its directory id (KIP-853), so the directory gets a new one. The former id is
 * kept, because the metadata still assigns partitions to it. Returns the directory's properties. Throws DiskError.
 */
export async function repairLostVote(options: MetadataRepairOptions): Promise<MetaProperties> {
  const { disk, home, isJoining, isNewDirectory, newId, onDamage } = options
  const { directory, logDirectory } = home
  const before = readMetaProperties(disk, logDirectory) as MetaProperties
  if (home.former !== null) return before
  const status = await voteStatus({ ...options, directory, identity: identityOf(before) })
  if (status === 'kept' || (status === 'empty' && (isNewDirectory || !isJoining))) return before
  const after = { ...before, directoryId: newId(), formerIds: [...(before.formerIds ?? []), before.directoryId] }
  // With this order of writes, the start after a crash in between detects the lost vote again.
  writeMetaProperties(disk, logDirectory, after)
  becomeNewMember({ disk, directory, identity: identityOf(after) })
  onDamage(
    `${directory} has lost its vote or its log. This broker keeps its partitions and rejoins the metadata quorum as a ` +
      `new member: the directory.id of ${logDirectory} changes from ${before.directoryId} to ${after.directoryId}`
  )
  return after
}

function identityOf({ clusterId, nodeId, directoryId }: MetaProperties): LostVoteOptions['identity'] {
  return { cluster: clusterId, id: `${nodeId}-${directoryId}` }
}
