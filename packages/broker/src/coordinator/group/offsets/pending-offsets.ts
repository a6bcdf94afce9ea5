// Keeps the offsets that open transactions will commit, until each transaction ends.
import type { OffsetRecord } from '@streambus/protocol/group-records'

interface PendingOffset {
  readonly record: OffsetRecord
  /**
   * Increases in log order. Of two offset commits for a partition, the later wins, whichever transaction ends first.
   */
  readonly order: number
}

interface PendingKey {
  /** How many open transactions have an offset for the key. At least one. */
  pendingCount: number
  /** The `order` of the last commit or deletion that was applied meanwhile. */
  appliedOrder: number
}

/** Offsets of transactions that have not ended, by producer and then by group, topic and partition. */
export class PendingOffsets {
  readonly #offsetsByProducer = new Map<number, Map<string, PendingOffset>>()
  /** By group, topic and partition. */
  readonly #keys = new Map<string, PendingKey>()
  readonly #countByGroup = new Map<string, number>()
  #order = 0

  add(producerId: number, record: OffsetRecord): void {
    let pendingOffsets = this.#offsetsByProducer.get(producerId)
    if (pendingOffsets === undefined) this.#offsetsByProducer.set(producerId, (pendingOffsets = new Map()))
    const key = keyOf(record)
    if (!pendingOffsets.has(key)) {
      const { pendingCount = 0, appliedOrder = 0 } = this.#keys.get(key) ?? {}
      this.#keys.set(key, { pendingCount: pendingCount + 1, appliedOrder })
      this.#count(record.groupId, 1)
    }
    pendingOffsets.set(key, { record, order: ++this.#order })
  }

  /** Records a non-transactional commit or a deletion, which supersedes earlier pending offsets of its partition. */
  supersede(record: OffsetRecord): void {
    const pendingKey = this.#keys.size === 0 ? undefined : this.#keys.get(keyOf(record))
    if (pendingKey !== undefined) pendingKey.appliedOrder = ++this.#order
  }

  /** Ends the producer's transaction. Returns the offsets that take effect now, in order. */
  end(producerId: number, isCommit: boolean): OffsetRecord[] {
    const pendingOffsets = this.#offsetsByProducer.get(producerId)
    if (pendingOffsets === undefined) return []
    this.#offsetsByProducer.delete(producerId)
    const records: OffsetRecord[] = []
    for (const [key, { record, order }] of pendingOffsets) {
      this.#count(record.groupId, -1)
      const pendingKey = this.#keys.get(key) as PendingKey
      if (isCommit && !this.#isSuperseded(key, order)) {
        pendingKey.appliedOrder = order
        records.push(record)
      }
      if (--pendingKey.pendingCount === 0) this.#keys.delete(key)
    }
    return records
  }

  /** The pending offsets that take effect if their transactions commit. */
  *pendingRecords(): Generator<OffsetRecord, void> {
    for (const pendingOffsets of this.#offsetsByProducer.values()) {
      for (const [key, { record, order }] of pendingOffsets) if (!this.#isSuperseded(key, order)) yield record
    }
  }

  has(groupId: string, topic: string, partition: number): boolean {
    return this.#keys.size > 0 && this.#keys.has(keyOf({ groupId, topic, partition }))
  }

  hasAny(groupId: string): boolean {
    return this.#countByGroup.has(groupId)
  }

  #count(groupId: string, change: number): void {
    const count = (this.#countByGroup.get(groupId) ?? 0) + change
    if (count === 0) this.#countByGroup.delete(groupId)
    else this.#countByGroup.set(groupId, count)
  }

  #isSuperseded(key: string, order: number): boolean {
    return order < (this.#keys.get(key) as PendingKey).appliedOrder
  }
}

function keyOf({ groupId, topic, partition }: Pick<OffsetRecord, 'groupId' | 'topic' | 'partition'>): string {
  return `${topic}/${partition}/${groupId}`
}
