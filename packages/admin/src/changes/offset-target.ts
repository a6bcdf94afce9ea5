// Resolves the target of an offset reset to an offset, for the CLI and the console.
export type OffsetTarget =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly by: number }
  | { readonly kind: 'time'; readonly timestampMs: number }

interface ReferenceOffsets {
  readonly start: number
  readonly end: number
  readonly committed: number
  /** The first offset at or after the target's timestamp; negative if no record is that recent. */
  readonly atTimestamp: number
}

/** `wanted` is the requested offset. `offset` is clamped to the log, as in Kafka's tool. */
export function resolveOffsetTarget(target: OffsetTarget, offsets: ReferenceOffsets) {
  const wanted = requestedOffset(target, offsets)
  return { wanted, offset: Math.min(Math.max(wanted, offsets.start), offsets.end) }
}

function requestedOffset(target: OffsetTarget, { start, end, committed, atTimestamp }: ReferenceOffsets): number {
  switch (target.kind) {
    case 'earliest':
      return start
    case 'latest':
      return end
    case 'offset':
      return target.offset
    case 'shift':
      return committed + target.by
    case 'time':
      return atTimestamp < 0 ? end : atTimestamp
  }
}
