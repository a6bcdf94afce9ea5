// Brings a queue's saved schedules up to its saved logs, whose ends a backup reads later than the group's state.
import { JOB_ID_HEADER, parseOccurrenceId, SCHEDULE_GROUP_HEADER } from '@streambus/protocol'
import type { QueueRecord } from '@streambus/protocol/group-records'
import { readProducerId, readRecords } from '@streambus/protocol/records'
import { batchesOf, type SourceLog } from './source.ts'

/** Marks the occurrences in `logs` as added, so that no schedule repeats them. `records` are those of `groupId`. */
export async function withAddedOccurrences(
  groupId: string,
  records: readonly QueueRecord[],
  logs: readonly SourceLog[]
): Promise<readonly QueueRecord[]> {
  if (!records.some(({ kind }) => kind === 'schedule')) return records
  const latestByName = new Map<string, number>()
  for (const [partition, log] of logs.entries()) {
    for await (const id of occurrenceIds(groupId, log, unreadOffset(records, partition))) {
      const { name, ms } = parseOccurrenceId(id)
      if (ms > (latestByName.get(name) ?? 0)) latestByName.set(name, ms)
    }
  }
  return records.map(record => {
    if (record.kind !== 'schedule' || record.value === null) return record
    const { value } = record
    const latestMs = latestByName.get(record.name) ?? 0
    const dueMs = value.dueMs.filter(ms => ms > latestMs)
    const target = dueMs.length === 0 && { partition: -1, fromOffset: -1 }
    return { ...record, value: { ...value, ...target, dueMs, collectedMs: Math.max(value.collectedMs, latestMs) } }
  })
}

/** The group cannot have read an occurrence that is newer than its saved state. */
function unreadOffset(records: readonly QueueRecord[], partition: number): number {
  for (const each of records)
    if (each.kind !== 'schedule' && each.kind !== 'share-page' && each.partition === partition)
      return each.value?.nextOffset ?? 0
  return 0
}

async function* occurrenceIds(groupId: string, log: SourceLog, fromOffset: number): AsyncGenerator<string, void> {
  if (fromOffset >= log.endOffset) return
  for await (const batch of batchesOf(log, Math.max(fromOffset, log.startOffset))) {
    // Occurrences have no producer id, so the batches of most clients need no decoding.
    if (readProducerId(batch, 0) >= 0) continue
    for (const { headers } of readRecords(batch)) {
      const textOf = (name: string): string => headers.findLast(({ key }) => key === name)?.value?.toString() ?? ''
      if (textOf(SCHEDULE_GROUP_HEADER) === groupId) yield textOf(JOB_ID_HEADER)
    }
  }
}
