// Chooses the offsets at which the empty logs of excluded topics (`streambus.backup.enable=false`) start. A backup has
// an outdated end offset, or 0, for a partition that had no leader. A group beyond that offset would skip new records.
import { OFFSETS_TOPIC } from '@streambus/protocol'
import { decodeGroupRecord, hiddenNameOf } from '@streambus/protocol/group-records'
import { computeCrc, isControl, readCrc, readRecords, walkBatches } from '@streambus/protocol/records'
import type { OnBytes } from '../host.ts'
import { nameOfLog, type SavedCluster, type SavedLog } from './saved-cluster.ts'

/** A client can commit any number. A log that started above this one could run out of offsets. */
const OFFSET_MAX = 2 ** 48

interface ExcludedLogOptions {
  readonly saved: SavedCluster
  readonly onBytes: OnBytes
  readonly skipDamaged?: boolean | undefined
}

/** Maps each excluded log to the larger of its end offset and the offsets that groups have committed for it. */
export async function excludedStartOffsets(options: ExcludedLogOptions): Promise<ReadonlyMap<SavedLog, number>> {
  const logs = options.saved.logs.filter(({ isExcluded }) => isExcluded)
  const offsets = new Map(logs.map(log => [log, log.endOffset]))
  if (logs.length === 0) return offsets
  const logsByName = new Map(logs.map(log => [nameOfLog(log), log]))
  const topicsById = new Map(logs.map(({ topicId, topic }) => [topicId, topic]))
  const topicsByHiddenName = new Map(logs.map(({ topicId, topic }) => [hiddenNameOf(topicId), topic]))
  // A tombstone discards the earlier commits, which may belong to a deleted topic of the same name.
  const commits = new Map<string, { log: SavedLog; offset: number }>()
  await readGroupRecords(options, (key, value) => {
    const record = decodeGroupRecord(key, value)
    if (record?.kind !== 'offset' && record?.kind !== 'share-progress') return
    const [topic = '', offset] =
      record.kind === 'offset'
        ? [topicsByHiddenName.get(record.topic) ?? record.topic, record.value?.offset]
        : [topicsById.get(record.topicId), record.value?.nextOffset]
    const log = logsByName.get(nameOfLog({ topic, index: record.partition }))
    if (log === undefined) return
    const id = key.toString('latin1')
    if (offset === undefined) commits.delete(id)
    else if (offset <= OFFSET_MAX) commits.set(id, { log, offset: Math.max(offset, commits.get(id)?.offset ?? 0) })
  })
  for (const { log, offset } of commits.values()) offsets.set(log, Math.max(offsets.get(log) ?? 0, offset))
  return offsets
}

/** Visits every record of `__consumer_offsets`, including those of aborted transactions. */
async function readGroupRecords(
  { saved, onBytes, skipDamaged }: ExcludedLogOptions,
  visit: (key: Buffer, value: Buffer | null) => void
): Promise<void> {
  const logs = saved.logs.filter(({ topic }) => topic === OFFSETS_TOPIC)
  const read = saved.open(logs)
  for (const log of logs) {
    await read(log, {
      onBatches(batches) {
        onBytes(0)
        walkBatches(batches, (position, sizeBytes) => {
          const batch = batches.subarray(position, position + sizeBytes)
          // A backup directory reports a corrupt batch only at the end of its file.
          if (isControl(batch, 0) || computeCrc(batch, 0, sizeBytes) !== readCrc(batch, 0)) return
          for (const { key, value } of readRecords(batch)) if (key !== null) visit(key, value)
        })
      },
      onCorruption(error) {
        if (skipDamaged !== true) throw error
      }
    })
  }
}
