// An open replica with its current role on this broker: leader, follower or neither.

import { assert, DiskError, mark } from '@streambus/base'
import type { EndMarker } from '@streambus/protocol/records'
import { AppendError, fillerFor, isUnreadable, LogCorrupt } from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import { mayHaveDiverged, type RemoteLog } from '../metadata/remote-table.ts'
import { catchUpLogStart } from './bounds/enforce.ts'
import type { NotLeaderError } from './commit-queue.ts'
import type { FollowerReader } from './follower-reader.ts'
import { appendMissedMarkers, missedMarkers } from './interrupted-transactions.ts'
import type { IsrHost } from './isr-tracker.ts'
import { Leadership } from './leadership.ts'
import { pendingRewind, type RewindableReplica, type RewindHost, rewindSteps } from './mirrored/rewinds.ts'
import type { TopicReporter } from './partition-reporter.ts'
import type { Replica } from './replica.ts'

/** The replication interface that partitions use. */
export interface ReplicationHost extends IsrHost {
  /** Makes `replica` follow broker `leader`. Called again with each metadata change. */
  follow(replica: Replica, leader: number, leaderEpoch: number): void
  /** Stops fetching for a replica that is now leader, leaderless or removed. No later response may be appended. */
  unfollow(replica: Replica): void
}

export interface HostedPartition extends RewindableReplica {
  /** The leader state, or null if this broker is not the leader. */
  leadership: Leadership | null
  /** The epoch of the leader that the replica follows, or −1 if it is not a follower. */
  followedEpoch: number
  /** Serves consumers that fetch from a follower; null until one does. */
  followerReader: FollowerReader | null
}

export interface RoleHost {
  readonly nodeId: number
  /** Undefined if there is no other broker to replicate with. */
  readonly replication?: ReplicationHost
  /**
   * Called when a new leader has discarded its log, which ended at `logEndOffset`, to continue at the end offset of the
   * remote segments.
   */
  readonly onRemoteRestart?: (replica: Replica, logEndOffset: number) => void
  /** Called before `onRemoteRestart` if the leader has saved its records from `fromOffset` on in `directory`. */
  readonly onDivergedSaved?: (replica: Replica, fromOffset: number, directory: string) => void
}

/**
 * Makes the replica leader or follower, as the metadata says. `withWaiters`: see Leadership. Throws DiskError or
 * LogCorrupt if a leader cannot continue its remote log; the replica must be closed then.
 */
export function applyRole(
  partition: HostedPartition,
  roles: PartitionImage & { readonly undeletions?: TopicImage['undeletions'] },
  host: RoleHost,
  withWaiters: Set<Leadership>
): void {
  const { nodeId, replication } = host
  const { replica } = partition
  const { leader, leaderEpoch } = roles
  const isLeader = leader === nodeId
  partition.appliedEpoch = leaderEpoch
  replica.updateRoles(roles, nodeId)
  if (isLeader) replica.resetRepairState()
  let markers: readonly EndMarker[] = []
  if (!isLeader || partition.leadership?.epoch !== leaderEpoch) {
    const previousLeadership = partition.leadership
    previousLeadership?.end('NOT_LEADER_OR_FOLLOWER')
    if (isLeader || leader < 0) replication?.unfollow(replica)
    if (isLeader) catchUpLogStart(replica, roles)
    if (isLeader) catchUpRemoteEnd(replica, host)
    if (isLeader) dropUploadedLoss(replica)
    if (isLeader) skipLostTail(replica, leaderEpoch)
    if (isLeader && roles.undeletions !== undefined) markers = missedMarkers(replica, roles.undeletions)
    partition.leadership = isLeader ? new Leadership(replica, leaderEpoch, withWaiters) : null
    if (previousLeadership !== null) partition.leadership?.continueFrom(previousLeadership)
  }
  // A corrupt replica does not start fetching before its resync, because a fetch could put it into the ISR.
  const isFollower = !isLeader && leader >= 0 && !(replica.needsRepair && replica.repairState === 'not-fetched')
  const followedEpoch = isFollower ? leaderEpoch : -1
  if (followedEpoch !== partition.followedEpoch) endFollowerReader(partition, 'NOT_LEADER_OR_FOLLOWER')
  partition.followedEpoch = followedEpoch
  if (replication === undefined) assert(replica.isSoleReplica, 'replicas on other brokers need replication')
  else if (isLeader) partition.leadership?.update(roles, replication)
  else if (isFollower) replication.follow(replica, leader, leaderEpoch)
  if (partition.leadership !== null) appendMissedMarkers(partition.leadership, markers)
}

/** Ends the replica's role and truncates its log, if a rewind requires that. Throws DiskError or LogCorrupt. */
export function* applyRewind(
  partition: HostedPartition,
  topic: TopicImage,
  host: RoleHost & RewindHost
): Generator<void, void> {
  const rewind = pendingRewind(partition, topic, host.nodeId)
  if (rewind === null) return
  partition.leadership?.end('NOT_LEADER_OR_FOLLOWER')
  partition.leadership = null
  partition.followedEpoch = -1
  endFollowerReader(partition, 'NOT_LEADER_OR_FOLLOWER')
  host.replication?.unfollow(partition.replica)
  yield* rewindSteps(partition.replica, rewind, host)
}

/** Like `applyRewind`, but ignores a failure. The caller then repeats the rewind, and takes the replica offline. */
export function* tryRewind(...args: Parameters<typeof applyRewind>): Generator<void, void> {
  try {
    yield* applyRewind(...args)
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof LogCorrupt)) throw error
  }
}

/**
 * Resets a new leader's log to the end of the remote segments if it is behind them or has diverged, as after an unclean
 * election or a disk loss. The remote segments take precedence, because they hold only committed records.
 */
function catchUpRemoteEnd(replica: Replica, host: RoleHost): void {
  const { remote, log } = replica
  const { logEndOffset } = log
  if (remote === null || (remote.endOffset <= logEndOffset && !hasDiverged(replica, remote))) return
  mark('a new leader continues after the remote segments')
  // Quarantine the records above and below the remote end offset separately, so that a retry after the truncation does
  // not overwrite the copy of those above it.
  saveDiscarded(replica, remote.endOffset, host)
  // Truncate first, or a crash during the log reset could keep diverged records after the remote end offset.
  replica.truncateTo(remote.endOffset)
  saveDiscarded(replica, commonEndOffset(replica, remote), host)
  replica.truncateFullyAndStartAt(remote.endOffset)
  host.onRemoteRestart?.(replica, logEndOffset)
}

/**
 * Copies the records from `offset` on to a quarantine directory if the log predates the last unclean election. Throws
 * DiskError.
 */
function saveDiscarded(replica: Replica, offset: number, host: RoleHost): void {
  const { log, uncleanEpoch } = replica
  const fromOffset = Math.max(offset, log.logStartOffset)
  if (fromOffset >= log.logEndOffset || log.epochOf(log.logEndOffset - 1) >= uncleanEpoch) return
  const quarantineCopy = replica.discardFrom(fromOffset)
  if (quarantineCopy === null) return
  try {
    for (let isDone = false; !isDone;) isDone = quarantineCopy.step()
    host.onDivergedSaved?.(replica, fromOffset, quarantineCopy.path)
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

/**
 * Moves the local log start past records that are lost locally but exist in remote segments, so that reads use the
 * remote segments instead of skipping those records.
 */
function dropUploadedLoss(replica: Replica): void {
  const { remote, log } = replica
  if (remote === null || remote.segments.length === 0) return
  const lostRange = log.lostRanges.findLast(({ fromOffset }) => fromOffset < remote.endOffset)
  if (lostRange === undefined) return
  const offset = Math.min(lostRange.untilOffset, remote.endOffset)
  replica.updateHighWatermark(offset)
  replica.moveLogStart(offset)
}

/**
 * Makes a sole replica continue after the offsets that it has lost at its end. A group that had committed them would
 * skip new records there. A mirrored log copies them again instead. Throws DiskError.
 */
function skipLostTail(replica: Replica, leaderEpoch: number): void {
  const { log } = replica
  const endOffset = log.lostRanges.at(-1)?.untilOffset ?? 0
  if (!replica.isSoleReplica || replica.limits.isMirrored || endOffset <= log.logEndOffset) return
  try {
    while (log.logEndOffset < endOffset)
      replica.appendAsFollower(fillerFor(log.logEndOffset, endOffset, leaderEpoch), leaderEpoch)
  } catch (error) {
    if (!(error instanceof AppendError)) throw error
    throw new DiskError({ code: 'EIO', operation: 'write', path: log.directory, message: error.message })
  }
  // Recovery would repeat this step, so the empty batches count as committed before their fsync.
  replica.updateHighWatermark(endOffset)
  log.requestSync()
}

/** Whether the local log differs from the remote log. Logs with the same epoch at an offset are equal up to it. */
function hasDiverged({ log, uncleanEpoch }: Replica, remote: RemoteLog): boolean {
  const lastSegment = remote.segments.at(-1)
  const { logStartOffset, logEndOffset } = log
  if (lastSegment === undefined || logStartOffset === logEndOffset || !mayHaveDiverged(remote, uncleanEpoch))
    return false
  // A leader that wrote the last record after the unclean election had already checked its log against the remote log.
  if (log.epochOf(logEndOffset - 1) >= uncleanEpoch) return false
  if (logStartOffset >= remote.endOffset) return log.epochOf(logStartOffset) < lastSegment.lastEpoch
  return log.epochOf(remote.endOffset - 1) !== lastSegment.lastEpoch
}

export function endFollowerReader(partition: HostedPartition, error: NotLeaderError): void {
  partition.followerReader?.end(error)
  partition.followerReader = null
}

/** This broker's replicas of one topic. */
export interface TopicEntry {
  readonly id: string
  readonly name: string
  /** The image that was applied last. */
  image: TopicImage
  /** The settings that were applied last. */
  settings?: TopicSettings
  readonly reporter: TopicReporter
  /**
   * The replicas by partition index. An entry is null if the log is corrupt or missing, and undefined if this broker
   * has no replica of that partition.
   */
  readonly partitions: (HostedPartition | null | undefined)[]
  /** The number of partitions of the topic in the whole cluster. */
  partitionCount: number
}

/** Implements `ReplicaManager.leader` for one topic. */
export function leaderIn(
  { partitions, partitionCount }: TopicEntry,
  index: number,
  epoch: number
): Leadership | NotLeaderError {
  const hosted = partitions[index]
  if (hosted === undefined)
    return index >= 0 && index < partitionCount ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_TOPIC_OR_PARTITION'
  if (hosted === null) return 'KAFKA_STORAGE_ERROR'
  const { leadership } = hosted
  if (leadership === null) return 'NOT_LEADER_OR_FOLLOWER'
  if (epoch < 0 || epoch === leadership.epoch) return leadership
  return epoch < leadership.epoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH'
}
