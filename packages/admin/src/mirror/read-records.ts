// Reads a partition as a read_committed consumer, and reduces each record to what a comparison needs.
import { createHash } from 'node:crypto'
import { committedBatches, fetchNext, walkRecords } from '@streambus/client'
import type { RecordView } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'

export interface LogRecord {
  readonly offset: number
  readonly timestamp: number
  /** A hash of the content, which is equal for a record and its mirrored copy. */
  readonly digest: string
  /** A digest of the key. Null without a key, and in topics that are not compacted. */
  readonly key: string | null
  readonly isTombstone: boolean
}

export interface LogRead {
  readonly topic: string
  readonly partition: number
  readonly start: number
  /** Reading stops at this offset or at the last stable offset, whichever is lower. */
  readonly end: number
  /** Whether the last stable offset has reached `end` before, so that reading must not stop earlier. */
  readonly isEndStable?: boolean
  readonly isCompacted: boolean
  /** False if the target replaces timestamps (LogAppendTime). */
  readonly comparesTimestamps: boolean
  readonly onFetch: (bytes: number) => void
}

/** Yields the committed records in order. Returns the offset at which reading ended. */
export async function* readLog(cluster: ClusterClient, options: LogRead): AsyncGenerator<LogRecord, number> {
  const { topic, partition, end } = options
  let offset = options.start
  while (offset < end) {
    const fetchOffset = offset
    const fetch = { topic, partition, offset, isCommitted: true }
    const { response, nextOffset, isAtEnd } = await fetchNext(cluster, fetch, options.isEndStable ? end : 0)
    options.onFetch(response.records?.length ?? 0)
    offset = nextOffset
    const records: LogRecord[] = []
    for (const batch of committedBatches(response)) {
      walkRecords(batch, record => {
        if (record.offset >= fetchOffset && record.offset < end) records.push(logRecord(record, options))
        return true
      })
    }
    yield* records
    if (isAtEnd) break
  }
  return Math.min(offset, end)
}

function logRecord(record: RecordView, { isCompacted, comparesTimestamps }: LogRead): LogRecord {
  const { offset, timestamp, key, value, headers } = record
  const fields = [key, value, ...headers.flatMap(header => [Buffer.from(header.key), header.value])]
  return {
    offset,
    timestamp,
    digest: digestOf(fields, comparesTimestamps ? timestamp : 0),
    key: isCompacted && key !== null ? digestOf([key], 0) : null,
    isTombstone: value === null
  }
}

function digestOf(fields: readonly (Buffer | null)[], timestamp: number): string {
  const hash = createHash('sha256').update(`${timestamp},${fields.map(field => field?.length ?? -1).join()};`)
  for (const field of fields) if (field !== null) hash.update(field)
  return hash.digest().toString('latin1', 0, 12)
}
