// Compares a segment's `.txnindex` file with the abort markers in its batches.
import { crc32c, type Disk, withFile } from '@streambus/base'
import { readInt64Rounded } from '@streambus/protocol/records'
import type { AbortedTransaction, IndexFooter } from '../lookup/transaction-index.ts'
import { EntryReader } from './entry-reader.ts'
import type { AddIssue } from './report.ts'

export const TRANSACTION_ENTRY_BYTES = 34
export const TRANSACTION_SEAL_BYTES = 32
const CRC_CHUNK_BYTES = 256 * 1024

export interface TransactionSeal extends IndexFooter {
  readonly crc: number
  /** CRC computed from the preceding bytes. */
  readonly computedCrc: number
}

/**
 * Reads the footer (seal) that StreamBus appends to `.txnindex`. Null if absent, as in Kafka's files. Throws DiskError.
 */
export function readTransactionSeal(disk: Disk, path: string): TransactionSeal | null {
  return withFile(disk, path, { readOnly: true }, file => {
    const fileBytes = file.sizeBytes()
    if (fileBytes % TRANSACTION_ENTRY_BYTES !== TRANSACTION_SEAL_BYTES) return null
    const footer = Buffer.alloc(TRANSACTION_SEAL_BYTES)
    file.read(footer, fileBytes - TRANSACTION_SEAL_BYTES)
    const chunk = Buffer.allocUnsafe(Math.min(CRC_CHUNK_BYTES, fileBytes))
    let crc = 0
    for (let position = 0; position < fileBytes - 4; position += chunk.length) {
      const part = chunk.subarray(0, Math.min(chunk.length, fileBytes - 4 - position))
      crc = crc32c(part.subarray(0, file.read(part, position)), crc)
    }
    return {
      endOffset: readInt64Rounded(footer, 0),
      maxTimestampMs: readInt64Rounded(footer, 8),
      maxTimestampOffset: readInt64Rounded(footer, 16),
      logBytes: footer.readInt32BE(24),
      crc: footer.readUInt32BE(28),
      computedCrc: crc
    }
  })
}

export interface TransactionCheckOptions {
  readonly disk: Disk
  readonly path: string
  readonly addIssue: AddIssue
  /** The offset at which the replay began. Transactions opened before it are unknown. */
  readonly knownFrom: number
  /** Whether the segment was complete and flushed before the last shutdown. */
  readonly isFlushed: boolean
}

/** Compares the transaction index of a segment with the abort markers in it, as a replay of the log finds them. */
export class TransactionIndexCheck {
  readonly #options: TransactionCheckOptions
  readonly reader: EntryReader
  readonly #footer: TransactionSeal | null
  #lastMarker = -1

  /** Throws DiskError. */
  constructor(options: TransactionCheckOptions) {
    const { disk, path, addIssue } = options
    this.#options = options
    this.#footer = readTransactionSeal(disk, path)
    const footerBytes = this.#footer === null ? 0 : TRANSACTION_SEAL_BYTES
    this.reader = new EntryReader(disk, { path, entryBytes: TRANSACTION_ENTRY_BYTES, footerBytes }, addIssue)
    if (this.#footer !== null && this.#footer.crc !== this.#footer.computedCrc) {
      const { crc, computedCrc } = this.#footer
      this.reader.reportMismatch(`CRC is ${crc}, but the computed CRC is ${computedCrc}`, this.reader.fileBytes - 4)
    }
    this.#advance()
  }

  /**
   * Checks the index for an aborted transaction that the replay found. `isExact` means that the replay missed no batch.
   */
  checkAborted(transaction: AbortedTransaction, isExact: boolean): void {
    while (!this.reader.isAtEnd && this.#markerOffset < transaction.lastOffset) this.#skipUnmatchedEntry(isExact)
    if (this.reader.isAtEnd || this.#markerOffset > transaction.lastOffset) {
      const isCoveredByFooter = this.#footer === null || transaction.lastOffset < this.#footer.endOffset
      if (isExact && isCoveredByFooter) this.#reportMissingEntry(transaction)
      return
    }
    if (isExact) this.#compare(transaction)
    this.#advance()
  }

  /** Called after the segment's last batch, to check the remaining entries and the footer. */
  end(segment: { endOffset: number; maxTimestampMs: number; nextBaseOffset: number; isExact: boolean }): void {
    while (!this.reader.isAtEnd) this.#skipUnmatchedEntry(segment.isExact)
    if (this.#footer !== null) this.#checkFooter(this.#footer, segment)
  }

  get #markerOffset(): number {
    return readInt64Rounded(this.reader.bytes, 18)
  }

  #checkFooter(
    footer: TransactionSeal,
    segment: { endOffset: number; maxTimestampMs: number; nextBaseOffset: number }
  ): void {
    const { isFlushed, addIssue } = this.#options
    const position = this.reader.fileBytes - TRANSACTION_SEAL_BYTES
    const endMax = Math.max(segment.endOffset, segment.nextBaseOffset)
    if (footer.endOffset > endMax) {
      const code = isFlushed ? 'lost-records' : 'bad-index'
      const message = `it was written when the log ended at offset ${footer.endOffset}; the batches end at ${endMax}`
      addIssue('damage', code, position, message)
    } else if (footer.endOffset >= segment.endOffset && footer.maxTimestampMs !== segment.maxTimestampMs) {
      const message = `maximum timestamp ${footer.maxTimestampMs}, but the batches have ${segment.maxTimestampMs}`
      addIssue('damage', 'bad-index', position + 8, message)
    }
  }

  #compare(transaction: AbortedTransaction): void {
    const { bytes } = this.reader
    const producerId = readInt64Rounded(bytes, 2)
    const firstOffset = readInt64Rounded(bytes, 10)
    const lastStableOffset = readInt64Rounded(bytes, 26)
    // Accept any offset below the start of the replay: it may belong to a transaction that began before then.
    const { knownFrom } = this.#options
    const isFirstOffsetValid = firstOffset === transaction.firstOffset || (knownFrom > 0 && firstOffset < knownFrom)
    const isStableOffsetValid =
      lastStableOffset === transaction.lastStableOffset || (knownFrom > 0 && lastStableOffset < knownFrom)
    if (producerId === transaction.producerId && isFirstOffsetValid && isStableOffsetValid) return
    const entry = `producer ${producerId}, offsets ${firstOffset} … ${transaction.lastOffset}, last stable ${lastStableOffset}`
    const batches = `producer ${transaction.producerId}, ${transaction.firstOffset} …, last stable ${transaction.lastStableOffset}`
    this.reader.reportMismatch(`the entry has ${entry}, but the batches have ${batches}`)
  }

  #reportMissingEntry(transaction: AbortedTransaction): void {
    const message = `the transaction of producer ${transaction.producerId} that was aborted at offset ${transaction.lastOffset} is missing`
    this.reader.reportMismatch(message)
  }

  #skipUnmatchedEntry(isExact: boolean): void {
    const firstOffset = readInt64Rounded(this.reader.bytes, 10)
    if (isExact && firstOffset >= this.#options.knownFrom) {
      this.reader.reportMismatch(`no transaction was aborted at offset ${this.#markerOffset}`)
    }
    this.#advance()
  }

  #advance(): void {
    if (!this.reader.next()) return
    const version = this.reader.bytes.readInt16BE(0)
    if (version !== 0) this.reader.reportMismatch(`version ${version}, only 0 can be read`)
    const marker = this.#markerOffset
    if (marker <= this.#lastMarker) this.reader.reportMismatch('the entry is not greater than the previous entry')
    this.#lastMarker = marker
  }
}
