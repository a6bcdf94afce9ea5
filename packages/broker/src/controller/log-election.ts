// Elects a leader for a partition without a running ISR member, by comparing the logs of its replicas (after KIP-966).

import { mark } from '@streambus/base'
import type { PartitionImage } from '../metadata/image.ts'
import type { LogReport } from '../rpc/log-report.ts'
import { withChange } from './election.ts'

export interface LogElection {
  /** The log reports of the available replicas that have responded, by broker id. */
  readonly reports: ReadonlyMap<number, LogReport>
  /** Whether the broker was removed from the cluster, so that no election waits for its report. */
  readonly isRemoved: (nodeId: number) => boolean
  /** True with `flush.policy=os`, where every replica may lose acknowledged records in a power loss. */
  readonly mayLoseUnflushed: boolean
  readonly isUncleanAllowed: boolean
  /** Whether the logs may have compaction gaps. Default: false. */
  readonly isCompacted?: boolean
  /** The former leader that stepped down. It wins only if no other replica is known to have all committed records. */
  readonly avoided?: number | undefined
}

interface Candidate extends LogReport {
  readonly nodeId: number
  readonly isEligible: boolean
  /** Set if this log must not win. See `doubtAbout` for a log that may be stale, and `withDisproved`. */
  readonly doubt?: 'outranked' | 'contested' | 'disproved' | undefined
}

/** Returns the partition with its new leader, or the same object if no safe election is possible yet. */
export function electByLogs(current: PartitionImage, election: LogElection): PartitionImage {
  const partition = withoutLostLogs(current, election)
  const candidates = withDisproved(candidatesOf(partition, election.reports), partition, election)
  const completeReplica = findSuccessor(candidates, election) ?? findComplete(partition, candidates, election)
  const survivor = completeReplica ?? findSurvivor(partition, candidates, election)
  const winner = survivor ?? (election.isUncleanAllowed ? findBestEffort(partition, candidates, election) : undefined)
  if (winner === undefined) return current
  const staysEligible = (nodeId: number): boolean => candidates.every(each => each.nodeId !== nodeId || isIntact(each))
  const remainingElr = (partition.eligible ?? []).filter(nodeId => nodeId !== winner.nodeId && staysEligible(nodeId))
  const next = withChange(partition, {
    leader: winner.nodeId,
    isr: [winner.nodeId],
    eligible: completeReplica ? remainingElr : []
  })
  // Electing a corrupt ELR member counts as clean. After an unclean election, followers could discard their own copies
  // of the records that the new leader has lost.
  const isClean = completeReplica !== undefined || isRepairable(survivor)
  if (!isClean) return withUncleanElection(next, winner)
  // Advance the winner's log start offset if it missed an acknowledged DeleteRecords. That can happen outside the ELR,
  // or to an ELR member that crashed before it applied the log start offset from its previous election.
  const limit = winner.isEligible ? (partition.logStart?.offset ?? 0) : Number.POSITIVE_INFINITY
  const logStartOffsets = candidates.map(each => (each.isEligible && isIntact(each) ? (each.logStartOffset ?? 0) : 0))
  const offset = Math.min(limit, Math.max(...logStartOffsets))
  const isBehind = offset > (winner.logStartOffset ?? offset) && offset <= winner.endOffset
  return isBehind ? { ...next, logStart: { leaderEpoch: next.leaderEpoch, offset } } : next
}

/**
 * Removes the ELR members whose log directories are lost, unless none would remain. A broker's registration does the
 * same, but not for a topic that is deleted at that time.
 */
function withoutLostLogs(partition: PartitionImage, { reports }: LogElection): PartitionImage {
  const eligible = partition.eligible?.filter(nodeId => reports.get(nodeId)?.isDirectoryLost !== true) ?? []
  return eligible.length === 0 ? partition : { ...partition, eligible }
}

/** Records that the current leader epoch began with an unclean election, and where the winner's log ended. */
function withUncleanElection(partition: PartitionImage, winner: LogReport): PartitionImage {
  const { leaderEpoch } = partition
  const { lastEpoch, endOffset } = winner
  const end = isIntact(winner) && lastEpoch >= 0 && { uncleanEnd: { leaderEpoch, lastEpoch, endOffset } }
  return { ...partition, uncleanEpoch: leaderEpoch, ...end }
}

/** The replicas that have reported their logs, in the order of preferred leadership. */
function candidatesOf(partition: PartitionImage, reports: LogElection['reports']): readonly Candidate[] {
  const { replicas, eligible = [], unverified = [], leaderEpoch } = partition
  const candidates = replicas.flatMap((nodeId): Candidate[] => {
    const report = reports.get(nodeId)
    if (report === undefined) return []
    const candidate = { ...report, nodeId, isEligible: eligible.includes(nodeId) }
    // A leader epoch above the partition's current one means corruption. The batch CRC does not cover that field.
    if (report.lastEpoch > leaderEpoch) return [{ ...candidate, condition: 'unreadable', lastEpoch: leaderEpoch }]
    // A replica that crashed earlier may have lost records then, even if its latest shutdown was clean.
    const isDoubtful = report.condition === 'verified' && unverified.includes(nodeId)
    return [isDoubtful ? { ...candidate, condition: 'intact' } : candidate]
  })
  const ranked = candidates.map(log => ({ ...log, doubt: doubtAbout(log, candidates, partition) }))
  return withoutStale(ranked, partition)
}

/**
 * Judges an ELR member's log, whose disk may have been rolled back to before an unclean election. With records that the
 * election gave up, it is `outranked` by an ELR log that lacks them, and has all that the election kept.
 *
 * An empty log is compared with the non-empty ELR logs. It is `outranked` by one that has lost nothing (`verified`) or
 * ends no earlier, by two shorter ones, and by any if the election gave up its deleted records. If it has no leader
 * epoch and no other log confirms its end offset, it is `contested`: either it is stale, or the one shorter log has
 * lost its tail.
 */
function doubtAbout(log: Candidate, logs: readonly Candidate[], partition: PartitionImage): Candidate['doubt'] {
  const { uncleanEpoch = -1, uncleanEnd } = partition
  const { isEligible, condition, lastEpoch, deletedEpoch = -1, endOffset } = log
  if (!isEligible || condition !== 'intact') return undefined
  const others = logs.filter(
    other => other !== log && other.isEligible && isIntact(other) && !hasGivenUpRecords(other, partition)
  )
  const keptEnd = uncleanEnd?.endOffset ?? 0
  if (hasGivenUpRecords(log, partition) && others.some(other => other.endOffset >= keptEnd)) return 'outranked'
  if (lastEpoch >= 0 || deletedEpoch >= uncleanEpoch) return undefined
  const rivals = others.filter(other => other.lastEpoch >= 0)
  if (rivals.length === 0) return undefined
  if (rivals.some(rival => rival.condition === 'verified' || rival.endOffset >= endOffset)) return 'outranked'
  const isWitness = (other: Candidate): boolean =>
    others.includes(other) || (isIntact(other) && (other.deletedEpoch ?? other.lastEpoch) >= uncleanEpoch)
  const isConfirmed = logs.some(other => isWitness(other) && other.endOffset >= endOffset)
  if (!isConfirmed && others.length > 1) return 'outranked'
  if (deletedEpoch < 0) return isConfirmed ? undefined : 'contested'
  const endsBeyondWinner = uncleanEnd?.leaderEpoch === uncleanEpoch && endOffset > uncleanEnd.endOffset
  return endsBeyondWinner || rivals.some(rival => rival.lastEpoch >= uncleanEpoch) ? 'outranked' : undefined
}

/**
 * Drops empty logs whose end offset may predate the last unclean election, if another replica has records that they may
 * lack. An empty log stays if it is in the ELR, or if its deleted records were written after that election.
 */
function withoutStale(candidates: readonly Candidate[], { uncleanEpoch = -1 }: PartitionImage): readonly Candidate[] {
  const isCurrent = (log: Candidate): boolean => isReadable(log) && log.lastEpoch >= (log.isEligible ? 0 : uncleanEpoch)
  if (uncleanEpoch < 0 || !candidates.some(isCurrent)) return candidates
  mark('logs are compared after an unclean election')
  return candidates.filter(log => log.isEligible || log.lastEpoch >= 0 || (log.deletedEpoch ?? -1) >= uncleanEpoch)
}

/**
 * Marks an ELR member's log that lacks a record which another replica knows to be committed. A disk that was rolled
 * back may have uncommitted records in its place, so its log may be the longest, or have the latest leader epoch. If
 * several logs seem to lack one, the other replica has the bad disk instead.
 */
function withDisproved(
  candidates: readonly Candidate[],
  { uncleanEpoch = -1 }: PartitionImage,
  { isCompacted = false }: LogElection
): readonly Candidate[] {
  // An unclean election may have given up the records below an older high watermark.
  const witnesses = candidates.filter(log => isIntact(log) && (log.deletedEpoch ?? log.lastEpoch) >= uncleanEpoch)
  const suspects = candidates.filter(
    ({ isEligible, condition, doubt }) => isEligible && condition === 'intact' && !doubt
  )
  const disproved = suspects.filter(log => witnesses.some(witness => lacksCommittedRecord(log, witness, isCompacted)))
  if (disproved.length !== 1) return candidates
  mark('another replica proves that an eligible log lacks committed records')
  return candidates.map(log => (log === disproved[0] ? { ...log, doubt: 'disproved' } : log))
}

/** Whether `log` lacks the last record below the high watermark of `witness`. */
function lacksCommittedRecord(log: LogReport, witness: LogReport, isCompacted: boolean): boolean {
  const offset = witness.highWatermark - 1
  if (offset >= log.endOffset) return true
  // If both replicas know that the offset is committed, different leader epochs can only mean a corrupt epoch.
  if (offset < log.highWatermark) return false
  const ownEpoch = epochAt(log, offset)
  const committedEpoch = epochAt(witness, offset)
  if (ownEpoch === undefined || committedEpoch === undefined) return false
  // A replica that has fetched across a compaction gap gives it the epoch of the next batch.
  return isCompacted ? committedEpoch > log.lastEpoch : committedEpoch !== ownEpoch
}

/** After a leader has stepped down, finds another replica with all committed records, as `findComplete` does. */
function findSuccessor(
  candidates: readonly Candidate[],
  { avoided, mayLoseUnflushed }: LogElection
): Candidate | undefined {
  if (avoided === undefined) return undefined
  const isVerified = ({ condition }: Candidate): boolean => condition === 'verified'
  const intact = candidates.filter(each => each.isEligible && isIntact(each))
  const otherLogs = intact.filter(({ nodeId }) => nodeId !== avoided)
  if (otherLogs.some(isVerified)) return otherLogs.find(isVerified)
  if (otherLogs.filter(log => !log.doubt).length > 1 && !mayLoseUnflushed) return furthestOf(otherLogs)[0]
  return intact.some(isVerified) ? furthestOf(intact).find(each => otherLogs.includes(each)) : undefined
}

/**
 * Finds a replica with all committed records, even if one disk has silently lost its log tail. Every eligible replica
 * once had those records, and a shortened log is a prefix of a complete log, so the longer of two logs is complete.
 */
function findComplete(
  partition: PartitionImage,
  candidates: readonly Candidate[],
  election: LogElection
): Candidate | undefined {
  // An offline log may be the complete log: opening it can fail merely for lack of file descriptors.
  const eligible = candidates.filter(({ isEligible, condition }) => isEligible && condition !== 'offline')
  const isAnyOffline = candidates.some(({ isEligible, condition }) => isEligible && condition === 'offline')
  const intact = eligible.filter(isIntact)
  const [best = intact[0]] = furthestOf(intact)
  if (best === undefined) return undefined
  if (intact.some(({ condition }) => condition === 'verified')) return best
  mark('no eligible log is verified')
  const needed = Math.max(2, election.mayLoseUnflushed ? (partition.eligible?.length ?? 0) : 0)
  if (eligible.length < needed && (isAnyOffline || !haveAllReported(partition, election))) return undefined
  // A third log can show which of two contradicting logs is on the bad disk.
  if (intact.some(isContested) && (isAnyOffline || !haveAllReported(partition, election))) return undefined
  if (intact.length > 1) return best.doubt ? undefined : best
  mark('an eligible log is compared with the others')
  // With only one intact ELR log, check whether a replica outside the ELR has records that this log has lost.
  const [longer] = furthestOf(candidates.filter(other => isIntact(other) && extendsLog(other, best, partition)))
  // A disproved log leaves the choice to the operator: a corrupt leader epoch in the other log would look the same.
  return longer ?? (best.doubt ? undefined : best)
}

/**
 * Chooses a leader if every ELR member is corrupt. Once all replicas have reported, the most advanced log has every
 * record that still exists. If that log is corrupt but readable, the other replicas copy its tail and then repair it.
 */
function findSurvivor(
  partition: PartitionImage,
  candidates: readonly Candidate[],
  election: LogElection
): Candidate | undefined {
  const eligible = candidates.filter(({ isEligible }) => isEligible)
  const consistentLogs = candidates.filter(each => each.isEligible || !eligible.some(other => hasDiverged(each, other)))
  const hasOnlineReport = (nodeId: number): boolean =>
    (election.reports.get(nodeId)?.condition ?? 'offline') !== 'offline'
  const hasAllReports = haveAllReported(partition, election) && (partition.eligible ?? []).every(hasOnlineReport)
  if (!hasAllReports || eligible.some(isIntact)) return undefined
  mark('every eligible replica is damaged')
  const furthestLogs = furthestOf(consistentLogs)
  const isEmpty = ({ condition, endOffset }: Candidate): boolean => condition === 'unreadable' && endOffset === 0
  const survivor =
    furthestLogs.find(isIntact) ??
    furthestLogs.find(({ condition }) => condition === 'damaged') ??
    furthestLogs.find(isEmpty)
  // An offline log may be the most advanced, even outside the ELR: a broker that starts without one of its log
  // directories is removed from the ELR. Only the operator may give up that log's records.
  const isAnyOffline = candidates.some(({ condition }) => condition === 'offline')
  return isAnyOffline && !(election.isUncleanAllowed && isRepairable(survivor)) ? undefined : survivor
}

/**
 * Chooses the most advanced readable log for an unclean election. A replica that is unreadable, or new and empty, would
 * make all others truncate their whole logs, so it is not elected while another replica is down.
 */
function findBestEffort(
  partition: PartitionImage,
  candidates: readonly Candidate[],
  election: LogElection
): Candidate | undefined {
  mark('an unclean election compares logs')
  const furthestLogs = furthestOf(candidates.filter(isReadable))
  const areAllNewAndEmpty = furthestLogs.every(({ endOffset, isEligible }) => endOffset === 0 && !isEligible)
  if (areAllNewAndEmpty && !haveAllReported(partition, election)) return undefined
  return (
    furthestLogs.find(isIntact) ?? furthestLogs[0] ?? candidates.find(({ condition }) => condition === 'unreadable')
  )
}

/** Ignores removed brokers, and replicas that a reassignment is adding and that are not eligible yet. */
function haveAllReported(partition: PartitionImage, { reports, isRemoved }: LogElection): boolean {
  const { replicas, adding = [], eligible = [] } = partition
  const isNew = (nodeId: number): boolean => adding.includes(nodeId) && !eligible.includes(nodeId)
  return replicas.every(nodeId => reports.has(nodeId) || isRemoved(nodeId) || isNew(nodeId))
}

/**
 * Whether `log` has all records of `other`, and more. A higher last leader epoch is no proof, because a former leader's
 * uncommitted records may have a higher epoch than records that were committed afterwards.
 */
function extendsLog(log: LogReport, other: LogReport, partition: PartitionImage): boolean {
  if (log.endOffset <= other.endOffset) return false
  if ((log.deletedEpoch ?? log.lastEpoch) < (partition.uncleanEpoch ?? -1)) {
    // The high watermark of `log` may be from before the unclean election, so it proves nothing about `other`.
    return isPrefixOfUncleanWinner(log, partition) && (other.endOffset === 0 || hasLastRecordOf(log, other))
  }
  if (log.highWatermark >= other.endOffset) return true
  // A log whose records were all deleted may report no leader epoch. Only committed records are deleted, so a longer
  // log from the last leader's epoch must extend it.
  const isWithoutEpoch = (other.deletedEpoch ?? other.lastEpoch) < 0
  return (isWithoutEpoch && log.lastEpoch === partition.leaderEpoch - 1) || hasLastRecordOf(log, other)
}

/**
 * Whether the winner of the last unclean election had every record of `log`. That the replica rejoined the ISR does not
 * prove this, because its disk may have been rolled back since.
 */
function isPrefixOfUncleanWinner(log: LogReport, { uncleanEpoch, uncleanEnd }: PartitionImage): boolean {
  if (uncleanEnd === undefined || uncleanEnd.leaderEpoch !== uncleanEpoch) return false
  return log.lastEpoch === uncleanEnd.lastEpoch && log.endOffset <= uncleanEnd.endOffset
}

/** Whether `log` ends in a record from before the last unclean election that the winner did not have. */
function hasGivenUpRecords({ lastEpoch, endOffset }: LogReport, { uncleanEpoch, uncleanEnd }: PartitionImage): boolean {
  if (uncleanEnd === undefined || uncleanEnd.leaderEpoch !== uncleanEpoch) return false
  if (lastEpoch < 0 || lastEpoch >= uncleanEpoch) return false
  return lastEpoch > uncleanEnd.lastEpoch || endOffset > uncleanEnd.endOffset
}

/** Whether the longer `log` has the same leader epoch as `other` at the last offset of `other`. */
function hasLastRecordOf(log: LogReport, other: LogReport): boolean {
  return epochAt(log, other.endOffset - 1) === (other.deletedEpoch ?? other.lastEpoch)
}

/** The leader epoch of the record at `offset`. Undefined if the report does not reach back that far. */
function epochAt({ epochs }: LogReport, offset: number): number | undefined {
  return epochs.findLast(([, startOffset]) => startOffset <= offset)?.[0]
}

/** Whether `log` has uncommitted records of a later leader epoch at offsets where `other` has different records. */
function hasDiverged(log: LogReport, other: LogReport): boolean {
  const [, startOffset = log.endOffset] = log.epochs.find(([epoch]) => epoch > other.lastEpoch) ?? []
  return (
    other.lastEpoch >= 0 && log.highWatermark <= startOffset && startOffset < Math.min(log.endOffset, other.endOffset)
  )
}

function isRepairable(log: Candidate | undefined): boolean {
  return log?.isEligible === true && log.condition === 'damaged'
}

function isContested({ doubt }: Candidate): boolean {
  return doubt === 'contested'
}

function isIntact({ condition }: LogReport): boolean {
  return condition === 'verified' || condition === 'intact'
}

function isReadable(log: LogReport): boolean {
  return isIntact(log) || log.condition === 'damaged'
}

/**
 * The most advanced logs, by last leader epoch and then by end offset. This is not a sort order: a log that retention
 * has emptied has no epoch, so only its end offset is compared with that of the most advanced non-empty logs.
 */
function furthestOf(logs: readonly Candidate[]): readonly Candidate[] {
  const trustedLogs = logs.filter(log => !log.doubt)
  const lastEpoch = Math.max(...trustedLogs.map(log => log.lastEpoch))
  const latestEpochLogs = trustedLogs.filter(log => log.lastEpoch === lastEpoch || log.lastEpoch === -1)
  const endOffset = Math.max(...latestEpochLogs.map(log => log.endOffset))
  return latestEpochLogs.filter(log => log.endOffset === endOffset)
}
