// Decides the fates of a consumer group's records from the evidence of its fetches. Whatever the evidence does not
// prove is unknown.
import { continuesRange, type FateRange, fateRange } from '@streambus/protocol'
import {
  type FetchEvidence,
  includes,
  type LogEvidence,
  removedRanges,
  type Span
} from '../../../partition-access/backlog/evidence.ts'
import type { Committer } from './committer.ts'
import type { PendingCommit } from './consumer-fates.ts'
import type { Ledger, LedgerHead } from './ledger.ts'
import type { LedgerEdit } from './ledger-edit.ts'

/** What is known when one commit is settled, or when a ledger without pending commits is checked. */
export interface Case {
  readonly commit: PendingCommit | null
  /** The client whose fetches the evidence describes: the committer, or else the partition's consumer. */
  readonly consumer: Committer | null
  /** Whether consumers have subscribed in the group, so that its commits normally come from members. */
  readonly hasHadMembers: boolean
  readonly fetches: FetchEvidence
  readonly log: LogEvidence
  readonly nowMs: number
}

/** Consecutive offsets with one fate. A null range stands for finished records. */
export interface Verdict {
  readonly span: Span
  readonly range: FateRange | null
}

export interface CountedVerdict extends Verdict {
  /** The records among the offsets. */
  readonly records: number
}

type Decision = Pick<FateRange, 'fate' | 'reason'> & { readonly clientId?: string | null }

const UNKNOWN: Decision = { fate: 'unknown', reason: 'no-evidence' }

/** The verdicts for the offsets that have no final fate yet, and that the case decides. */
export function verdictsOf(ledger: Ledger, facts: Case): Verdict[] {
  const { head } = ledger
  const { commit, fetches, log } = facts
  const position = head.position < 0 ? firstPosition(facts) : head.position
  if (position < 0) return []
  const gaps = ledger.gapsIn(
    Math.max(position, head.knownOffset),
    Math.min(commit?.offset ?? log.endOffset, log.endOffset)
  )
  const spans = [...fetches.received, ...fetches.doubtful, ...fetches.missed]
  const { fromOffset = 0, toOffset = 0 } = fetches.latest ?? {}
  const boundaries = new Set([...spans.flat(), ...log.removals.map(each => each.toOffset), fromOffset, toOffset])
  const sortedBoundaries = [...boundaries].sort((a, b) => a - b)
  const verdicts: Verdict[] = []
  for (const [gapStart, gapEnd] of gaps) {
    const starts = [gapStart, ...sortedBoundaries.filter(offset => gapStart < offset && offset < gapEnd)]
    for (const [index, offset] of starts.entries()) {
      const decision = commit === null ? decideAhead(head, facts, offset) : decidePassed(head, facts, offset)
      const span: Span = [offset, starts[index + 1] ?? gapEnd]
      if (decision !== 'open')
        append(verdicts, { span, range: decision === 'finished' ? null : fateRange(...span, decision) })
    }
  }
  return verdicts
}

/** The fate of a record that the commit has passed. */
function decidePassed(head: LedgerHead, facts: Case, offset: number): Decision | 'finished' {
  const { commit, consumer, fetches, log } = facts
  const isReset = isOffsetReset(head, facts)
  if (!isReset && includes(fetches.received, offset)) return 'finished'
  const isMissed = includes(fetches.missed, offset)
  if (!isReset && !isMissed && includes(fetches.doubtful, offset)) return UNKNOWN
  if (offset < log.startOffset) return removalOf(log, offset)
  // Once the consumer has resumed after OFFSET_OUT_OF_RANGE, a further jump is its own decision.
  const hasResumed = fetches.received.some(([from]) => (fetches.outOfRangeOffset ?? -1) < from && from <= offset)
  const isJump = isMissed || (isOutOfRange(head, fetches) && !hasResumed)
  const hadNoOffset = isJump || head.committedOffset < 0 || commit?.isFirst === true
  // KafkaJS's admin client joins the group in place of its consumers, and commits without fetching.
  const isSuccessor = consumer?.kind === 'member' && (head.memberId ?? consumer.memberId) !== consumer.memberId
  const mayBeAdmin = consumer?.kind === 'standalone' || (isSuccessor && !hadNoOffset)
  const reason =
    isReset || (mayBeAdmin && !hasTriedToFetch(head, fetches)) ? 'reset' : hadNoOffset ? 'no-offset' : 'seek'
  return { fate: 'skipped', reason, clientId: consumer?.clientId ?? null }
}

/** The fate of an uncommitted record: the log may have lost it, or the consumer may have started after it. */
function decideAhead(head: LedgerHead, { consumer, fetches, log }: Case, offset: number): Decision | 'open' {
  const { received, doubtful, missed, latest } = fetches
  if (includes(received, offset)) return 'open'
  const isUnfetched = includes(missed, offset) || !includes(doubtful, offset)
  const hasCommitted = head.committedOffset >= 0
  // A group that never commits, or is ahead of its commit, may have processed the record.
  const isBehind = hasCommitted && (latest?.toOffset ?? 0) <= offset
  if (offset < log.startOffset && (isUnfetched || isBehind)) return removalOf(log, offset)
  const isPassed = includes(missed, offset) || (!hasCommitted && offset < (latest?.fromOffset ?? 0))
  if (!isPassed) return 'open'
  if (isUnfetched) return { fate: 'skipped', reason: 'no-offset', clientId: consumer?.clientId ?? null }
  // After a reconnect, the same member may still have the record in its buffer.
  return consumer?.memberId === head.memberId ? 'open' : UNKNOWN
}

/**
 * Whether the commit is an offset reset. Both an admin client and a consumer with manual assignment commit without
 * membership. The client is taken for an admin client if the group has had members, and it has not fetched.
 */
function isOffsetReset(head: LedgerHead, { consumer, hasHadMembers, fetches }: Case): boolean {
  if (consumer?.kind === 'operator') return true
  return consumer?.kind === 'standalone' && hasHadMembers && head.memberId !== '' && !hasTriedToFetch(head, fetches)
}

function hasTriedToFetch(head: LedgerHead, fetches: FetchEvidence): boolean {
  return fetches.latest !== null || isOutOfRange(head, fetches)
}

/** A consumer may commit the offset from `auto.offset.reset` before it fetches there. */
function isOutOfRange({ committedOffset }: LedgerHead, { outOfRangeOffset = -1 }: FetchEvidence): boolean {
  return outOfRangeOffset >= Math.max(committedOffset, 0)
}

/** Where a group began that has no position yet; −1 if it has not begun. */
function firstPosition({ commit, fetches: { firstOffset } }: Case): number {
  if (commit === null) return firstOffset
  return firstOffset < 0 ? commit.offset : Math.min(firstOffset, commit.offset)
}

function removalOf({ removals }: LogEvidence, offset: number): Decision {
  return removedRanges(removals, offset, offset + 1)[0] as FateRange
}

function append(verdicts: Verdict[], next: Verdict): void {
  const { span, range } = verdicts.at(-1) ?? { span: [-1, -1], range: null }
  const isSame = range === null || next.range === null ? range === next.range : continuesRange(range, next.range)
  if (!isSame || span[1] !== next.span[0]) return void verdicts.push(next)
  const [, toOffset] = next.span
  verdicts[verdicts.length - 1] = { span: [span[0], toOffset], range: range && { ...range, toOffset } }
}

/** Applies a case and its verdicts to the ledger. */
export function settle(ledger: Ledger, edit: LedgerEdit, facts: Case, verdicts: readonly CountedVerdict[]): void {
  const { commit, consumer, fetches, log } = facts
  if (edit.head.position < 0) begin(edit, facts)
  const { position } = edit.head
  if (position < 0) return
  if (log.epochEndOffset < position) {
    edit.clear(position, Number.POSITIVE_INFINITY)
    edit.put(fateRange(log.epochEndOffset, position, { fate: 'unknown', reason: 'truncated' }))
  }
  for (const { range, records } of verdicts.filter(each => each.records > 0)) {
    if (range !== null) edit.put(range, commit?.timeMs)
    edit.count(range?.fate ?? 'finished', records)
  }
  const hasFetched = consumer !== null && fetches.latest !== null
  if (commit !== null) applyCommit(ledger, edit, facts, commit)
  for (let range = ledger.rangeAt(edit.head.position); range !== undefined; range = ledger.rangeAt(range.toOffset))
    edit.set({ position: range.toOffset })
  if (verdicts.some(({ range }) => range === null)) edit.set({ finishedMs: Math.floor(commit?.timeMs ?? facts.nowMs) })
  if (hasFetched && (commit !== null || edit.head.committedOffset < 0)) edit.set({ memberId: consumer.memberId })
  edit.set({ leaderEpoch: log.leaderEpoch, hasGaps: edit.head.hasGaps || log.hasGaps })
}

/** Sets the group's first position. Earlier records are not its work, unless its consumers may have fetched them. */
function begin(edit: LedgerEdit, facts: Case): void {
  const position = firstPosition(facts)
  if (position < 0) return
  const isFirst = facts.fetches.doubtful.every(([fromOffset, toOffset]) => fromOffset >= Math.min(position, toOffset))
  edit.set({ position, knownOffset: position, firstOffset: isFirst ? position : 0 })
}

function applyCommit(ledger: Ledger, edit: LedgerEdit, { fetches, log, nowMs }: Case, commit: PendingCommit): void {
  const { offset, timeMs } = commit
  const { position } = edit.head
  // The group reads the records from its offset on, also those that it has skipped before.
  edit.rewind(Math.max(offset, Math.min(position, log.startOffset)))
  if (offset > position) {
    edit.put(fateRange(Math.max(position, log.endOffset), offset, UNKNOWN), timeMs)
    edit.moveTo(offset, timeMs)
  }
  edit.set({ committedOffset: offset })
  const { latest } = fetches
  if (latest?.isAlone !== true) return
  // The consumer has gone back, without committing a lower offset.
  for (const range of ledger.rangesIn(latest.fromOffset, Math.min(latest.toOffset, offset))) {
    if (range.timeMs >= nowMs - latest.ageMs || range.fate !== 'skipped') continue
    const span = [
      Math.max(range.fromOffset, latest.fromOffset),
      Math.min(range.toOffset, latest.toOffset, offset)
    ] as const
    edit.clear(...span)
    edit.count('finished', span[1] - span[0])
  }
}
