// The source of a topic restore: any kind of backup, from which single partitions are read on demand.
import { readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { RemoteLog } from '@streambus/tiered-storage'
import { BackupUsageError } from '../errors.ts'
import type { UrlsOfOrigin } from '../host.ts'
import type { SavedCluster, SavedLog } from '../restore/saved-cluster.ts'

/** The metadata of a backup, as the broker's code decodes it. */
export interface TopicCatalog {
  readonly clusterId: string
  readonly urlsOf: UrlsOfOrigin
  /** See `ownerOfOffset`. */
  readonly offsetOwners?: ReadonlyMap<string, string>
  /** The settings of each group that has any. */
  readonly groupSettings?: ReadonlyMap<string, ReadonlyMap<string, string>>
  find(name: string): CatalogTopic | undefined
}

export type ReadCatalog = (records: Uint8Array) => TopicCatalog

export interface CatalogTopic {
  readonly topicId: string
  readonly replicationFactor: number
  /** The broker's `SavedTopicSettings`, and the name of the setting that pauses cleanup. */
  readonly settings: {
    readonly own: ReadonlyMap<string, string>
    readonly inherited: ReadonlyMap<string, string>
    readonly isRetentionUnknown: boolean
    readonly pauseKey: string
    readonly pause: string
  }
  /** `completeReplicas` are the ISR and the ELR. */
  readonly partitions: readonly {
    readonly completeReplicas: readonly number[]
    readonly remote: RemoteLog | undefined
  }[]
}

export interface SourceLog extends Pick<SavedLog, 'startOffset' | 'endOffset' | 'bytes' | 'unmarkedProducerIds'> {
  /** Describes records that the partition had and this log may lack. */
  readonly warnings?: readonly string[]
  /**
   * Yields verified whole batches up to `endOffset`, many at a time. They may begin below `fromOffset`. A buffer may
   * repeat the end of the previous one. Throws CorruptBackupError.
   */
  read(fromOffset: number): AsyncIterable<Buffer>
}

export interface TopicSource {
  /** The name of the cut, or for a backup directory `createdAt`. */
  readonly point: string
  /** The time of the backup, in RFC 3339 format. */
  readonly createdAt: string
  readonly catalog: TopicCatalog
  /** A topic's partitions by index; empty if it did not exist. Rejects with BackupUsageError if one is absent. */
  logsOf(name: string): Promise<readonly SourceLog[]>
}

/** Adapts a cluster backup or a cut. */
export function clusterSource(
  saved: SavedCluster,
  catalog: TopicCatalog,
  open: (log: SavedLog, remote?: RemoteLog) => SourceLog
): TopicSource {
  const { createdAt, cut, logs } = saved
  const logsByTopic = Map.groupBy(logs, ({ topic }) => topic)
  const logsOf = async (name: string): Promise<readonly SourceLog[]> => {
    const topicLogs = logsByTopic.get(name) ?? []
    const { partitions = [] } = catalog.find(name) ?? {}
    if (topicLogs.length === partitions.length && !topicLogs.some(({ isExcluded }) => isExcluded))
      return topicLogs.map(log => open(log, partitions[log.index]?.remote))
    throw excludedError(name)
  }
  return { point: cut?.name ?? createdAt, createdAt, catalog, logsOf }
}

export function excludedError(name: string, remedy = ''): BackupUsageError {
  return new BackupUsageError(`the records of topic ${name} were left out of the backup${remedy}`)
}

/** The size of the leading batches that lie entirely below `offset`. */
export function bytesBelow(batches: Buffer, offset: number): number {
  let bytes = 0
  walkBatches(batches, (position, sizeBytes) => {
    if (readLastOffset(batches, position) >= offset) return false
    bytes += sizeBytes
    return true
  })
  return bytes
}

/** Yields a log's batches one by one. */
export async function* batchesOf(log: SourceLog, fromOffset = log.startOffset): AsyncGenerator<Buffer, void> {
  for await (const bytes of log.read(fromOffset)) {
    const batches: Buffer[] = []
    walkBatches(bytes, (position, sizeBytes) => void batches.push(bytes.subarray(position, position + sizeBytes)))
    yield* batches.filter(batch => readLastOffset(batch, 0) >= fromOffset)
  }
}
