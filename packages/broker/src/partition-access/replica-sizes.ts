// Reads the sizes of any broker's replicas, leaders and followers alike.

import type { MetadataImage } from '../metadata/image.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { OtherBrokers, Services } from '../rpc/other-brokers.ts'

type PartitionIds = readonly { readonly topicId: string; readonly index: number }[]

export interface ReplicaSizeReaderOptions {
  readonly nodeId: number
  readonly image: MetadataImage
  readonly partitions: ReplicaManager
  readonly peers: OtherBrokers
}

export class ReplicaSizeReader {
  readonly #options: ReplicaSizeReaderOptions

  constructor(options: ReplicaSizeReaderOptions) {
    this.#options = options
  }

  /** Each replica's size in bytes, or null if it is not open. Resolves with null if the broker does not respond. */
  async of(brokerId: number, ids: PartitionIds): Promise<readonly (number | null)[] | null> {
    const { nodeId, image, peers } = this.#options
    if (brokerId === nodeId) return this.#localSizes(ids)
    // A request to a fenced broker would only wait for its timeout.
    if (image.brokers.get(brokerId)?.isFenced !== false) return null
    try {
      return await peers.call(brokerId, 'replicaSizes', [ids])
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return null
    }
  }

  services(): Services {
    return new Map([['replicaSizes', async (ids: PartitionIds) => this.#localSizes(ids)]])
  }

  #localSizes(ids: PartitionIds): (number | null)[] {
    const { image, partitions } = this.#options
    return ids.map(({ topicId, index }) => {
      const topic = image.topicById(topicId)
      return (topic && partitions.find(topic.name, index)?.log.sizeBytes) ?? null
    })
  }
}
