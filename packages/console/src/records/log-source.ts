// LogSource, a synchronous interface to local logs that is part of the published API, and its adapter to RecordStore.
import type {
  AppendRequest,
  AppendResult,
  Batches,
  NewRecord,
  ProducerPosition,
  ReadRequest,
  RecordStore,
  UncommittedTransaction
} from './record-store.ts'

const READ_BYTES = 256 * 1024

export interface ReadBatches {
  /** Whole batches, the first of which contains the requested offset. Null if there is nothing to read. */
  readonly buffer: Buffer | null
  readonly nextOffset: number
  release(): void
}

/** One partition. Its methods throw when the log cannot be read. */
export interface PartitionLog {
  readonly startOffset: number
  /** The high watermark. */
  readonly endOffset: number
  /** The last stable offset. */
  readonly stableOffset: number
  /** The aborted and open transactions with records in [fromOffset, untilOffset). */
  uncommitted(fromOffset: number, untilOffset: number): readonly UncommittedTransaction[]
  /** The first offset at or after a time, or null if there is none. */
  offsetAt(timeMs: number): number | null
  read(fromOffset: number, bytesMax: number): ReadBatches
}

export interface LogSource {
  /** Null if the topic does not exist. */
  partitionCount(topic: string): number | null
  /** Returns the partition's log, or the reason why the partition is unavailable. */
  partition(topic: string, index: number): PartitionLog | string
  /** Resolves with the offset once the record is committed. */
  append(topic: string, index: number, record: NewRecord): Promise<number>
}

/** A LogSource has no producer state, so the adapter keeps it: a redrive can resume only in the same process. */
export function recordStoreOf(source: LogSource | RecordStore): RecordStore {
  if ('offsets' in source) return source
  const positions = new Map<string, ProducerPosition>()
  let lastProducerId = 0
  return {
    partitionCount: topic => source.partitionCount(topic),
    offsets: async (topic, partitions, { timeMs = null } = {}) =>
      partitions.map(index => {
        const log = source.partition(topic, index)
        if (typeof log === 'string') return log
        const timestampOffset = timeMs === null ? null : log.offsetAt(timeMs)
        const { startOffset: logStartOffset, endOffset: highWatermark, stableOffset: lastStableOffset } = log
        return { logStartOffset, highWatermark, lastStableOffset, timestampOffset }
      }),
    read: async request => read(source, request),
    readBack: async (topic, partition, fromOffset) => read(source, { topic, partition, fromOffset }),
    newProducerId: async () => ++lastProducerId,
    append: request => append(source, request, positions),
    producerPositions: async (topic, partitions, producerId) =>
      partitions.map(index => positions.get(`${producerId} ${topic} ${index}`) ?? null),
    producerExpirationMs: () => Number.POSITIVE_INFINITY
  }
}

function read(source: LogSource, request: Omit<ReadRequest, 'isReadCommitted'>): Batches | string {
  const log = source.partition(request.topic, request.partition)
  if (typeof log === 'string') return log
  const fromOffset = Math.max(request.fromOffset, log.startOffset)
  const result = log.read(fromOffset, READ_BYTES)
  const { nextOffset } = result
  const batches = Buffer.from(result.buffer ?? [])
  result.release()
  return { batches, nextOffset, logStartOffset: log.startOffset, uncommitted: log.uncommitted(fromOffset, nextOffset) }
}

async function append(
  source: LogSource,
  { topic, partition, records, producer }: AppendRequest,
  positions: Map<string, ProducerPosition>
): Promise<AppendResult> {
  let lastOffset = -1
  try {
    for (const [recordIndex, record] of records.entries()) {
      lastOffset = await source.append(topic, partition, record)
      if (producer === null) continue
      const position = { lastSequence: producer.baseSequence + recordIndex, lastOffset }
      positions.set(`${producer.producerId} ${topic} ${partition}`, position)
    }
  } catch (error) {
    return { kind: 'unconfirmed', reason: (error as Error).message }
  }
  return { kind: 'written', baseOffset: lastOffset - records.length + 1 }
}
