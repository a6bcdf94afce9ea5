// The JSON that the record routes exchange with the pages.
export type FieldKind = 'text' | 'json' | 'number' | 'msgpack' | 'binary'

export interface Field {
  readonly kind: FieldKind
  readonly text: string
  /** The full size; `text` may be truncated. */
  readonly bytes: number
  readonly isCut: boolean
  /** The schema id from the prefix or from a record header. A GUID only if the registry does not know it. */
  readonly schema?: number | string
  /** Why that schema could not be loaded. */
  readonly schemaProblem?: string
}

/** `open` and `aborted`: the state of the record's transaction. `marker`: a control record that ends a transaction. */
export type TransactionStatus = 'open' | 'aborted' | 'marker'

export interface PartitionProblem {
  readonly partition: number
  /** The reason, as a sentence fragment without a final period. */
  readonly reason: string
}

export interface ScanResult<T> {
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
  /** The undecodable batches that were skipped since the previous line of the streamed response. */
  readonly undecodable: readonly PartitionProblem[]
}

export interface RecordJson {
  readonly partition: number
  readonly offset: number
  readonly timeMs: number
  /** The record's transaction status. Null for a committed or non-transactional record. */
  readonly fate: TransactionStatus | null
  readonly key: Field | null
  readonly value: Field | null
  readonly headers: readonly { readonly name: string; readonly value: Field | null }[]
  /** The origin of a dead letter, parsed from its headers. */
  readonly deadLetter?: {
    readonly topic: string
    readonly partition: number
    readonly offset: number
    readonly group: string
    readonly deliveryCount: number | null
    readonly message: string | null
    /** The message and stack of the handler's error, if the worker has reported them. */
    readonly error: string | null
    readonly stack: string | null
  }
}

/** A line of the response; the last one may be an error. */
export type Line = ScanResult<RecordJson> | { readonly problem: string }

/** Selects the latest schema of a subject. */
export interface SchemaChoice {
  /** Default: TOPIC-key or TOPIC-value, or no schema if that subject does not exist. */
  readonly subject?: string
  /** The Protobuf message type. Default: the first of the file. */
  readonly message?: string
}

/** The schema with which a key or value was serialized. */
export interface UsedSchema extends SchemaChoice {
  readonly subject: string
  readonly version: number
  /** True if the JSON has an Avro union without its branch name, in a form that the CLI rejects. */
  readonly hasBareUnions: boolean
  /** The conversions that were not exact, such as a rounded float. */
  readonly warnings: readonly string[]
}

export interface ProduceResponse extends RecordPosition {
  readonly keySchema?: UsedSchema | undefined
  readonly valueSchema?: UsedSchema | undefined
}

export interface ProduceBody {
  readonly topic: string
  /** Null selects the partition by the key, or partition 0 for a record without a key. */
  readonly partition: number | null
  readonly key: string | null
  /** Null is a tombstone. */
  readonly value: string | null
  /** Null writes the text without a schema. Default: the topic's subject. */
  readonly keySchema?: SchemaChoice | null
  readonly valueSchema?: SchemaChoice | null
  readonly headers: readonly { readonly name: string; readonly value: string | null }[]
}

export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

/** The progress of a redrive, which copies selected records from a source topic to a target topic. */
export interface RedriveProgress {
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
  readonly rejected: RecordPosition | null
  /** Source offsets scanned, and offsets to scan. */
  readonly done: number
  readonly total: number
  /** Resumes the redrive on any broker. Every cursor of a redrive stays valid, and none causes duplicates. */
  readonly cursor: string
  readonly isAll: boolean
}

export type RedriveLine = RedriveProgress | { readonly problem: string }

/** The body of a redrive request. */
export interface RedriveBody {
  readonly cursor?: string
  readonly skip?: RecordPosition
  /** The response ends at the first checkpoint after this time. */
  readonly durationMs?: number
}
