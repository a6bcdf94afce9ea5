// An open replica with its current role on this broker: leader, follower or neither.

import { assert, DiskError, mark } from '@streambus/base'
import { isUnreadable } from '@streambus/storage-log'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import { mayHaveDiverged, type RemoteLog } from '../metadata/remote-table.ts'
import type { NotLeaderError } from './commit-queue.ts'
import type { FollowerReader } from './follower-reader.ts'
import type { IsrHost } from './isr-tracker.ts'
import { Leadership } from './leadership.ts'
import type { TopicProbe } from './partition-probe.ts'
import type { Replica } from './replica.ts'

/** The replication interface that partitions use. */
export interface ReplicationHost extends IsrHost {
  /** Makes `replica` follow broker `leader`. Called again with each metadata change. */
  follow(replica: Replica, leader: number, leaderEpoch: number): void
  /** The replica is the leader, has no leader, or is removed: no fetch response may be appended to it any more. */
  unfollow(replica: Replica): void
}

export interface HostedPartition {
  readonly replica: Replica
  /** Null: this broker is not the leader. */
  leadership: Leadership | null
  /** The epoch of the leader that the replica follows; −1: none. */
  followedEpoch: number
  /** Serves consumers that fetch from a follower; null until one does. */
  followerReader: FollowerReader | null
}

export interface RoleHost {
  readonly nodeId: number
  /** Undefined: there is no other broker. */
  readonly replication?: ReplicationHost
  /** A new leader has discarded its log, which ended at `logEndOffset`, and continues at the remote end. */
  readonly onRemoteRestart?: (replica: Replica, logEndOffset: number) => void
  /** Called before `onRemoteRestart` if the leader has saved its records from `fromOffset` on in `directory`. */
  readonly onDivergedSaved?: (replica: Replica, fromOffset: number, directory: string) => void
}

/**
 * Makes the replica leader or follower, as the metadata says. `withWaiters`: see Leadership. Throws DiskError or
 * LogCorrupt if a leader cannot continue its remote log; the replica must be closed then.
 */
export function applyRole(
  hosted: HostedPartition,
  roles: PartitionImage,
  host: RoleHost,
  withWaiters: Set<Leadership>
): void {
  const { nodeId, replication } = host
  const { replica } = hosted
  const { leader, leaderEpoch } = roles
  const isLeader = leader === nodeId
  replica.updateRoles(roles, nodeId)
  if (isLeader) replica.resetRepairState()
  if (!isLeader || hosted.leadership?.epoch !== leaderEpoch) {
    const previous = hosted.leadership
    previous?.end('NOT_LEADER_OR_FOLLOWER')
    if (isLeader || leader < 0) replication?.unfollow(replica)
    if (isLeader && roles.logStart?.leaderEpoch === leaderEpoch) catchUpLogStart(replica, roles.logStart.offset)
    if (isLeader) catchUpRemoteEnd(replica, host)
    if (isLeader) dropUploadedLoss(replica)
    hosted.leadership = isLeader ? new Leadership(replica, leaderEpoch, withWaiters) : null
    if (previous !== null) hosted.leadership?.continueFrom(previous)
  }
  // A fetch would put a corrupt replica into the ISR. It waits for its resync instead.
  const isFollower = !isLeader && leader >= 0 && !(replica.needsRepair && replica.repairState === 'not-fetched')
  const followedEpoch = isFollower ? leaderEpoch : -1
  if (followedEpoch !== hosted.followedEpoch) endFollowerReader(hosted, 'NOT_LEADER_OR_FOLLOWER')
  hosted.followedEpoch = followedEpoch
  if (replication === undefined) assert(replica.isSoleReplica, 'replicas on other brokers need replication')
  else if (isLeader) hosted.leadership?.update(roles, replication)
  else if (isFollower) replication.follow(replica, leader, leaderEpoch)
}

/** Another replica has deleted the records below `offset`, so they were committed. */
function catchUpLogStart(replica: Replica, offset: number): void {
  if (offset > replica.log.logEndOffset) return
  mark('a new leader applies a log start that it had missed')
  replica.updateHighWatermark(offset)
  try {
    replica.moveLogStart(offset)
  } catch (error) {
    // Serving deleted records again is better than failing the metadata update for every other partition.
    if (!(error instanceof DiskError)) throw error
  }
}

/**
 * A leader that has lost records or diverged, by an unclean election or with its disk, continues after the remote
 * segments, because they hold only committed records.
 */
function catchUpRemoteEnd(replica: Replica, host: RoleHost): void {
  const { remote, log } = replica
  const { logEndOffset } = log
  if (remote === null || (remote.endOffset <= logEndOffset && !hasDiverged(replica, remote))) return
  mark('a new leader continues after the remote segments')
  // Two copies, so that a retry after the truncation does not overwrite the copy of the truncated records.
  saveDiscarded(replica, remote.endOffset, host)
  // Otherwise a crash during the restart could keep the diverged records after the remote end.
  replica.truncateTo(remote.endOffset)
  saveDiscarded(replica, commonEndOffset(replica, remote), host)
  replica.truncateFullyAndStartAt(remote.endOffset)
  host.onRemoteRestart?.(replica, logEndOffset)
}

/** Saves the records from `offset` on if an unclean election may have discarded them. Throws DiskError. */
function saveDiscarded(replica: Replica, offset: number, host: RoleHost): void {
  const { log, uncleanEpoch } = replica
  const fromOffset = Math.max(offset, log.logStartOffset)
  if (fromOffset >= log.logEndOffset || log.epochOf(log.logEndOffset - 1) >= uncleanEpoch) return
  const discarded = replica.discardFrom(fromOffset)
  if (discarded === null) return
  try {
    for (let isDone = false; !isDone; ) isDone = discarded.step()
    host.onDivergedSaved?.(replica, fromOffset, discarded.path)
  } catch (error) {
    // A corrupt log is saved only up to the corruption, because no retry would get further.
    if (error instanceof DiskError || !isUnreadable(error)) throw error
  }
}

/** The offset up to which a common leader epoch proves that the log equals the remote one. */
function commonEndOffset({ log }: Replica, remote: RemoteLog): number {
  for (const { lastEpoch, endOffset } of remote.segments.toReversed()) {
    const offset = Math.min(endOffset, log.endOffsetForEpoch(lastEpoch).endOffset)
    if (offset > log.logStartOffset && log.epochOf(offset - 1) === lastEpoch) return offset
  }
  return log.logStartOffset
}

/** Local reads skip a lost range, so the local start moves past the part of it that the remote segments have. */
function dropUploadedLoss(replica: Replica): void {
  const { remote, log } = replica
  if (remote === null || remote.segments.length === 0) return
  const lost = log.lostRanges.findLast(({ fromOffset }) => fromOffset < remote.endOffset)
  if (lost === undefined) return
  const offset = Math.min(lost.untilOffset, remote.endOffset)
  replica.updateHighWatermark(offset)
  replica.moveLogStart(offset)
}

/** Two logs that have an offset in the same leader epoch are equal up to it. */
function hasDiverged({ log, uncleanEpoch }: Replica, remote: RemoteLog): boolean {
  const last = remote.segments.at(-1)
  const { logStartOffset, logEndOffset } = log
  if (last === undefined || logStartOffset === logEndOffset || !mayHaveDiverged(remote, uncleanEpoch)) return false
  // The leader that wrote this record has already made the comparison.
  if (log.epochOf(logEndOffset - 1) >= uncleanEpoch) return false
  if (logStartOffset >= remote.endOffset) return log.epochOf(logStartOffset) < last.lastEpoch
  return log.epochOf(remote.endOffset - 1) !== last.lastEpoch
}

export function endFollowerReader(hosted: HostedPartition, error: NotLeaderError): void {
  hosted.followerReader?.end(error)
  hosted.followerReader = null
}

/** This broker's replicas of one topic. */
export interface TopicEntry {
  readonly id: string
  readonly name: string
  /** The image that was applied last. */
  image: TopicImage
  readonly probe: TopicProbe
  /** By partition index. Null: offline, because the log is corrupt or missing. Undefined: no replica on this broker. */
  readonly partitions: (HostedPartition | null | undefined)[]
  /** All partitions of the topic, on any broker. */
  partitionCount: number
}
