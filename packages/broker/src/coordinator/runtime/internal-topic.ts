// Creates the topic in which a coordinator keeps its records, when it is first needed.
import { type ErrorName, errorByCode } from '@streambus/protocol'
import type { Commands } from '../../controller/controller.ts'
import { partitionFor } from './coordinator-runtime.ts'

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
      ['segment.bytes', String(segmentBytes)]
    ])
    const topic = { name: this.name, partitionCount, replicationFactor, assignments: null, configs }
    const [result] = await this.#controller.createTopics([topic], { validateOnly: false })
    const errorName = result === undefined ? 'UNKNOWN_SERVER_ERROR' : (errorByCode(result.errorCode)?.name ?? 'NONE')
    return errorName === 'TOPIC_ALREADY_EXISTS' ? 'NONE' : errorName
  }
}
