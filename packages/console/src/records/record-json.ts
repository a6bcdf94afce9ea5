// The JSON that the record routes exchange with the pages.
export type FieldKind = 'text' | 'json' | 'number' | 'msgpack' | 'binary'

export interface Field {
  readonly kind: FieldKind
  readonly text: string
  /** The full size; `text` may be truncated. */
  readonly bytes: number
  readonly isCut: boolean
  /** The schema id, if the bytes begin with one. */
  readonly schema?: number
  /** Why that schema could not be loaded. */
  readonly schemaProblem?: string
}

/** `open` and `aborted`: the state of the record's transaction. `marker`: a control record that ends a transaction. */
export type Fate = 'open' | 'aborted' | 'marker'

export interface PartitionProblem {
  readonly partition: number
  /** A clause without a full stop. */
  readonly reason: string
}

export interface Found<T> {
  readonly records: readonly T[]
  /** Offsets scanned, and offsets to scan, in the partitions whose offsets are known. */
  readonly done: number
  readonly total: number
  /** Records that a live tail has skipped because they arrived too fast. */
  readonly skipped: number
  /** The `from` of the request that continues this one. */
  readonly cursor: string
  /** Every selected partition has been read to its current end. */
  readonly isAll: boolean
  /** The partitions that cannot be read now. */
  readonly unavailable: readonly PartitionProblem[]
  /** The batches that were skipped since the previous line. */
  readonly undecodable: readonly PartitionProblem[]
}

export interface ShownRecord {
  readonly partition: number
  readonly offset: number
  readonly timeMs: number
  /** Null: all consumers see it. */
  readonly fate: Fate | null
  readonly key: Field | null
  readonly value: Field | null
  readonly headers: readonly { readonly name: string; readonly value: Field | null }[]
  /** What the headers of a dead letter state. */
  readonly deadLetter?: {
    readonly topic: string
    readonly partition: number
    readonly offset: number
    readonly group: string
    readonly deliveryCount: number | null
    readonly message: string | null
  }
}

/** A line of the response; the last one may be an error. */
export type Line = Found<ShownRecord> | { readonly problem: string }

export interface Produced {
  readonly topic: string
  /** Null: by the key; without a key, partition 0. */
  readonly partition: number | null
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly { readonly name: string; readonly value: string | null }[]
}

export interface RecordPlace {
  readonly partition: number
  readonly offset: number
}

/** The progress of a redrive. */
export interface Redriven {
  /** Records written since the request's cursor. In a dry run: records that this response has counted. */
  readonly sent: number
  /** Records that the whole redrive has written. */
  readonly sentTotal: number
  /** Records beyond `sentTotal` whose write was not acknowledged. Resuming finds out whether they were written. */
  readonly unconfirmed: number
  /** Source offsets that retention deleted before the redrive reached them. */
  readonly expired: number
  /** Source records that the user has chosen to skip. */
  readonly skipped: number
  /** The source record that the target has rejected; it stops the redrive. */
  readonly rejected: RecordPlace | null
  /** Source offsets scanned, and offsets to scan. */
  readonly done: number
  readonly total: number
  /** Resumes the redrive on any broker. Every cursor of a redrive stays valid, and none causes duplicates. */
  readonly cursor: string
  readonly isAll: boolean
}

export type RedriveLine = Redriven | { readonly problem: string }

/** The body of a redrive request. */
export interface RedriveBody {
  readonly cursor?: string
  readonly skip?: RecordPlace
  /** The response ends at the first checkpoint after this time. */
  readonly durationMs?: number
}
