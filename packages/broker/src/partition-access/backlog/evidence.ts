// What a replica knows about the records that a group has fetched, and about those that its log no longer has.
import { type FateRange, fateRange } from '@streambus/protocol'
import type { Removal } from '../../replica/replica-state.ts'

export type Span = readonly [fromOffset: number, toOffset: number]

export interface EvidenceQuery {
  readonly group: string
  readonly topicId: string
  readonly partition: number
  /** The offsets in question. */
  readonly fromOffset: number
  readonly toOffset: number
  /** The leader epoch in which the group's position was last checked; −1 if it never was. */
  readonly leaderEpoch: number
  /** The group's consumer, if it is known. Only its fetches of the last `ageMs` count. */
  readonly consumer: { readonly clientId: string; readonly host: string; readonly ageMs: number } | null
}

export interface FetchEvidence {
  /** The offsets that the consumer has received. */
  readonly received: readonly Span[]
  /** The offsets that any consumer of the group may have received. None has received the others from this replica. */
  readonly doubtful: readonly Span[]
  /** The offsets that the consumer has jumped over after OFFSET_OUT_OF_RANGE. */
  readonly missed: readonly Span[]
  /** The offset that got OFFSET_OUT_OF_RANGE, until the next fetch shows the jump; otherwise −1 or absent. */
  readonly outOfRangeOffset?: number | undefined
  /** Where the consumer began to fetch; −1 if that is unknown. */
  readonly firstOffset: number
  /** The consumer's latest contiguous fetches; null if it has made none here. */
  readonly latest: {
    readonly fromOffset: number
    readonly toOffset: number
    readonly ageMs: number
    /** No other connection with the consumer's client id and host has fetched since. */
    readonly isAlone: boolean
  } | null
}

export interface LogEvidence {
  readonly startOffset: number
  readonly endOffset: number
  readonly leaderEpoch: number
  /** The records from this offset on were written after the query's leader epoch. */
  readonly epochEndOffset: number
  /** Whether some offsets may be transaction markers, aborted records or compaction gaps. */
  readonly hasGaps: boolean
  /** How the offsets below `startOffset` were removed, in order. */
  readonly removals: readonly Removal[]
}

export interface Evidence extends FetchEvidence {
  /** Null unless the replica is the leader, or its topic was just deleted. */
  readonly log: LogEvidence | null
}

export const ALL_OFFSETS: Span = [0, Number.POSITIVE_INFINITY]

/** The evidence of a replica that does not respond. */
export const NO_EVIDENCE: Evidence = {
  received: [],
  doubtful: [ALL_OFFSETS],
  missed: [],
  firstOffset: -1,
  latest: null,
  log: null
}

export function includes(spans: readonly Span[], offset: number): boolean {
  return spans.some(([fromOffset, toOffset]) => fromOffset <= offset && offset < toOffset)
}

/** The fates of unfinished records that have left the log. Only compaction removes those above the log start. */
export function removedRanges(removals: readonly Removal[], fromOffset: number, toOffset: number): FateRange[] {
  const ranges: FateRange[] = []
  let offset = fromOffset
  for (const { reason, ...removal } of [...removals, { toOffset, reason: 'compaction' as const }]) {
    const endOffset = Math.min(removal.toOffset, toOffset)
    if (offset < endOffset)
      ranges.push(fateRange(offset, endOffset, { fate: reason === 'retention' ? 'expired' : 'deleted', reason }))
    offset = Math.max(offset, endOffset)
  }
  return ranges
}

/** Combines the evidence of a partition's replicas. Only one of them has a log. */
export function mergeEvidence(a: Evidence, b: Evidence): Evidence {
  const firstOffsets = [a.firstOffset, b.firstOffset].filter(offset => offset >= 0)
  const isBLater = b.latest !== null && (a.latest === null || b.latest.ageMs < a.latest.ageMs)
  return {
    received: [...a.received, ...b.received],
    doubtful: [...a.doubtful, ...b.doubtful],
    missed: [...a.missed, ...b.missed],
    outOfRangeOffset: Math.max(a.outOfRangeOffset ?? -1, b.outOfRangeOffset ?? -1),
    firstOffset: firstOffsets.length === 0 ? -1 : Math.min(...firstOffsets),
    latest: isBLater ? b.latest : a.latest,
    log: a.log === null || (b.log !== null && b.log.endOffset > a.log.endOffset) ? b.log : a.log
  }
}
