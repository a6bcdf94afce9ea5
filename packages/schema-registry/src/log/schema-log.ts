// The registry's interface to its topic, which is all that this package needs from the broker.

export const SCHEMAS_TOPIC = '_schemas'

export interface StoredRecord {
  readonly offset: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly timestampMs: number
}

export interface NewRecord {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

/** The log end that a writer last saw. `append` uses it to detect concurrent writes. */
export interface LogPosition {
  readonly incarnation: string
  readonly endOffset: number
}

/** The `_schemas` topic. Every member throws SchemaLogError while the topic exists but is unavailable. */
export interface SchemaLog {
  /** Changes when the topic is recreated or gets a new leader. The registry then reads it from the start. */
  readonly incarnation: string
  /** The end of the committed records; 0 if the topic does not exist. Read for every request, so it must be cheap. */
  readonly endOffset: number
  /** Passes each committed record from an offset to `onRecord`, in order; resolves with the next offset. */
  read(fromOffset: number, onRecord: (record: StoredRecord) => void): Promise<number>
  /** Waits until all records now in the leader's log are committed, including those of writes that timed out. */
  settle?(): Promise<void>
  /**
   * Resolves when the records are committed, as one batch; creates the topic if there is none. Throws WriterFenced and
   * appends nothing unless the log, uncommitted records included, ends at `expected`.
   */
  append(records: readonly NewRecord[], expected?: LogPosition): Promise<void>
}

/** The topic is unavailable. With `isTooLarge` the error is not retriable. */
export class SchemaLogError extends Error {
  override readonly name = 'SchemaLogError'
  readonly isTooLarge: boolean

  constructor(message: string, isTooLarge = false) {
    super(message)
    this.isTooLarge = isTooLarge
  }
}

/** The log changed after the writer read it. The writer may catch up and retry. */
export class WriterFenced extends SchemaLogError {
  constructor() {
    super('the writer was fenced by a concurrent write or a leader change')
  }
}
