// Counts the records of a fetch response that are read from disk only while the response is being sent.
import type { ByteSource } from '@streambus/base'
import { RecordCounter } from '@streambus/protocol/records'

/** Wraps records that are read from disk while the response is sent, and reports each chunk to the metrics. */
export class MeteredRecords implements ByteSource {
  readonly length: number
  readonly #source: ByteSource
  readonly #onChunk: (records: number, bytes: number) => void
  readonly #counter = new RecordCounter()

  constructor(source: ByteSource, onChunk: (records: number, bytes: number) => void) {
    this.length = source.length
    this.#source = source
    this.#onChunk = onChunk
  }

  get isLastUser(): boolean {
    return this.#source.isLastUser
  }

  next(): Buffer {
    const chunk = this.#source.next()
    this.#onChunk(this.#counter.add(chunk), chunk.length)
    return chunk
  }

  release(): void {
    this.#source.release()
  }
}
