// Looks up topics in the metadata of a backup, for a topic restore.
import { CLEANUP_PAUSE } from '../config/cleanup-pause.ts'
import { withoutHiddenTopics } from '../metadata/hidden-topics.ts'
import { MetadataState } from '../metadata/image.ts'
import { replicationFactorOf } from '../metadata/min-in-sync.ts'
import { RecordCodec } from '../metadata/records.ts'
import { type RemoteLog, urlsOf } from '../metadata/remote-table.ts'
import { type SavedTopicSettings, savedTopicSettings } from '../metadata/saved-settings.ts'

/** The backup package's `TopicCatalog` documents the fields. */
interface TopicCatalog {
  readonly clusterId: string
  readonly urlsOf: typeof urlsOf
  readonly offsetOwners: ReadonlyMap<string, string>
  readonly groupSettings: ReadonlyMap<string, ReadonlyMap<string, string>>
  find(name: string): CatalogTopic | undefined
}

interface CatalogTopic {
  readonly topicId: string
  readonly replicationFactor: number
  readonly settings: SavedTopicSettings & { readonly pauseKey: string }
  readonly partitions: readonly {
    readonly completeReplicas: readonly number[]
    readonly remote: RemoteLog | undefined
  }[]
}

/** Throws UnknownMetadataRecord. */
export function topicCatalog(records: Uint8Array): TopicCatalog {
  const state = new MetadataState()
  state.restore(new RecordCodec().decodeAll(records))
  const find = (name: string): CatalogTopic | undefined => {
    const topic = withoutHiddenTopics(state).topicByName(name)
    if (topic === undefined) return undefined
    return {
      topicId: topic.id,
      replicationFactor: topic.partitions.reduce((max, each) => Math.max(max, replicationFactorOf(each)), 1),
      settings: { ...savedTopicSettings(state, topic), pauseKey: CLEANUP_PAUSE },
      partitions: topic.partitions.map(({ index, isr, eligible = [] }) => {
        return { completeReplicas: [...isr, ...eligible], remote: state.remote.logOf(topic.id, index) }
      })
    }
  }
  const groupSettings = new Map(Array.from(state.configuredGroups(), name => [name, state.configsOf('group', name)]))
  return { clusterId: state.clusterId, urlsOf, offsetOwners: state.retained.offsetOwners, groupSettings, find }
}
