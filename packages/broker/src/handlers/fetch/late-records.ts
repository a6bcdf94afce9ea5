// Counts the records of a fetch response that are read from disk only while the response is being sent.
import type { ByteSource } from '@streambus/base'
import { RecordCounter } from '@streambus/protocol/records'

/** Reports what goes to the consumer piece by piece, as it is read. */
export class LateRecords implements ByteSource {
  readonly length: number
  readonly #source: ByteSource
  readonly #onPiece: (records: number, bytes: number) => void
  readonly #counter = new RecordCounter()

  constructor(source: ByteSource, onPiece: (records: number, bytes: number) => void) {
    this.length = source.length
    this.#source = source
    this.#onPiece = onPiece
  }

  get isLastUser(): boolean {
    return this.#source.isLastUser
  }

  next(): Buffer {
    const piece = this.#source.next()
    this.#onPiece(this.#counter.add(piece), piece.length)
    return piece
  }

  release(): void {
    this.#source.release()
  }
}
