// The remote logs of a restored cluster, whose segments stay in the store of the cluster that wrote them.
import type { MetadataImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { type PartitionRemoteLog, RemoteTable } from '../../metadata/remote-table.ts'

const TIERING_SWITCHES = ['remote.storage.enable', 'remote.log.storage.system.enable']

export function remoteLogsOf(image: MetadataImage): PartitionRemoteLog[] {
  return Array.from(image.remote.all(), each => ({ topic: image.topicById(each.topicId)?.name ?? '', ...each }))
}

/** Adds the object store `origin` to each segment's sources. Segments not yet copied there keep their old source. */
export function withOrigin(logs: readonly PartitionRemoteLog[], origin: string): PartitionRemoteLog[] {
  return logs.map(({ log, ...partition }) => {
    const segments = log.segments.map(segment => ({
      ...segment,
      origin: segment.origin === undefined ? origin : `${origin} ${segment.origin}`
    }))
    return { ...partition, log: { ...log, segments } }
  })
}

/** The metadata records for these logs, which claim no object store. Omits segments below a log's start offset. */
export function remoteRecordsOf(logs: readonly PartitionRemoteLog[]): MetadataRecord[] {
  const table = new RemoteTable()
  for (const { topicId, index, log } of logs) {
    const { segments, sizeBytes: _, ...bounds } = log
    const added = segments.filter(({ endOffset }) => endOffset > log.startOffset)
    table.apply({ type: 'remote-log', topicId, index, ...bounds, added })
  }
  return [...table.records()]
}

/** A restore without an object store drops such records, because local retention would wait forever for uploads. */
export function enablesTiering(record: MetadataRecord): boolean {
  return record.type === 'config' && TIERING_SWITCHES.includes(record.key) && /true/i.test(record.value ?? '')
}
