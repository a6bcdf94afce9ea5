// The topic that holds the registry: all that this package asks of the broker around it.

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

/** The end of the log as a writer read it. */
export interface LogPosition {
  readonly incarnation: string
  readonly endOffset: number
}

/** All of it throws SchemaLogError while the topic is there and cannot be used. */
export interface SchemaLog {
  /** Changes when the topic is recreated or gets a new leader. The registry then reads it from the start. */
  readonly incarnation: string
  /** Where the committed records end; 0 while there is no topic. Asked before every request: it costs nothing. */
  readonly endOffset: number
  /** Hands over every committed record from an offset on, in order; resolves with the offset behind the last one. */
  read(fromOffset: number, onRecord: (record: StoredRecord) => void): Promise<number>
  /** Resolves when every record that the leader has now is committed, such as that of a write that timed out. */
  settle?(): Promise<void>
  /**
   * Resolves when the records are committed, as one batch; creates the topic if there is none. Throws WriterFenced and
   * appends nothing unless the log, uncommitted records included, ends at `expected`.
   */
  append(records: readonly NewRecord[], expected?: LogPosition): Promise<void>
}

/** The topic cannot be used: `isTooLarge` when there is no point in trying again. */
export class SchemaLogError extends Error {
  override readonly name = 'SchemaLogError'
  readonly isTooLarge: boolean

  constructor(message: string, isTooLarge = false) {
    super(message)
    this.isTooLarge = isTooLarge
  }
}

/** The writer decided without knowing the whole log. It may read the log and decide again. */
export class WriterFenced extends SchemaLogError {
  constructor() {
    super('another write or a leader change came first')
  }
}
