// The aborted transactions of a segment: the checksummed `.txnindex` file format, and lookups by batch.
import { crc32c } from '@streambus/base'
import type { StoredBatch } from '../segment/stored-batch.ts'

const ENTRY_BYTES = 34
const SEAL_BYTES = 32
const VERSION = 0

/** One aborted transaction of a partition (KIP-98): consumers with read_committed drop its records. */
export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker. */
  readonly lastOffset: number
  /** The last stable offset right after the marker: no transaction that ends later began below it. */
  readonly lastStableOffset: number
}

/** The footer of `.txnindex`, also called its seal. It summarizes the segment below `endOffset`, which saves a scan. */
export interface IndexSeal {
  readonly endOffset: number
  /** The largest timestamp of the summarized batches, or −1 if none has one. */
  readonly maxTimestampMs: number
  /** The last offset of the first batch with that timestamp, or −1. */
  readonly maxTimestampOffset: number
  /** The size of the data file up to `endOffset`. A shorter file has lost batches. */
  readonly logBytes: number
}

export interface TransactionIndexFile {
  /** The transactions that were aborted by markers below `seal.endOffset`, by marker offset. */
  readonly aborted: readonly AbortedTransaction[]
  readonly seal: IndexSeal
}

/**
 * File `<base offset>.txnindex`: Kafka's entries, big-endian (int16 version 0, int64 producer id, int64 first offset,
 * int64 last offset, int64 last stable offset), then our footer: int64 end offset, int64 maximum timestamp, int64 its
 * offset, int32 size of the data file, uint32 CRC-32C of everything before it. A missing entry would show aborted
 * records to consumers, so the file is trusted only with a valid footer. The footer is shorter than an entry, and
 * Kafka's readers ignore it.
 */
export function encodeTransactionIndex({ aborted, seal }: TransactionIndexFile): Buffer {
  const bytes = Buffer.allocUnsafe(aborted.length * ENTRY_BYTES + SEAL_BYTES)
  let at = 0
  for (const entry of aborted) {
    at = bytes.writeInt16BE(VERSION, at)
    at = bytes.writeBigInt64BE(BigInt(entry.producerId), at)
    at = bytes.writeBigInt64BE(BigInt(entry.firstOffset), at)
    at = bytes.writeBigInt64BE(BigInt(entry.lastOffset), at)
    at = bytes.writeBigInt64BE(BigInt(entry.lastStableOffset), at)
  }
  at = bytes.writeBigInt64BE(BigInt(seal.endOffset), at)
  at = bytes.writeBigInt64BE(BigInt(seal.maxTimestampMs), at)
  at = bytes.writeBigInt64BE(BigInt(seal.maxTimestampOffset), at)
  at = bytes.writeInt32BE(seal.logBytes, at)
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, at)), at)
  return bytes
}

/** Null when the bytes are not a whole file with a valid index footer. */
export function decodeTransactionIndex(bytes: Buffer): TransactionIndexFile | null {
  const sealAt = bytes.length - SEAL_BYTES
  if (sealAt < 0 || sealAt % ENTRY_BYTES !== 0) return null
  const crcAt = bytes.length - 4
  if (bytes.readUInt32BE(crcAt) !== crc32c(bytes.subarray(0, crcAt))) return null
  const aborted: AbortedTransaction[] = []
  for (let at = 0; at < sealAt; at += ENTRY_BYTES) {
    aborted.push({
      producerId: Number(bytes.readBigInt64BE(at + 2)),
      firstOffset: Number(bytes.readBigInt64BE(at + 10)),
      lastOffset: Number(bytes.readBigInt64BE(at + 18)),
      lastStableOffset: Number(bytes.readBigInt64BE(at + 26))
    })
  }
  const seal = {
    endOffset: Number(bytes.readBigInt64BE(sealAt)),
    maxTimestampMs: Number(bytes.readBigInt64BE(sealAt + 8)),
    maxTimestampOffset: Number(bytes.readBigInt64BE(sealAt + 16)),
    logBytes: bytes.readInt32BE(sealAt + 24)
  }
  return { aborted, seal }
}

/** Aborted transactions by producer. */
export class AbortedRanges {
  /** Each list is sorted by marker offset, and so also by first offset: a producer has one transaction at a time. */
  readonly #byProducer = new Map<number, AbortedTransaction[]>()

  /** Ignores transactions whose marker is at or above `untilOffset`. */
  constructor(transactions: readonly AbortedTransaction[], untilOffset: number) {
    for (const transaction of transactions) {
      if (transaction.lastOffset >= untilOffset) continue
      const mine = this.#byProducer.get(transaction.producerId)
      if (mine === undefined) this.#byProducer.set(transaction.producerId, [transaction])
      else mine.push(transaction)
    }
  }

  has({ producerId, baseOffset }: StoredBatch): boolean {
    const mine = this.#byProducer.get(producerId)
    if (mine === undefined) return false
    let low = 0
    let high = mine.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((mine[middle] as AbortedTransaction).lastOffset < baseOffset) low = middle + 1
      else high = middle
    }
    return (mine[low]?.firstOffset ?? Number.POSITIVE_INFINITY) <= baseOffset
  }
}
