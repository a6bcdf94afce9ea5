// Creates the topic in which a coordinator keeps its records, when it is first needed.
import { scaledBytes } from '@streambus/base'
import { type ErrorName, errorByCode, OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import type { TopicSettings } from '../../config/topic.ts'
import type { Commands } from '../../controller/controller.ts'
import { partitionFor } from './coordinator-runtime.ts'

/** Each failover replays the tombstones and transaction markers of this period. Kafka Streams writes ten a second. */
const DELETE_RETENTION_MS = 3_600_000
/** After many ids have expired, a partition shrinks within this time, although it does not double. */
const COMPACTION_LAG_MS_MAX = 86_400_000
/** A broker may have to replay this much for each of 100 partitions. A smaller value would cause more segment rolls. */
const DIRTY_SEGMENT_BYTES_MIN = 256 * 1024

/** Makes the coordinators' topics roll as they grow, because each failover replays them. Other topics are unchanged. */
export function withEarlyRolls(topic: string, settings: TopicSettings): TopicSettings {
  if (!settings.isCompacted || (topic !== OFFSETS_TOPIC && topic !== TRANSACTIONS_TOPIC)) return settings
  return { ...settings, log: { ...settings.log, dirtySegmentBytesMin: scaledBytes(DIRTY_SEGMENT_BYTES_MIN) } }
}

export interface InternalTopicSettings {
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly segmentBytes: number
}

/** A compacted internal topic, created by the first FindCoordinator request. */
export class InternalTopic {
  readonly name: string
  readonly #controller: Commands
  readonly #settings: () => InternalTopicSettings
  #creation: Promise<ErrorName> | null = null

  constructor(name: string, controller: Commands, settings: () => InternalTopicSettings) {
    this.name = name
    this.#controller = controller
    this.#settings = settings
  }

  /** The number of partitions, or 0 if the topic does not exist. */
  get partitionCount(): number {
    return this.#controller.image.topicByName(this.name)?.partitions.length ?? 0
  }

  /** The broker id of the key's coordinator; −1 if it has none. */
  coordinatorOf(key: string): number {
    const partitions = this.#controller.image.topicByName(this.name)?.partitions ?? []
    return partitions[partitionFor(key, partitions.length)]?.leader ?? -1
  }

  /** Creates the topic if needed. Resolves with NONE once it exists. */
  async ensure(): Promise<ErrorName> {
    // The topic appears in the metadata before its partitions are open, so also wait for a creation in progress.
    if (this.#creation === null && this.partitionCount > 0) return 'NONE'
    this.#creation ??= this.#create()
    try {
      return await this.#creation
    } finally {
      this.#creation = null
    }
  }

  async #create(): Promise<ErrorName> {
    const { partitionCount, replicationFactor, segmentBytes } = this.#settings()
    const configs = new Map([
      ['cleanup.policy', 'compact'],
      ['compression.type', 'producer'],
      ['delete.retention.ms', String(DELETE_RETENTION_MS)],
      ['max.compaction.lag.ms', String(COMPACTION_LAG_MS_MAX)],
      ['segment.bytes', String(segmentBytes)]
    ])
    const topic = { name: this.name, partitionCount, replicationFactor, assignments: null, configs }
    const [result] = await this.#controller.createTopics([topic], { validateOnly: false })
    const errorName = result === undefined ? 'UNKNOWN_SERVER_ERROR' : (errorByCode(result.errorCode)?.name ?? 'NONE')
    return errorName === 'TOPIC_ALREADY_EXISTS' ? 'NONE' : errorName
  }
}
