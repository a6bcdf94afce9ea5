// Validates large batches in a worker thread. Uploads have another thread, so that no producer waits for them.
import { WorkerThread } from '@streambus/base/node'
import { type BatchRules, InvalidRecordError } from '@streambus/protocol/records'
import { type LargeBatchValidator, type ValidatedBatch, validateLargeBatch } from './validate.ts'

/** A new thread may fail too, and each attempt to start one delays a batch. */
const FALLBACK_MS = 60_000

export interface ValidationTasks {
  validate(input: { readonly batch: Uint8Array; readonly rules: BatchRules }): Promise<ValidatedBatch>
}

/** If the thread fails, the validator calls `onFailure`, and validates on the event loop for a minute. */
export function workerValidator(onFailure: (error: Error) => void): LargeBatchValidator {
  const thread = new WorkerThread<ValidationTasks>({
    name: 'validation',
    url: new URL('./worker-main.ts', import.meta.url),
    errorOf(data) {
      if (!('recordErrors' in data)) return new Error(data.message)
      const { error, message, recordErrors } = data as unknown as InvalidRecordError
      return new InvalidRecordError(error, message, recordErrors)
    }
  })
  let fallbackUntilMs = Number.NEGATIVE_INFINITY
  return async (batch, rules, clock) => {
    if (clock.monotonicMs() < fallbackUntilMs) return validateLargeBatch(batch, rules, clock)
    try {
      const { checkedMaxTimestamp, recompressed: bytes } = await thread.call('validate', { batch, rules })
      // Structured cloning turns a Buffer into a Uint8Array.
      return { checkedMaxTimestamp, recompressed: bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length) }
    } catch (error) {
      if (error instanceof InvalidRecordError) throw error
      fallbackUntilMs = clock.monotonicMs() + FALLBACK_MS
      onFailure(error as Error)
      return validateLargeBatch(batch, rules, clock)
    }
  }
}
