// Keeps the ledgers of a shard's queues. A partition's leader reports how each job has ended, in the state write that
// removes the job, so a queue's fates need no evidence.

import { ownText } from '@streambus/base'
import { CLIENT_ID_LENGTH_MAX } from '@streambus/diagnosis/lag'
import { fateRange } from '@streambus/protocol'
import type { FateRecord } from '@streambus/protocol/group-records'
import type { MetadataImage } from '../../../metadata/image.ts'
import type { Span } from '../../../partition-access/backlog/evidence.ts'
import type { ShareFates, SharePartitionId, ShareProgress, ShareWrite } from '../../../rpc/share-state.ts'
import type { GroupResult } from '../group.ts'
import type { ShareStateStore } from '../share-state/share-state-store.ts'
import type { Ledger } from './ledger.ts'
import { LedgerEdit } from './ledger-edit.ts'
import type { Ledgers } from './ledgers.ts'

/** An offset reset reads at most this many unfinished jobs. Beyond that, their fates are unknown. */
const RESET_JOBS_MAX = 100_000

export interface QueueFatesOptions {
  readonly ledgers: Ledgers
  readonly store: ShareStateStore
  readonly topics: Pick<MetadataImage, 'topicById'>
}

/** An operator's offset reset. */
export interface ResetCause {
  readonly clientId: string
  readonly nowMs: number
}

export class QueueFates {
  readonly #options: QueueFatesOptions

  constructor(options: QueueFatesOptions) {
    this.#options = options
  }

  /**
   * Adds the completions that the former coordinator had not saved. Only they can be missing: other fates are saved at
   * once.
   */
  loaded(nowMs: number): void {
    const { ledgers, store } = this.#options
    for (const ledger of ledgers.all()) {
      const { isQueue, resetMs, readOffset, unfinishedCount: unfinishedBefore } = ledger.head
      const progress = isQueue && resetMs < 0 ? store.get(ledger.id)?.progress : undefined
      if (progress === undefined) continue
      const { startOffset, nextOffset, unfinishedCount, leaderEpoch } = progress
      const completedCount = nextOffset - unfinishedCount - (readOffset - unfinishedBefore)
      ledgers.edit(ledger, nowMs, edit => {
        edit.count('finished', completedCount)
        edit.set({ readOffset: nextOffset, unfinishedCount, leaderEpoch })
        if (completedCount > 0) edit.set({ finishedMs: Math.floor(nowMs) })
        edit.moveTo(startOffset)
      })
    }
  }

  /** The first unread offset before an offset reset that no leader has applied yet. */
  resetFromOffset(id: SharePartitionId): number | undefined {
    const head = this.#options.ledgers.get(id)?.head
    return head?.isQueue === true && head.resetMs >= 0 ? head.readOffset : undefined
  }

  /** The change that belongs to a leader's write. `stored` is the progress before it. */
  written(write: ShareWrite, stored: ShareProgress, nowMs: number): Pick<GroupResult, 'records' | 'appended'> {
    const { ledgers } = this.#options
    const { fates, progress, sequence } = write
    if (fates === undefined || !ledgers.isEnabled) return { records: [] }
    const existing = ledgers.get(write)
    const ledger = existing?.head.isQueue === true ? existing : this.#create(write, stored, fates, nowMs)
    if (ledger === null) return { records: [] }
    const { resetMs, resetClientId: clientId } = ledger.head
    const isRewound = sequence === 1 && (resetMs >= 0 || fates.resumeOffset < stored.nextOffset)
    const edit = new LedgerEdit(ledger, nowMs, ledgers.bytesMax)
    if (sequence === 1) {
      if (resetMs >= 0) countSkipped(ledger, edit, stored.startOffset, fates.resumeOffset)
      // After a reset, a truncation or an interrupted write, the leader reads these records again.
      edit.clear(fates.resumeOffset, Number.POSITIVE_INFINITY)
      edit.rewind(fates.resumeOffset)
    }
    for (const range of fates.ranges) {
      if (range.fate === 'skipped') edit.put({ ...range, clientId }, resetMs)
      else edit.put({ ...range, clientId: range.clientId && ownText(range.clientId, CLIENT_ID_LENGTH_MAX) })
      edit.count(range.fate, range.fate === 'skipped' ? fates.skippedCount : range.toOffset - range.fromOffset)
    }
    edit.count('finished', fates.completedCount)
    const { startOffset, nextOffset: readOffset, unfinishedCount, leaderEpoch } = progress
    const finishedMs = fates.completedCount > 0 ? Math.floor(nowMs) : edit.head.finishedMs
    edit.set({ readOffset, unfinishedCount, leaderEpoch, finishedMs, resetMs: -1, resetClientId: null })
    if (fates.hasGaps) edit.set({ hasGaps: true })
    edit.moveTo(startOffset)
    if (isRewound || ledger !== existing || edit.hasChangedRanges) return { records: edit.finish() }
    // If the append fails, the leader repeats the write, whose jobs must not count twice.
    return { records: [], appended: () => void (edit.head !== ledger.head && ledgers.update(ledger, edit.head)) }
  }

  /**
   * The records that must be stored with new start offsets. Without a cause, the offsets are imported, and the ledgers
   * are deleted. The next leader reports the unread records that a reset has passed.
   */
  reset(offsets: readonly (SharePartitionId & { readonly offset: number })[], cause: ResetCause | null): FateRecord[] {
    const { ledgers, store } = this.#options
    let { bytesMax } = ledgers
    return offsets.flatMap(({ offset, ...id }) => {
      const ledger = ledgers.get(id)
      const state = store.get(id)
      if (ledger === undefined || state === undefined || cause === null || bytesMax <= 0) return ledgers.deletion(id)
      const edit = new LedgerEdit(ledger, cause.nowMs, bytesMax)
      const clientId = ownText(cause.clientId, CLIENT_ID_LENGTH_MAX)
      if (edit.head.resetMs < 0) this.#skipUnfinished(edit, id, state.progress, { offset, clientId })
      else countSkipped(ledger, edit, state.progress.startOffset, offset)
      edit.set({ resetMs: Math.floor(cause.nowMs), resetClientId: clientId })
      bytesMax = edit.bytesLeft
      return edit.finish()
    })
  }

  /** Gives all unfinished jobs the fate `skipped`. The next leader revokes that from the offset at which it resumes. */
  #skipUnfinished(
    edit: LedgerEdit,
    id: SharePartitionId,
    { startOffset, nextOffset, unfinishedCount }: ShareProgress,
    { offset, clientId }: { readonly offset: number; readonly clientId: string }
  ): void {
    edit.set({ readOffset: nextOffset, unfinishedCount: 0 })
    if (unfinishedCount > RESET_JOBS_MAX) {
      edit.set({ knownOffset: Math.max(edit.head.knownOffset, nextOffset) })
      if (offset < 0 || offset > startOffset) edit.count(offset >= nextOffset ? 'skipped' : 'unknown', unfinishedCount)
      return
    }
    const offsets = this.#options.store.unfinishedOffsets(id)
    for (const span of spansOf(offsets)) edit.put(fateRange(...span, { fate: 'skipped', reason: 'reset', clientId }))
    if (offset < 0) edit.count('unknown', offsets.length)
    else edit.count('skipped', offsets.filter(each => each < offset).length)
  }

  #create(id: SharePartitionId, stored: ShareProgress, { resumeOffset }: ShareFates, nowMs: number): Ledger | null {
    const topic = this.#options.topics.topicById(id.topicId)
    if (topic === undefined) return null
    const isNew = stored.startOffset < 0
    const readOffset = isNew ? resumeOffset : stored.nextOffset
    const offsets = { firstOffset: isNew ? resumeOffset : 0, knownOffset: readOffset, readOffset }
    const position = { position: isNew ? resumeOffset : stored.startOffset, unfinishedCount: stored.unfinishedCount }
    return this.#options.ledgers.draft(id, nowMs, { topic: topic.name, isQueue: true, ...offsets, ...position })
  }
}

/** Counts the skipped jobs to which a reset had gone back, if the queue does not read them after all. */
function countSkipped(ledger: Ledger, edit: LedgerEdit, fromOffset: number, toOffset: number): void {
  for (const range of fromOffset < 0 || fromOffset >= toOffset ? [] : ledger.rangesIn(fromOffset, toOffset)) {
    if (range.fate !== 'skipped') continue
    edit.count('skipped', Math.min(range.toOffset, toOffset) - Math.max(range.fromOffset, fromOffset))
  }
}

function spansOf(sortedOffsets: readonly number[]): Span[] {
  const spans: [number, number][] = []
  for (const offset of sortedOffsets) {
    const last = spans.at(-1)
    if (last?.[1] === offset) last[1]++
    else spans.push([offset, offset + 1])
  }
  return spans
}
