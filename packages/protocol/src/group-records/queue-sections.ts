// The form in which a queue's progress and schedules move to another topic id or cluster. A *section* is the part of
// them that must be read at one moment: the progress in one partition, or all schedules.
import { ZERO_UUID } from '../primitives/uuid.ts'
import { WireReader } from '../primitives/wire-reader.ts'
import { decodeGroupRecord, encodeGroupRecord, type ShareProgressRecord } from './group-record.ts'
import { isQueueRecord, type QueueRecord } from './queue-parts.ts'

/** The `partition` of the section that has the schedules. */
export const SCHEDULES_SECTION = -1
/** Pages are valid only while their partition has an owner. The first leader that loads the state replaces this one. */
const IMPORTED_OWNER = 'imported'

export interface SectionId {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

export function sectionIdOf(record: QueueRecord): SectionId {
  const { groupId, topicId } = record
  return { groupId, topicId, partition: record.kind === 'schedule' ? SCHEDULES_SECTION : record.partition }
}

/** The progress of an imported section. Every job from `nextOffset` on is unfinished. */
export function importedProgress(
  id: SectionId,
  { startOffset, nextOffset, unfinishedCount }: Record<'startOffset' | 'nextOffset' | 'unfinishedCount', number>
): ShareProgressRecord {
  // The source's leader epochs are not those of the copied batches.
  const value = { ownerId: IMPORTED_OWNER, sequence: 0, startOffset, nextOffset, unfinishedCount, leaderEpoch: -1 }
  return { kind: 'share-progress', ...id, value }
}

/** Encodes the latest record of each key in one section. Equal states give equal bytes, in any group and topic. */
export function encodeSection(records: readonly QueueRecord[]): Buffer {
  const isOwned = records.some(each => each.kind === 'share-progress' && (each.value?.ownerId ?? null) !== null)
  const entries = records.flatMap(record => {
    if (record.value === null || (record.kind === 'share-page' && !isOwned)) return []
    const portable = record.kind === 'share-progress' ? importedProgress(sectionIdOf(record), record.value) : record
    return encodeGroupRecord({ ...portable, groupId: '', topicId: ZERO_UUID })
  })
  entries.sort((a, b) => a.key.compare(b.key))
  return Buffer.concat(entries.flatMap(({ key, value }) => [key, value as Buffer].flatMap(withLength)))
}

function withLength(bytes: Buffer): Buffer[] {
  const length = Buffer.allocUnsafe(4)
  length.writeInt32BE(bytes.length)
  return [length, bytes]
}

/** Throws DecodeError or RangeError unless all records belong to section `id`. */
export function decodeSection(id: SectionId, bytes: Buffer): QueueRecord[] {
  const records: QueueRecord[] = []
  for (const reader = new WireReader(bytes); reader.remaining > 0;) {
    const record = decodeGroupRecord(reader.bytes(), reader.bytes())
    if (!isQueueRecord(record) || sectionIdOf(record).partition !== id.partition)
      throw new RangeError('the state of the queue has a record that this release does not expect there')
    records.push({ ...record, groupId: id.groupId, topicId: id.topicId })
  }
  return records
}

/** The names of the schedules among the records, sorted, without the removed ones. */
export function scheduleNames(records: readonly QueueRecord[]): string[] {
  return records.flatMap(each => (each.kind === 'schedule' && each.value?.isRemoved === false ? each.name : [])).sort()
}
