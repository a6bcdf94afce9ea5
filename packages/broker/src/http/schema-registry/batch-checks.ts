// Rejects batches whose records lack a schema id of their subject, or do not match that schema.
import { assert, type Clock } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import { Errors } from '@streambus/protocol'
import {
  type BatchRecord,
  computeCrc,
  DecompressedTooLarge,
  InvalidRecordError,
  type RecordError,
  readCrc,
  readRecords
} from '@streambus/protocol/records'
import type { RecordCheck, SchemaTask } from '@streambus/schema-registry'
import type { SchemaRules } from '../../config/topic.ts'

/** Larger batches are validated asynchronously, over several event loop turns. */
const SYNC_BYTES_MAX = 64 * 1024
/** If synchronous validation of a batch takes longer than this, it is abandoned and repeated asynchronously. */
const SYNC_MS_MAX = 20
const DECOMPRESSED_BYTES_MAX = 16 * 1024 * 1024
/** How long asynchronous validation runs before it yields to the event loop. */
const SLICE_MS = 5
/** Limits the record errors in one response, which should not be larger than its request. */
const ERRORS_MAX = 1000

export interface BatchChecksOptions {
  readonly clock: Clock
  /** Returns the record validator, or null until the registry is loaded and has caught up with `_schemas`. */
  readonly checkNow: () => RecordCheck | null
  /** False if another broker may have just registered a schema that `checkNow` does not know yet. */
  readonly isLatest: () => boolean
  /** Resolves with the record validator. Rejects if the registry is unavailable. */
  readonly check: () => Promise<RecordCheck>
  /** Validates large and costly records. If null, they are validated on the event loop. */
  readonly worker: { run(task: SchemaTask): Promise<readonly string[]> } | null
  readonly reporter: BatchChecksReporter
}

export interface BatchChecksReporter {
  batchChecked(topic: string, isValid: boolean): void
}

export class BatchChecks {
  readonly #options: BatchChecksOptions

  constructor(options: BatchChecksOptions) {
    this.#options = options
  }

  checkNow(topic: string, rules: SchemaRules, batch: Buffer): boolean {
    const check = batch.length > SYNC_BYTES_MAX ? null : this.#options.checkNow()
    if (check === null) return false
    const errors: RecordError[] = []
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + SYNC_MS_MAX
    for (const { index, name, field } of fieldsOf({ topic, rules, batch })) {
      if (clock.monotonicMs() >= deadlineMs) return false
      const problem = this.#problemOrTask(check, field)
      if (problem === null) continue
      if (typeof problem !== 'string') return false
      if (errors.push({ index, message: `${name}: ${problem}` }) === ERRORS_MAX) break
    }
    if (errors.length > 0 && !this.#options.isLatest()) return false
    this.#reportResult(topic, errors)
    return true
  }

  async checkLater(topic: string, rules: SchemaRules, batch: Buffer): Promise<void> {
    const errors: RecordError[] = []
    const check = await this.#options.check().catch((error: Error) => {
      throw new InvalidRecordError(Errors.KAFKA_STORAGE_ERROR, `its schemas cannot be read: ${error.message}`)
    })
    const pause = timeSlicer(this.#options.clock, SLICE_MS)
    for (const { index, name, field } of fieldsOf({ topic, rules, batch })) {
      const nextTurn = pause()
      if (nextTurn !== null) await nextTurn
      const result = this.#problemOrTask(check, field)
      const problem = result === null || typeof result === 'string' ? result : await this.#run(result)
      if (problem !== null && errors.push({ index, message: `${name}: ${problem}` }) === ERRORS_MAX) break
    }
    this.#reportResult(topic, errors)
  }

  #problemOrTask(check: RecordCheck, field: CheckedField): string | SchemaTask | null {
    return this.#options.worker === null ? check.problemOf(field) : check.problemOrTask(field)
  }

  async #run(task: SchemaTask): Promise<string | null> {
    const { worker } = this.#options
    assert(worker !== null, 'only a broker with a worker thread gets tasks')
    const [problem = null] = await worker.run(task).catch((error: Error) => {
      throw new InvalidRecordError(Errors.KAFKA_STORAGE_ERROR, `its records could not be validated: ${error.message}`)
    })
    return problem
  }

  #reportResult(topic: string, errors: readonly RecordError[]): void {
    const [firstError] = errors
    this.#options.reporter.batchChecked(topic, firstError === undefined)
    if (firstError === undefined) return
    const count = errors.length === ERRORS_MAX ? `${ERRORS_MAX} or more` : String(errors.length)
    const message = `${count} of its records do not match the schema that the topic requires; record ${firstError.index}: ${firstError.message}`
    throw new InvalidRecordError(Errors.INVALID_RECORD, message, errors)
  }
}

interface CheckedBatch {
  readonly topic: string
  readonly rules: SchemaRules
  readonly batch: Buffer
}

type CheckedField = Parameters<RecordCheck['problemOf']>[0]

interface BatchField {
  readonly index: number
  readonly name: 'key' | 'value'
  readonly field: CheckedField
}

function* fieldsOf({ topic, rules, batch }: CheckedBatch): Generator<BatchField, void> {
  for (const [index, record] of recordsOf(batch).entries()) {
    for (const name of ['key', 'value'] as const) {
      const bytes = record[name]
      // Null is always accepted, so that tombstones remain possible.
      if (rules[name] === 'none' || bytes === null) continue
      const header = record.headers.find(({ key }) => key === `__${name}_schema_id`)?.value ?? null
      const field = { subject: `${topic}-${name}`, bytes, header, checksPayload: rules[name] === 'payload' }
      yield { index, name, field }
    }
  }
}

/** Decodes the records. Returns none for a malformed batch, which the log then rejects with a more precise error. */
function recordsOf(batch: Buffer): readonly BatchRecord[] {
  if (readCrc(batch, 0) !== computeCrc(batch, 0, batch.length)) return []
  try {
    return readRecords(batch, { decompressedBytesMax: DECOMPRESSED_BYTES_MAX })
  } catch (error) {
    // MESSAGE_TOO_LARGE makes producers split the batch and retry.
    if (error instanceof DecompressedTooLarge) throw new InvalidRecordError(Errors.MESSAGE_TOO_LARGE, error.message)
    return []
  }
}
