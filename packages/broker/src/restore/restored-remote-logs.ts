// The remote logs of a restored cluster. Their segments stay in the object store of the cluster that wrote them.
import type { MetadataImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { type PartitionRemoteLog, RemoteTable } from '../metadata/remote-table.ts'

const TIERING_SWITCHES = ['remote.storage.enable', 'remote.log.storage.system.enable']

/** Omits deleted topics, whose segments a purge may have removed from the store. */
export function remoteLogsOf(image: MetadataImage): PartitionRemoteLog[] {
  return [...image.remote.all()].flatMap(each => {
    const topic = image.topicById(each.topicId)?.name
    return topic === undefined ? [] : [{ topic, ...each }]
  })
}

/**
 * Prepends the object store `origin` to each segment's list of stores that may contain it. Stores that are already
 * listed stay, because the segment may not have been copied from them to `origin`.
 */
export function withOrigin(logs: readonly PartitionRemoteLog[], origin: string): PartitionRemoteLog[] {
  return logs.map(({ log, ...partition }) => {
    const segments = log.segments.map(segment => ({
      ...segment,
      origin: segment.origin === undefined ? origin : `${origin} ${segment.origin}`
    }))
    return { ...partition, log: { ...log, segments } }
  })
}

/**
 * The metadata records that recreate these remote logs, without segments below a log's start offset. The records do not
 * set the cluster's own object store.
 */
export function remoteRecordsOf(logs: readonly PartitionRemoteLog[]): MetadataRecord[] {
  const table = new RemoteTable()
  for (const { topicId, index, log } of logs) {
    const { segments, sizeBytes: _, ...bounds } = log
    const added = segments.filter(({ endOffset }) => endOffset > log.startOffset)
    table.apply({ type: 'remote-log', topicId, index, ...bounds, added })
  }
  return [...table.records()]
}

/**
 * Whether the record enables tiered storage. A restore without an object store drops such records, because local
 * retention would wait forever for uploads.
 */
export function enablesTiering(record: MetadataRecord): boolean {
  return record.type === 'config' && TIERING_SWITCHES.includes(record.key) && /true/i.test(record.value ?? '')
}
