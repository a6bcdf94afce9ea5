// What the console reads of tiered storage and the continuous backup.

export interface UploadLagFacts {
  readonly bytes: number
  readonly ms: number
}

export interface RemoteLogFacts {
  readonly sizeBytes: number
  readonly localStartOffset: number
  /** Null: unknown. */
  readonly uploadLag: UploadLagFacts | null
}

export interface RemoteBrokerFacts {
  readonly id: number
  /** `usable`, `checking`, `unconfigured`, or the kind of the store's error. */
  readonly state: string
  readonly problem: string | null
  readonly uploadLag: UploadLagFacts | null
  readonly cacheBytes: number
  /** Since the broker started. */
  readonly requests: readonly { readonly operation: string; readonly count: number; readonly failed: number }[]
}

export interface RemoteFacts {
  /** Null: unknown, or hidden by the ACLs. */
  readonly url: string | null
  readonly sizeBytes: number
  readonly segments: number
  /** Segments that a restored cluster has yet to copy to its own prefix. */
  readonly originSegments: number
  readonly uploadLag: UploadLagFacts | null
  readonly backup: {
    /** 0: the continuous backup is off. Null: unknown. */
    readonly intervalMs: number | null
    /** Null: there is no cut. */
    readonly ageMs: number | null
    readonly isOverdue: boolean
  }
  /** The brokers that responded. */
  readonly brokers: readonly RemoteBrokerFacts[]
}
