// Remembers the ids of deleted topics, as evidence for a broker that was down during the deletion.

/** Bounds what a snapshot carries to 230 kB. Directories of topics deleted earlier are quarantined instead. */
export const DELETED_TOPICS_MAX = 10_000

export class DeletedTopics {
  /** The ids of deleted topics, oldest first. */
  readonly #ids = new Set<string>()

  get ids(): readonly string[] {
    return [...this.#ids]
  }

  has(topicId: string): boolean {
    return this.#ids.has(topicId)
  }

  add(topicId: string): void {
    this.#ids.add(topicId)
    const [oldest] = this.#ids
    if (this.#ids.size > DELETED_TOPICS_MAX && oldest !== undefined) this.#ids.delete(oldest)
  }

  clear(): void {
    this.#ids.clear()
  }
}
