// The topics of a simulation, with conversions between partition names and topic ids.
/** Repeatedly created and deleted. Only empty groups commit offsets for it, and no subscription pattern matches it. */
export const TRANSIENT_TOPIC = '_passing'

export interface Topic {
  readonly name: string
  readonly id: string
  readonly partitionCount: number
}

export function partitionName(topic: string, index: number): string {
  return `${topic}-${index}`
}

/** The clients' topic metadata, which in this simulation is never stale. */
export class Topics {
  readonly #byName = new Map<string, Topic>()
  readonly #byId = new Map<string, Topic>()

  add(topic: Topic): void {
    this.#byName.set(topic.name, topic)
    this.#byId.set(topic.id, topic)
  }

  all(): readonly Topic[] {
    return [...this.#byName.values()]
  }

  get names(): readonly string[] {
    return [...this.#byName.keys()]
  }

  get(name: string): Topic {
    const topic = this.#byName.get(name)
    if (topic === undefined) throw new Error(`there is no topic ${name}`)
    return topic
  }

  partitionsOf(name: string): string[] {
    return Array.from({ length: this.get(name).partitionCount }, (_, index) => partitionName(name, index))
  }

  /** Groups partition names by topic id, as KIP-848 requests list them. */
  toWire(partitions: Iterable<string>): { topicId: string; partitions: number[] }[] {
    const byTopic = new Map<string, number[]>()
    for (const partition of [...partitions].sort()) {
      const { topic, index } = splitPartition(partition)
      const indexes = byTopic.get(topic) ?? []
      byTopic.set(topic, indexes)
      indexes.push(index)
    }
    return [...byTopic].map(([topic, indexes]) => ({ topicId: this.get(topic).id, partitions: indexes }))
  }

  /** Throws for an unknown topic id. */
  fromWire(lists: readonly { readonly topicId: string; readonly partitions: readonly number[] }[]): string[] {
    return lists.flatMap(({ topicId, partitions }) => {
      const topic = this.#byId.get(topicId)
      if (topic === undefined) throw new Error(`there is no topic with the id ${topicId}`)
      return partitions.map(index => partitionName(topic.name, index))
    })
  }
}

export function splitPartition(partition: string): { readonly topic: string; readonly index: number } {
  const at = partition.lastIndexOf('-')
  return { topic: partition.slice(0, at), index: Number(partition.slice(at + 1)) }
}
