// Writes to one partition in order, one batch at a time. Requests that arrive meanwhile share the next batch.
import { afterTurn } from '@streambus/base/scheduling'
import type { Failure, GatewayHost, PartitionName } from '../host.ts'
import { HttpError, writeError } from '../http-error.ts'
import { batchOf, type Part } from './parts.ts'

/** Larger batches would only delay their first request. */
const SHARED_BATCH_BYTES_MAX = 1024 * 1024

export interface StoredPart {
  readonly baseOffset: number
  readonly isDuplicate: boolean
}

interface WaitingPart {
  readonly part: Part
  readonly settle: (result: StoredPart | HttpError) => void
}

/** Either all parts of a queue have an id, or none has, because only a batch with ids can be retried safely. */
export class PartitionQueue {
  readonly #host: GatewayHost
  readonly #name: PartitionName
  readonly #onIdle: () => void
  #waiting: WaitingPart[] = []

  /** The queue starts at the end of this event loop turn. It must not be used after `onIdle`. */
  constructor(host: GatewayHost, name: PartitionName, onIdle: () => void) {
    this.#host = host
    this.#name = name
    this.#onIdle = onIdle
    afterTurn(host.clock, () => void this.#run())
  }

  add(part: Part): Promise<StoredPart | HttpError> {
    return new Promise(settle => void this.#waiting.push({ part, settle }))
  }

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      const parts = this.#takeBatch()
      await this.#send(parts).catch((error: unknown) => {
        this.#host.reporter.failed(error)
        for (const { settle } of parts) settle(new HttpError('uncertain', 'an internal error; see the broker log'))
      })
    }
    this.#onIdle()
  }

  /** A batch ends before a repeated id, so that the leader finds the original. */
  #takeBatch(): WaitingPart[] {
    const ids = new Set<string>()
    let bytes = 0
    const end = this.#waiting.findIndex(({ part: { records, mark, batchBytesMax, bytes: partBytes } }, index) => {
      bytes += records === null ? Number.POSITIVE_INFINITY : partBytes
      const isRepeat = mark !== null && ids.size === ids.add(mark.id).size
      return index > 0 && (isRepeat || bytes > Math.min(batchBytesMax, SHARED_BATCH_BYTES_MAX))
    })
    return this.#waiting.splice(0, end < 0 ? this.#waiting.length : end)
  }

  async #send(parts: readonly WaitingPart[]): Promise<void> {
    const { partitions } = this.#host
    const { batch, mark } = (parts[0] as WaitingPart).part
    const request = { ...this.#name, batch: parts.length === 1 ? batch : batchOf(parts.map(({ part }) => part)) }
    const outcome = await (mark === null ? partitions.append(request) : partitions.appendOnce(request))
    if (outcome instanceof Error) return this.#fail(parts, outcome)
    const { baseOffset, duplicates } = typeof outcome === 'number' ? { baseOffset: outcome, duplicates: [] } : outcome
    const originals = new Map(duplicates.map(({ batchIndex, offset }) => [batchIndex, offset]))
    const unsentParts: WaitingPart[] = []
    let batchIndex = 0
    for (const waiting of parts) {
      const originalOffset = originals.get(batchIndex)
      if (originalOffset !== undefined) waiting.settle({ baseOffset: originalOffset, isDuplicate: true })
      else if (originals.size > 0) unsentParts.push(waiting)
      else waiting.settle({ baseOffset: baseOffset + batchIndex, isDuplicate: false })
      batchIndex += waiting.part.recordCount
    }
    if (unsentParts.length > 0) await this.#send(unsentParts)
  }

  async #fail(parts: readonly WaitingPart[], failure: Failure): Promise<void> {
    const { partition } = this.#name
    const error = writeError(partition, failure)
    // One request's invalid record must not fail the others, so halve the batch until that request is alone.
    if (!error.isRetriable && parts.length > 1) {
      const half = Math.ceil(parts.length / 2)
      await this.#send(parts.slice(0, half))
      return this.#send(parts.slice(half))
    }
    for (const { settle } of parts) settle(error)
    if (!error.isRetriable) return
    // The waiting requests would each wait for the same timeout.
    const { errorName, message } = failure
    const unsentError = writeError(partition, { name: failure.name, errorName, message, isUncertain: false })
    for (const { settle } of this.#waiting.splice(0)) settle(unsentError)
  }
}
