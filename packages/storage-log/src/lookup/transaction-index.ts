// The aborted transactions of a segment: the checksummed `.txnindex` file format, and lookups by batch.
import { crc32c } from '@streambus/base'
import type { StoredBatch } from '../segment/stored-batch.ts'

const ENTRY_BYTES = 34
const FOOTER_BYTES = 32
const VERSION = 0

/** One aborted transaction of a partition (KIP-98): consumers with read_committed drop its records. */
export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker. */
  readonly lastOffset: number
  /** The last stable offset right after the marker. Transactions that end later all begin at or above it. */
  readonly lastStableOffset: number
}

/** The footer of `.txnindex`. It summarizes the segment below `endOffset`, which saves a scan. */
export interface IndexFooter {
  readonly endOffset: number
  /** The largest timestamp of the summarized batches, or −1 if none has one. */
  readonly maxTimestampMs: number
  /** The last offset of the first batch with that timestamp, or −1. */
  readonly maxTimestampOffset: number
  /** The size of the data file up to `endOffset`. A shorter file has lost batches. */
  readonly logBytes: number
}

export interface TransactionIndexFile {
  /** The transactions that were aborted by markers below `footer.endOffset`, by marker offset. */
  readonly aborted: readonly AbortedTransaction[]
  readonly footer: IndexFooter
}

/**
 * File `<base offset>.txnindex`: Kafka's entries, big-endian (int16 version 0, int64 producer id, int64 first offset,
 * int64 last offset, int64 last stable offset), then our footer: int64 end offset, int64 maximum timestamp, int64 its
 * offset, int32 size of the data file, uint32 CRC-32C of everything before it. A missing entry would show aborted
 * records to consumers, so the file is trusted only with a valid footer. The footer is shorter than an entry, and
 * Kafka's readers ignore it.
 */
export function encodeTransactionIndex({ aborted, footer }: TransactionIndexFile): Buffer {
  const bytes = Buffer.allocUnsafe(aborted.length * ENTRY_BYTES + FOOTER_BYTES)
  let position = 0
  for (const entry of aborted) {
    position = bytes.writeInt16BE(VERSION, position)
    position = bytes.writeBigInt64BE(BigInt(entry.producerId), position)
    position = bytes.writeBigInt64BE(BigInt(entry.firstOffset), position)
    position = bytes.writeBigInt64BE(BigInt(entry.lastOffset), position)
    position = bytes.writeBigInt64BE(BigInt(entry.lastStableOffset), position)
  }
  position = bytes.writeBigInt64BE(BigInt(footer.endOffset), position)
  position = bytes.writeBigInt64BE(BigInt(footer.maxTimestampMs), position)
  position = bytes.writeBigInt64BE(BigInt(footer.maxTimestampOffset), position)
  position = bytes.writeInt32BE(footer.logBytes, position)
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, position)), position)
  return bytes
}

/** Decodes a `.txnindex` file. Returns null if it is incomplete or fails its checksum. */
export function decodeTransactionIndex(bytes: Buffer): TransactionIndexFile | null {
  const footerAt = bytes.length - FOOTER_BYTES
  if (footerAt < 0 || footerAt % ENTRY_BYTES !== 0) return null
  const crcAt = bytes.length - 4
  if (bytes.readUInt32BE(crcAt) !== crc32c(bytes.subarray(0, crcAt))) return null
  const aborted: AbortedTransaction[] = []
  for (let position = 0; position < footerAt; position += ENTRY_BYTES) {
    aborted.push({
      producerId: Number(bytes.readBigInt64BE(position + 2)),
      firstOffset: Number(bytes.readBigInt64BE(position + 10)),
      lastOffset: Number(bytes.readBigInt64BE(position + 18)),
      lastStableOffset: Number(bytes.readBigInt64BE(position + 26))
    })
  }
  const footer = {
    endOffset: Number(bytes.readBigInt64BE(footerAt)),
    maxTimestampMs: Number(bytes.readBigInt64BE(footerAt + 8)),
    maxTimestampOffset: Number(bytes.readBigInt64BE(footerAt + 16)),
    logBytes: bytes.readInt32BE(footerAt + 24)
  }
  return { aborted, footer }
}

/** Aborted transactions by producer. */
export class AbortedRanges {
  /** Each list is sorted by marker offset, and so also by first offset: a producer has one transaction at a time. */
  readonly #byProducer: Map<number, AbortedTransaction[]>

  /** Ignores transactions whose marker is at or above `untilOffset`. */
  constructor(transactions: readonly AbortedTransaction[], untilOffset: number) {
    const completedTransactions = transactions.filter(({ lastOffset }) => lastOffset < untilOffset)
    this.#byProducer = Map.groupBy(completedTransactions, ({ producerId }) => producerId)
  }

  has({ producerId, baseOffset }: StoredBatch): boolean {
    const transactions = this.#byProducer.get(producerId)
    if (transactions === undefined) return false
    let low = 0
    let high = transactions.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((transactions[middle] as AbortedTransaction).lastOffset < baseOffset) low = middle + 1
      else high = middle
    }
    return (transactions[low]?.firstOffset ?? Number.POSITIVE_INFINITY) <= baseOffset
  }
}
