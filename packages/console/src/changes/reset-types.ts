// The requests and responses of an offset reset.
export type Target =
  | { readonly kind: 'oldest' | 'newest' }
  /** Skips the next record, which the consumer cannot process. */
  | { readonly kind: 'skip' }
  | { readonly kind: 'offset'; readonly value: number }
  /** Milliseconds since 1970. */
  | { readonly kind: 'time'; readonly value: number }

/** Requests a preview. */
export interface ResetPreviewRequest {
  readonly id: string
  /** The partition to reset. Null selects all partitions with a committed offset. */
  readonly partition: { readonly topic: string; readonly partition: number } | null
  readonly target: Target
}

/** Applies a preview. */
export interface ResetRequest {
  readonly id: string
  readonly moves: readonly Omit<OffsetReset, 'problem'>[]
}

export interface OffsetReset {
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly to: number
  /** Why the offset was not or cannot be reset. Null if there is no error. */
  readonly problem: string | null
}
