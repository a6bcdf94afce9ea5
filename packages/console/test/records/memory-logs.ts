// Partitions in memory, in batches as a log has them.
import { RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { type PartitionLog, recordStoreOf } from '../../src/records/log-source.ts'
import type { RecordStore } from '../../src/records/record-store.ts'

export interface TestRecord {
  readonly timeMs: number
  readonly key: string | null
  readonly value: string
}

/** The topic `orders`, which follows changes of `partitions`. Every second batch is compressed. */
export function memoryLogs(partitions: readonly (readonly TestRecord[])[], batchSize: number): RecordStore {
  return recordStoreOf({
    partitionCount: topic => (topic === 'orders' ? partitions.length : null),
    partition: (_, index) => logOf(partitions[index] ?? [], batchSize),
    append: () => Promise.reject(new Error('it is read-only'))
  })
}

/** Makes partitions unavailable. `isDown` is called for each partition of each request. */
export function withOutages(store: RecordStore, isDown: (partition: number) => boolean): RecordStore {
  const reason = 'it has no leader'
  return {
    ...store,
    offsets: async (topic, partitions, options) =>
      (await store.offsets(topic, partitions, options)).map((each, at) =>
        isDown(partitions[at] ?? 0) ? reason : each
      ),
    read: async request => (isDown(request.partition) ? reason : store.read(request))
  }
}

function logOf(records: readonly TestRecord[], batchSize: number): PartitionLog {
  // Built on demand, because a property creates many logs.
  const batchAt = (index: number): Buffer => {
    const from = index * batchSize
    const builder = new RecordBatchBuilder()
    for (const { timeMs, key, value } of records.slice(from, from + batchSize)) {
      const bytes = key === null ? null : Buffer.from(key)
      builder.append({ key: bytes, value: Buffer.from(value), headers: [], timestamp: timeMs })
    }
    const batch = builder.build({ codec: index % 2 === 0 ? 'none' : 'gzip' })
    stampOffsetAndEpoch(batch, 0, from, 0)
    return batch
  }
  const count = Math.ceil(records.length / batchSize)
  return {
    startOffset: 0,
    endOffset: records.length,
    stableOffset: records.length,
    uncommitted: () => [],
    offsetAt: timeMs => {
      const index = records.findIndex(record => record.timeMs >= timeMs)
      return index === -1 ? null : index
    },
    read(fromOffset) {
      // Two batches at a time, so that one read is never enough.
      const first = Math.floor(fromOffset / batchSize)
      const last = Math.min(count, first + 2)
      const batches = Array.from({ length: Math.max(0, last - first) }, (_, index) => batchAt(first + index))
      const nextOffset = Math.min(records.length, last * batchSize)
      return { buffer: batches.length === 0 ? null : Buffer.concat(batches), nextOffset, release() {} }
    }
  }
}
