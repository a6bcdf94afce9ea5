// A map keyed by partition that builds no string for a lookup.

export class PartitionMap<T> {
  readonly #byTopic = new Map<string, Map<number, T>>()
  #size = 0

  get size(): number {
    return this.#size
  }

  get(topicId: string, index: number): T | undefined {
    return this.#byTopic.get(topicId)?.get(index)
  }

  set(topicId: string, index: number, value: T): void {
    let byIndex = this.#byTopic.get(topicId)
    if (byIndex === undefined) {
      byIndex = new Map()
      this.#byTopic.set(topicId, byIndex)
    }
    this.#size -= byIndex.size
    byIndex.set(index, value)
    this.#size += byIndex.size
  }

  delete(topicId: string, index: number): void {
    const byIndex = this.#byTopic.get(topicId)
    if (byIndex?.delete(index) !== true) return
    this.#size--
    if (byIndex.size === 0) this.#byTopic.delete(topicId)
  }

  *values(): Generator<T, void> {
    for (const byIndex of this.#byTopic.values()) yield* byIndex.values()
  }
}
