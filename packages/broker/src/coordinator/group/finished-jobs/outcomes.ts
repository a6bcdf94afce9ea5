// Derives the outcomes of a partition's finished jobs from its ledger and its share state.
import type { JOB_OUTCOMES } from '@streambus/protocol'
import type { Span } from '../../../partition-access/backlog/evidence.ts'
import type { SharePartitionId } from '../../../rpc/share-state.ts'
import type { TimedRange } from '../fates/ledger.ts'
import { partOf } from '../fates/ledger-edit.ts'
import type { GroupShard } from '../group-shard.ts'

export type JobOutcome = (typeof JOB_OUTCOMES)[number]

/** One selection decodes this many pages of unfinished jobs, to find the completed ones between them. */
const PAGES_MAX = 4_000

/** The link is that of the job's range. Numbers are −1 if there is none. */
export interface FinishedJob extends Pick<TimedRange, 'clientId' | 'linkPartition' | 'linkOffset' | 'timeMs'> {
  readonly offset: number
  readonly outcome: JobOutcome
}

export interface OutcomeQuery {
  readonly outcomes: ReadonlySet<string>
  readonly span: Span
  readonly countMax: number
  /** Below this offset, only failed jobs are selected, because a dead letter can outlast the job's record. */
  readonly logStartOffset: number
}

export interface Selection {
  /** By descending offset. A completed job may turn out to be a transaction marker. */
  readonly jobs: readonly FinishedJob[]
  /** The offsets from here on have been examined. */
  readonly lowOffset: number
}

const NO_DETAILS = { clientId: null, linkPartition: -1, linkOffset: -1, timeMs: -1 }
const FAILED: readonly JobOutcome[] = ['dead', 'retried', 'discarded']

export function isFailed(outcome: string): boolean {
  return FAILED.includes(outcome as JobOutcome)
}

export function outcomeOf({ fate, reason }: TimedRange): JobOutcome {
  return reason === 'retried' || reason === 'discarded' ? reason : fate
}

export function jobAt(range: TimedRange, offset: number): FinishedJob {
  const { clientId, linkPartition, linkOffset, timeMs } = partOf(range, offset, offset + 1)
  return { offset, outcome: outcomeOf(range), clientId, linkPartition, linkOffset, timeMs }
}

/** Selects the newest jobs of the span that have one of the outcomes. */
export function selectFinished(shard: GroupShard, id: SharePartitionId, query: OutcomeQuery): Selection {
  const { outcomes, span, countMax, logStartOffset } = query
  const ledger = shard.ledgers.get(id)
  const toOffset = Math.min(span[1], shard.share.store.get(id)?.progress.nextOffset ?? 0)
  const rangeJobs = selectInRanges(ledger?.rangesIn(span[0], toOffset) ?? [], { ...query, span: [span[0], toOffset] })
  if (!outcomes.has('completed') && !outcomes.has('unknown')) return rangeJobs
  const { firstOffset = 0, knownOffset = toOffset, resetMs = -1, readOffset = 0 } = ledger?.head ?? {}
  const floor = Math.max(rangeJobs.lowOffset, logStartOffset, firstOffset, outcomes.has('unknown') ? 0 : knownOffset)
  // After an offset reset, the ledger lacks the skipped unread records until the partition's leader reports them.
  const skippedOffset = resetMs < 0 ? toOffset : Math.min(readOffset, toOffset)
  const gapJobs: FinishedJob[] = []
  const add = (fromOffset: number, untilOffset: number): void => {
    if (fromOffset >= untilOffset) return
    for (const [from, to] of ledger?.gapsIn(fromOffset, untilOffset).reverse() ?? [
      [fromOffset, untilOffset] as const
    ]) {
      for (let offset = to - 1; offset >= from && gapJobs.length < countMax; offset--) {
        const outcome = offset < knownOffset ? 'unknown' : offset < skippedOffset ? 'completed' : 'skipped'
        gapJobs.push({ ...NO_DETAILS, offset, outcome })
      }
    }
  }
  let lowOffset = outcomes.has('skipped') ? toOffset : skippedOffset
  let pageCount = 0
  for (const offsets of shard.share.store.unfinishedBelow(id, lowOffset)) {
    if (lowOffset <= floor || gapJobs.length === countMax || ++pageCount > PAGES_MAX) break
    for (const offset of offsets) {
      add(Math.max(offset + 1, floor), lowOffset)
      lowOffset = offset
    }
  }
  const isCut = pageCount > PAGES_MAX
  if (!isCut) add(floor, lowOffset)
  const jobs = [...rangeJobs.jobs.filter(({ offset }) => !isCut || offset >= lowOffset), ...gapJobs]
    .sort((a, b) => b.offset - a.offset)
    .slice(0, countMax)
  return {
    jobs: jobs.filter(({ outcome }) => outcomes.has(outcome)),
    lowOffset: jobs[countMax - 1]?.offset ?? (isCut ? lowOffset : rangeJobs.lowOffset)
  }
}

function selectInRanges(ranges: readonly TimedRange[], query: OutcomeQuery): Selection {
  const { outcomes, span, countMax, logStartOffset } = query
  const jobs: FinishedJob[] = []
  for (const range of ranges.toReversed()) {
    const outcome = outcomeOf(range)
    if (!outcomes.has(outcome)) continue
    const fromOffset = Math.max(range.fromOffset, span[0], isFailed(outcome) ? 0 : logStartOffset)
    for (let offset = Math.min(range.toOffset, span[1]) - 1; offset >= fromOffset; offset--)
      if (jobs.push(jobAt(range, offset)) === countMax) return { jobs, lowOffset: offset }
  }
  return { jobs, lowOffset: span[0] }
}

/** The dead jobs of a queue, as responses count them. */
export function deadCounts(
  { ledgers }: GroupShard,
  { groupId, topicId }: Omit<SharePartitionId, 'partition'>
): { readonly deadCount: number; readonly unlistedCount: number } {
  const counts = { deadCount: 0, unlistedCount: 0 }
  for (const { deadCount, head } of ledgers.of(groupId, topicId)) {
    counts.deadCount += deadCount
    counts.unlistedCount += head.unlistedDead
  }
  return counts
}
