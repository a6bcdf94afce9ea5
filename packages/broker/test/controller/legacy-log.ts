// Writes a metadata log of data format 1, for migration tests.
import type { Clock, Disk } from '@streambus/base'
import { RecordBatchBuilder, summaryOfBuilt } from '@streambus/protocol/records'
import { LOG_CONFIG_DEFAULTS, Log, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { Packr } from 'msgpackr/pack'
import type { MetadataRecord } from '../../src/metadata/records.ts'

const packr = new Packr({ useRecords: false, moreTypes: false })

/** Writes one batch per command, all in one leader epoch. Returns their file positions. */
export function writeLegacyLog(
  disk: Disk,
  clock: Clock,
  { directory, batches }: { directory: string; batches: readonly (readonly MetadataRecord[])[] }
): number[] {
  const onFatal = (error: Error): never => {
    throw error
  }
  const options = { config: LOG_CONFIG_DEFAULTS, reporter: SILENT_LOG_REPORTER, cleanStart: false, onFatal }
  const log = Log.open({ ...options, disk, clock, directory })
  const positions: number[] = []
  for (const records of batches) {
    positions.push(log.sizeBytes)
    const builder = new RecordBatchBuilder()
    for (const record of records) {
      builder.append({ key: null, value: Buffer.from(packr.pack({ v: 0, ...record })), headers: [], timestamp: 1 })
    }
    const batch = builder.build()
    log.append(batch, 0, batch.length, summaryOfBuilt(batch), { leaderEpoch: 4, origin: 'raft' })
  }
  log.closeClean()
  return positions
}
