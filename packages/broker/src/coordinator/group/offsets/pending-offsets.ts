// Keeps the offsets that open transactions will commit, until each transaction ends.
import type { OffsetRecord } from '@streambus/protocol/group-records'

interface Pending {
  readonly record: OffsetRecord
  /** Position in the log: of two commits the later one counts, whichever transaction ends first. */
  readonly order: number
}

/** Offsets of transactions that have not ended, by producer and then by group, topic and partition. */
export class PendingOffsets {
  readonly #byProducer = new Map<number, Map<string, Pending>>()
  /** For each key, the log order of the last change that took effect while transactions were open. */
  readonly #settled = new Map<string, number>()
  #order = 0

  add(producerId: number, record: OffsetRecord): void {
    let pending = this.#byProducer.get(producerId)
    if (pending === undefined) this.#byProducer.set(producerId, (pending = new Map()))
    pending.set(keyOf(record), { record, order: ++this.#order })
  }

  /** Notes a non-transactional commit or a deletion, which supersedes earlier pending offsets of its partition. */
  supersede(record: OffsetRecord): void {
    if (this.#byProducer.size > 0) this.#settled.set(keyOf(record), ++this.#order)
  }

  /** The producer's transaction has ended. Returns the offsets that take effect now, in their order. */
  end(producerId: number, isCommit: boolean): OffsetRecord[] {
    const pending = this.#byProducer.get(producerId)
    if (pending === undefined) return []
    this.#byProducer.delete(producerId)
    const records: OffsetRecord[] = []
    for (const [key, { record, order }] of pending) {
      if (!isCommit || this.#isSuperseded(key, order)) continue
      this.#settled.set(key, order)
      records.push(record)
    }
    if (this.#byProducer.size === 0) this.#settled.clear()
    return records
  }

  /** The pending offsets that take effect if their transactions commit. */
  *open(): Generator<OffsetRecord, void> {
    for (const pending of this.#byProducer.values()) {
      for (const [key, { record, order }] of pending) if (!this.#isSuperseded(key, order)) yield record
    }
  }

  has(groupId: string, topic: string, partition: number): boolean {
    if (this.#byProducer.size === 0) return false
    const key = keyOf({ groupId, topic, partition })
    for (const pending of this.#byProducer.values()) if (pending.has(key)) return true
    return false
  }

  #isSuperseded(key: string, order: number): boolean {
    return order < (this.#settled.get(key) ?? 0)
  }
}

function keyOf({ groupId, topic, partition }: Pick<OffsetRecord, 'groupId' | 'topic' | 'partition'>): string {
  return `${topic}/${partition}/${groupId}`
}
