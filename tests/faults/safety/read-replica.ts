// Reads one replica from its log start to its last stable offset, as a read_committed consumer does.
import { crc32c } from '@streambus/base'
import { fetchApi } from '@streambus/protocol'
import { CRC_START, HEADER_BYTES, isControl, isTransactional, readRecords } from '@streambus/protocol/records'
import type { Connection } from '@streambus/wire-client'
import { holds } from '../../sim/kit/violation.ts'
import { errorName, labelOf, type PartitionRef } from './session.ts'

const FETCH_BYTES = 1 << 20
/** Positions in a batch header. */
const AT = { length: 8, magic: 16, crc: 17, lastOffsetDelta: 23, producerId: 43 }

export interface ReadRecord {
  readonly offset: number
  readonly key: string | null
  readonly value: string | null
  /** The value of the first header. */
  readonly id: string | null
}

export interface ReplicaView {
  readonly records: readonly ReadRecord[]
  readonly startOffset: number
  /** The first offset that the responses have not covered. */
  readonly endOffset: number
  /** Why the read ended before the high watermark; null if it did not. */
  readonly problem: string | null
}

export interface ReadOptions {
  /** Default: the log start. */
  readonly fromOffset?: number
  /** If set, only the leader of this epoch serves the read. By default a follower does too. */
  readonly leaderEpoch?: number
  /** Called with each batch, also with markers and aborted batches. */
  readonly onBatch?: (batch: Buffer) => void
}

/** Throws Violation for a corrupt or undecided batch, and rejects if the connection fails. */
export async function readReplica(
  connection: Connection,
  of: PartitionRef,
  { fromOffset = 0, leaderEpoch = -1, onBatch }: ReadOptions = {}
): Promise<ReplicaView> {
  const records: ReadRecord[] = []
  let [startOffset, endOffset] = [fromOffset, fromOffset]
  const view = (problem: string | null): ReplicaView => ({ records, startOffset, endOffset, problem })
  // Followers serve consumers that have a rack (KIP-392).
  const rackId = leaderEpoch < 0 ? 'any' : ''
  for (;;) {
    const wanted = { partition: of.index, fetchOffset: endOffset, currentLeaderEpoch: leaderEpoch }
    const topics = [{ topicId: of.topic.id, partitions: [{ ...wanted, partitionMaxBytes: FETCH_BYTES }] }]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: FETCH_BYTES, isolationLevel: 1, rackId, topics }
    const part = (await connection.send(fetchApi, request, { version: 13 })).responses[0]?.partitions[0]
    const error = errorName(part?.errorCode)
    if (part === undefined) return view(error)
    if (error === 'OFFSET_OUT_OF_RANGE' && endOffset === startOffset && part.logStartOffset > endOffset) {
      startOffset = endOffset = part.logStartOffset
      continue
    }
    if (error !== 'NONE') return view(error)
    const where = `${labelOf(of)} on ${connection.address.host}:${connection.address.port}`
    const batches = checkedBatches(part.records ?? Buffer.alloc(0), where)
    for (const batch of batches) onBatch?.(batch)
    const before = endOffset
    for (const record of committedIn(batches, part.abortedTransactions ?? []))
      if (record.offset >= before) records.push(record)
    const last = batches.at(-1)
    if (last !== undefined) endOffset = lastOffsetOf(last) + 1
    holds(last === undefined || endOffset > before, 'CORRUPT', () => `${where} served batches below ${before}`)
    const isStable = last === undefined || Number(last.readBigInt64BE(0)) < part.lastStableOffset
    holds(isStable, 'LAST_STABLE_OFFSET', () => `${where} served undecided records from ${part.lastStableOffset} on`)
    if (endOffset >= part.highWatermark) return view(null)
    if (endOffset >= part.lastStableOffset) return view(`a transaction is open at ${part.lastStableOffset}`)
    if (last === undefined) return view(`no records at ${endOffset}, below the high watermark ${part.highWatermark}`)
  }
}

/** Splits and validates the batches. Omits an incomplete batch at the end of the response. */
function checkedBatches(bytes: Buffer, where: string): Buffer[] {
  const batches: Buffer[] = []
  for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
    const end = at + AT.length + 4 + bytes.readInt32BE(at + AT.length)
    if (end > bytes.length && at > 0) break
    const batch = bytes.subarray(at, Math.max(at, end))
    const isWhole = end <= bytes.length && batch.length >= HEADER_BYTES && batch[AT.magic] === 2
    const isValid = isWhole && crc32c(batch.subarray(CRC_START)) === batch.readUInt32BE(AT.crc)
    holds(isValid, 'CORRUPT', () => `${where} served a corrupt batch at offset ${bytes.readBigInt64BE(at)}`)
    batches.push(batch)
    at = end
  }
  return batches
}

function* committedIn(
  batches: readonly Buffer[],
  aborted: readonly { readonly producerId: number; readonly firstOffset: number }[]
): Generator<ReadRecord> {
  const pending = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset)
  const aborting = new Set<number>()
  for (const batch of batches) {
    const producerId = Number(batch.readBigInt64BE(AT.producerId))
    while (pending[0] !== undefined && pending[0].firstOffset <= lastOffsetOf(batch))
      aborting.add(pending.shift()?.producerId ?? -1)
    const isMarker = isControl(batch, 0)
    if (!isMarker && isTransactional(batch, 0) && aborting.has(producerId)) continue
    for (const { offset, key, value, headers } of readRecords(batch)) {
      // The key of a marker is a version and a type; type 0 is ABORT.
      if (isMarker && key?.[3] === 0) aborting.delete(producerId)
      if (!isMarker) yield { offset, key: textOf(key), value: textOf(value), id: textOf(headers[0]?.value ?? null) }
    }
  }
}

function lastOffsetOf(batch: Buffer): number {
  return Number(batch.readBigInt64BE(0)) + batch.readInt32BE(AT.lastOffsetDelta)
}

function textOf(bytes: Buffer | null): string | null {
  return bytes === null ? null : bytes.toString('latin1')
}
