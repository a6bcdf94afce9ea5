// Keeps the offsets that open transactions will commit, until each transaction ends.
import type { OffsetRecord } from '@streambus/protocol/group-records'

interface PendingOffset {
  readonly record: OffsetRecord
  /**
   * Increases in log order. Of two offset commits for a partition, the later wins, whichever transaction ends first.
   */
  readonly order: number
}

/** Offsets of transactions that have not ended, by producer and then by group, topic and partition. */
export class PendingOffsets {
  readonly #offsetsByProducer = new Map<number, Map<string, PendingOffset>>()
  /** By group, topic and partition: the `order` of the last commit or deletion applied while transactions were open. */
  readonly #appliedOrderByKey = new Map<string, number>()
  readonly #countByGroup = new Map<string, number>()
  #order = 0

  add(producerId: number, record: OffsetRecord): void {
    let pendingOffsets = this.#offsetsByProducer.get(producerId)
    if (pendingOffsets === undefined) this.#offsetsByProducer.set(producerId, (pendingOffsets = new Map()))
    const key = keyOf(record)
    if (!pendingOffsets.has(key)) this.#count(record.groupId, 1)
    pendingOffsets.set(key, { record, order: ++this.#order })
  }

  /** Records a non-transactional commit or a deletion, which supersedes earlier pending offsets of its partition. */
  supersede(record: OffsetRecord): void {
    if (this.#offsetsByProducer.size > 0) this.#appliedOrderByKey.set(keyOf(record), ++this.#order)
  }

  /** Ends the producer's transaction. Returns the offsets that take effect now, in order. */
  end(producerId: number, isCommit: boolean): OffsetRecord[] {
    const pendingOffsets = this.#offsetsByProducer.get(producerId)
    if (pendingOffsets === undefined) return []
    this.#offsetsByProducer.delete(producerId)
    const records: OffsetRecord[] = []
    for (const [key, { record, order }] of pendingOffsets) {
      this.#count(record.groupId, -1)
      if (!isCommit || this.#isSuperseded(key, order)) continue
      this.#appliedOrderByKey.set(key, order)
      records.push(record)
    }
    if (this.#offsetsByProducer.size === 0) this.#appliedOrderByKey.clear()
    return records
  }

  /** The pending offsets that take effect if their transactions commit. */
  *pendingRecords(): Generator<OffsetRecord, void> {
    for (const pendingOffsets of this.#offsetsByProducer.values()) {
      for (const [key, { record, order }] of pendingOffsets) if (!this.#isSuperseded(key, order)) yield record
    }
  }

  has(groupId: string, topic: string, partition: number): boolean {
    if (this.#offsetsByProducer.size === 0) return false
    const key = keyOf({ groupId, topic, partition })
    for (const pendingOffsets of this.#offsetsByProducer.values()) if (pendingOffsets.has(key)) return true
    return false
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
    return order < (this.#appliedOrderByKey.get(key) ?? 0)
  }
}

function keyOf({ groupId, topic, partition }: Pick<OffsetRecord, 'groupId' | 'topic' | 'partition'>): string {
  return `${topic}/${partition}/${groupId}`
}
