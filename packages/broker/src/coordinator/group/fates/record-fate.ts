// Looks up the fate of one record in a ledger.
import type { RecordFate } from '@streambus/diagnosis/fates'
import type { FateReason } from '@streambus/protocol'
import { type Evidence, includes, removedRanges } from '../../../partition-access/backlog/evidence.ts'
import type { ShareStateStore } from '../share-state/share-state-store.ts'
import type { Ledger } from './ledger.ts'
import { partOf } from './ledger-edit.ts'
import { timeOf } from './position-times.ts'

const NO_DETAILS = { reason: null, timeMs: null, earliestMs: null, clientId: null, link: null, attempts: null }

export function unknownFate(reason: FateReason): RecordFate {
  return { ...NO_DETAILS, fate: 'unknown', reason }
}

export interface ConsumerState {
  /** Whether the group has an offset in the partition, or subscribes to its topic. */
  readonly isReader: boolean
  readonly hasConsumer: boolean
  readonly hasHadMembers: boolean
}

/** A reader passes offsets without records too, such as markers. So `finished` needs the log to confirm a record. */
export function unlessGap(fate: RecordFate, { head }: Ledger, offset: number, { log }: Evidence): RecordFate {
  if (fate.fate !== 'finished' || (log !== null && head.deletedMs < 0 && offset >= log.startOffset)) return fate
  return head.hasGaps || log?.hasGaps === true ? { ...fate, fate: 'unknown', reason: 'possible-gap' } : fate
}

/** The ledger must have no pending commits. */
export function consumerFate(ledger: Ledger, offset: number, evidence: Evidence, state: ConsumerState): RecordFate {
  const { position, committedOffset, deletedMs, memberId } = ledger.head
  const { log, latest } = evidence
  // Only the leader knows whether the offset still has the record that the ledger means.
  if (log === null && deletedMs < 0) return unknownFate('unavailable')
  const stored = storedFate(ledger, offset)
  if (stored !== null) return stored
  if (offset < position) return finished(ledger, offset)
  if (position < 0 || (!state.isReader && deletedMs < 0)) return unknownFate('no-position')
  if (deletedMs >= 0) return deletedWithTopic(ledger, offset)
  if (includes(evidence.received, offset)) return { ...NO_DETAILS, fate: 'inProgress' }
  const isAhead = latest === null ? !state.hasConsumer && committedOffset >= 0 : latest.toOffset <= offset
  // With manual assignment, any other client that has fetched the record may be the group's next consumer.
  const isUnfetched = (isAhead && state.hasHadMembers && memberId !== '') || !includes(evidence.doubtful, offset)
  const isWaiting = isUnfetched && offset >= (log?.startOffset ?? 0)
  return isWaiting ? { ...NO_DETAILS, fate: 'waiting' } : unknownFate('uncommitted')
}

export function jobFate(ledger: Ledger, offset: number, { log }: Evidence, store: ShareStateStore): RecordFate {
  const { id, head } = ledger
  const progress = store.get(id)?.progress
  const { startOffset, nextOffset } = progress ?? { startOffset: head.position, nextOffset: head.readOffset }
  const job = store.recordAt(id, offset)
  if (log === null && head.deletedMs < 0) return unknownFate('unavailable')
  if (nextOffset < 0) return unknownFate('no-position')
  if (offset >= (log?.epochEndOffset ?? Number.POSITIVE_INFINITY) && offset < nextOffset)
    return unknownFate('truncated')
  if (job === undefined && offset < nextOffset) {
    // After an offset reset, the ledger lacks the skipped unread records until the partition's leader reports them.
    if (head.resetMs >= 0 && offset >= head.readOffset) return passedByReset(ledger, offset, log)
    const mayBeUnfinished = progress === undefined && offset >= startOffset
    return storedFate(ledger, offset) ?? (mayBeUnfinished ? unknownFate('not-recorded') : completed(ledger, offset))
  }
  if (head.deletedMs >= 0) return deletedWithTopic(ledger, offset)
  const attempts = job?.deliveryCount ?? 0
  if (job !== undefined && (job.memberHash !== 0 || job.archiveCause !== null))
    return { ...NO_DETAILS, fate: 'inProgress', attempts }
  if (log === null || offset >= log.startOffset) return { ...NO_DETAILS, fate: 'waiting', attempts }
  if (head.resetMs >= 0 && offset < head.readOffset) return storedFate(ledger, offset) ?? completed(ledger, offset)
  return removed(log, offset)
}

/** The fate of a record that is in a range, or that the ledger does not cover; otherwise null. */
function storedFate(ledger: Ledger, offset: number): RecordFate | null {
  const range = ledger.rangeAt(offset)
  if (range !== undefined) {
    const { fate, reason, clientId, timeMs, linkPartition: partition, linkOffset } = partOf(range, offset, offset + 1)
    const link = linkOffset < 0 ? null : { partition, offset: linkOffset }
    return { ...NO_DETAILS, fate, reason, clientId, timeMs, link }
  }
  if (offset < ledger.head.firstOffset) return { ...NO_DETAILS, fate: 'none' }
  return offset < ledger.head.knownOffset ? unknownFate('not-recorded') : null
}

function finished({ head }: Ledger, offset: number): RecordFate {
  const { earliestMs = null, latestMs = null } = timeOf(head.times, offset) ?? {}
  return { ...NO_DETAILS, fate: 'finished', timeMs: latestMs, earliestMs }
}

/** A queue's position passes a job only when all earlier jobs are finished, so that time is an upper bound. */
function completed({ head }: Ledger, offset: number): RecordFate {
  const timeMs = Math.min(timeOf(head.times, offset)?.latestMs ?? head.finishedMs, head.finishedMs)
  return { ...NO_DETAILS, fate: 'finished', timeMs: timeMs < 0 ? null : timeMs }
}

function passedByReset({ head }: Ledger, offset: number, log: Evidence['log']): RecordFate {
  if (log !== null && offset < log.startOffset) return removed(log, offset)
  return { ...NO_DETAILS, fate: 'skipped', reason: 'reset', timeMs: head.resetMs, clientId: head.resetClientId }
}

function removed({ removals }: NonNullable<Evidence['log']>, offset: number): RecordFate {
  const [{ fate, reason } = unknownFate('unavailable')] = removedRanges(removals, offset, offset + 1)
  return { ...NO_DETAILS, fate, reason }
}

function deletedWithTopic({ head: { deletedMs, endOffset } }: Ledger, offset: number): RecordFate {
  if (offset >= endOffset) return unknownFate('not-recorded')
  return { ...NO_DETAILS, fate: 'deleted', reason: 'topic-deleted', timeMs: deletedMs }
}
