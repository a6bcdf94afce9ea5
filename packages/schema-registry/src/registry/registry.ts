// The registry as a state machine over its topic. Every request first catches up with the log, and a write takes
// effect only when it is read back, so that all records are applied the same way.
import { errors } from '../errors.ts'
import { decodeRecord, encodeRecord, type WritePlan } from '../log/records.ts'
import { type SchemaLog, SchemaLogError, type StoredRecord, WriterFenced } from '../log/schema-log.ts'
import { RegistryState } from '../state.ts'
import { Catalogue } from './catalogue.ts'
import { conflictOf, type IdConflict, maxIdRecords } from './ids.ts'
import { ParsedSchemas } from './parsed-schemas.ts'
import { RecordCheck } from './record-check.ts'
import { RecordReader } from './record-reader.ts'
import type { RunTask } from './tasks.ts'

/** Called for a corrupt record, which is skipped. */
export type OnCorrupt = (offset: number, error: Error) => void

/** The maximum number of attempts of a write that is fenced by concurrent appends. */
const ATTEMPTS_MAX = 10

/** The state read from the log. It is discarded when the topic is recreated or gets a new leader. */
class View {
  readonly incarnation: string
  readonly state = new RegistryState()
  nextOffset = 0
  pendingRead: Promise<void> | null = null

  constructor(incarnation: string) {
    this.incarnation = incarnation
  }
}

export class Registry {
  readonly schemas = new ParsedSchemas()
  readonly #log: SchemaLog
  readonly #onCorrupt: OnCorrupt
  readonly #onConflict: (conflict: IdConflict) => void
  #view = new View('')
  #writeQueue: Promise<unknown> = Promise.resolve()

  constructor(log: SchemaLog, onCorrupt: OnCorrupt, onConflict: (conflict: IdConflict) => void = () => {}) {
    this.#log = log
    this.#onCorrupt = onCorrupt
    this.#onConflict = onConflict
  }

  /** The state with all committed records applied. */
  async state(): Promise<RegistryState> {
    try {
      return (await this.#catchUp()).state
    } catch (error) {
      if (!(error instanceof SchemaLogError)) throw error
      throw errors.store(`the topic _schemas cannot be read: ${error.message}`)
    }
  }

  async #catchUp(): Promise<View> {
    for (;;) {
      const { incarnation, endOffset } = this.#log
      if (this.#view.incarnation !== incarnation) this.#view = new View(incarnation)
      const view = this.#view
      if (view.nextOffset >= endOffset) return view
      view.pendingRead ??= this.#read(view).finally(() => {
        view.pendingRead = null
      })
      await view.pendingRead
    }
  }

  /** The validator for produced records. */
  async recordCheck(): Promise<RecordCheck> {
    return new RecordCheck(this.schemas, await this.state())
  }

  /** The synchronous form of `recordCheck`; null while the state is behind the log. */
  recordCheckNow(): RecordCheck | null {
    const { incarnation, nextOffset, state } = this.#view
    const isUpToDate = incarnation === this.#log.incarnation && nextOffset >= this.#log.endOffset
    return isUpToDate ? new RecordCheck(this.schemas, state) : null
  }

  /** The console's record decoder. */
  async recordReader(): Promise<RecordReader> {
    // Loaded on demand: the codec is large, and registry clients do not need it.
    const { protobufCodec } = await import('../codec/protobuf.ts')
    return new RecordReader(this.schemas, await this.state(), protobufCodec)
  }

  /** The console's view of subjects and versions. */
  async catalogue(run: RunTask | null = null): Promise<Catalogue> {
    return new Catalogue(this.schemas, await this.state(), run)
  }

  /**
   * Runs `planWrite` on the current state and appends its records. If the log has changed meanwhile, `planWrite` runs
   * again. Throws RegistryError.
   */
  write<T>(planWrite: (state: RegistryState) => WritePlan<T>): Promise<T> {
    const result = this.#writeQueue.then(() => this.#write(planWrite))
    this.#writeQueue = result.catch(() => undefined)
    return result
  }

  async #write<T>(planWrite: (state: RegistryState) => WritePlan<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#log.settle?.()
        const view = await this.#catchUp()
        const { records, result } = planWrite(view.state)
        if (records.length === 0) return result
        const batch = [...maxIdRecords(view.state, records), ...records].map(encodeRecord)
        await this.#log.append(batch, { incarnation: view.incarnation, endOffset: view.nextOffset })
        return result
      } catch (error) {
        if (error instanceof WriterFenced && attempt < ATTEMPTS_MAX) continue
        if (!(error instanceof SchemaLogError)) throw error
        if (error.isTooLarge) throw errors.tooLarge(`the schema is too large for the topic _schemas: ${error.message}`)
        throw errors.store(`the topic _schemas cannot be written: ${error.message}`)
      }
    }
  }

  async #read(view: View): Promise<void> {
    view.nextOffset = await this.#log.read(view.nextOffset, record => this.#apply(view, record))
  }

  #apply(view: View, storedRecord: StoredRecord): void {
    // Advance the offset now, so that the retry of a failed read does not apply this record twice.
    view.nextOffset = storedRecord.offset + 1
    try {
      const record = decodeRecord(storedRecord)
      if (record === null) return
      const conflict = conflictOf(view.state, record, storedRecord.offset)
      if (conflict !== null) this.#onConflict(conflict)
      view.state.apply(record, storedRecord.timestampMs)
    } catch (error) {
      this.#onCorrupt(storedRecord.offset, error as Error)
    }
  }
}
