// Collects the records that delete committed offsets or share state, up to the size of one batch.
import type { GroupRecord } from '@streambus/protocol/group-records'

/** These limits make the tombstones fit in one batch, and keep the event loop responsive. */
const COUNT_MAX = 1_000
const BYTES_MAX = 128 * 1024
/** Upper bounds for a tombstone's fixed overhead, and for the UTF-8 bytes per UTF-16 unit of its names. */
const OVERHEAD_BYTES = 32
const BYTES_PER_CODE_UNIT = 3

export class TombstoneBatch {
  readonly records: GroupRecord[] = []
  #bytes = 0

  /** Returns false, and adds nothing, if the batch is full. */
  add(groupId: string, topic: string, partition: number): boolean {
    return this.addRecord(tombstone(groupId, topic, partition), topic)
  }

  /** Like `add`, for any tombstone. `topic` is the topic name or id in the record's key. */
  addRecord(record: GroupRecord, topic: string): boolean {
    const bytes = this.#bytes + OVERHEAD_BYTES + (record.groupId.length + topic.length) * BYTES_PER_CODE_UNIT
    if (this.records.length > 0 && (this.records.length >= COUNT_MAX || bytes > BYTES_MAX)) return false
    this.#bytes = bytes
    this.records.push(record)
    return true
  }
}

export function tombstone(groupId: string, topic: string, partition: number): GroupRecord {
  return { kind: 'offset', groupId, topic, partition, value: null }
}
