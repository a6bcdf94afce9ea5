// Reads the metadata of data format 1, a plain log without snapshots, in order to migrate it.

import {
  computeCrc,
  forEachRecord,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readLeaderEpoch,
  walkBatches
} from '@streambus/protocol/records'
import { LOG_CONFIG_DEFAULTS, Log, type LogConfig, LogCorrupt, type LogOptions } from '@streambus/storage-log'
import { MetadataState } from '../../metadata/image.ts'
import { type MetadataRecord, RecordCodec } from '../../metadata/records.ts'

const LOG_CONFIG: LogConfig = {
  ...LOG_CONFIG_DEFAULTS,
  maxMessageBytes: 64 * 1024 * 1024,
  segmentBytes: 128 * 1024 * 1024,
  segmentMs: Number.MAX_SAFE_INTEGER,
  retentionMs: -1,
  retentionBytes: -1
}

/** The log's directory and checkpoints. */
export type LegacyMetadataLocation = Pick<
  LogOptions,
  'directory' | 'cleanStart' | 'recoveryPoint' | 'logStartOffset' | 'lowerRecoveryPoint'
>

export interface LegacyMetadata {
  /** The records of the complete state. */
  readonly records: readonly MetadataRecord[]
  /** `index` and `term` are above those of the old log, so that neither appears to decrease after the migration. */
  readonly index: number
  readonly term: number
}

/** Changes nothing except truncating a torn tail. Throws LogCorrupt with a remedy, or DiskError. */
export function readLegacyMetadata(
  location: LegacyMetadataLocation,
  options: Pick<LogOptions, 'disk' | 'clock' | 'reporter' | 'onFatal'>
): LegacyMetadata {
  let log: Log | null = null
  try {
    log = Log.open({ ...options, ...location, config: LOG_CONFIG })
    const state = new MetadataState()
    const codec = new RecordCodec()
    replayMetadata(log, value => state.apply(codec.decode(value)))
    const index = Math.max(1, log.logEndOffset)
    const term = Math.max(1, log.latestEpoch + 1)
    return { records: state.records(), index, term }
  } catch (error) {
    throw withRemedy(location.directory, error)
  } finally {
    log?.closeUnclean()
  }
}

const READ_BYTES = 1024 * 1024

/**
 * Visits each record's value in order. Every batch's offset and CRC are verified, even after a clean shutdown, because
 * a lost topic record would lose its partitions. Throws LogCorrupt with file and position, or DiskError.
 */
function replayMetadata(log: Log, visit: (value: Buffer) => void): void {
  const untilOffset = log.logEndOffset
  const expected = { offset: log.logStartOffset, leaderEpoch: -1 }
  while (expected.offset < untilOffset) {
    const fromOffset = expected.offset
    const at = filePositionOf(log, fromOffset)
    const readResult = log.read({ fromOffset, untilOffset, bytesMax: READ_BYTES, minOneBatch: true })
    try {
      replayBatches(readResult.buffer ?? Buffer.alloc(0), { at, expected, visit })
    } finally {
      readResult.release()
    }
  }
}

/** Adds the remedy for corruption in `directory`. Unlike with other logs, the broker cannot start without this one. */
export function withRemedy(directory: string, error: unknown): unknown {
  if (!(error instanceof LogCorrupt) || !error.path.startsWith(`${directory}/`)) return error
  const { path, position, reason, quarantined } = error
  const quarantineHint = quarantined === null ? '' : `, without the file ${quarantined}`
  const way =
    'The broker does not start without knowing all of its topics, and nothing was deleted. ' +
    `Restore ${directory} from a copy of this log directory${quarantineHint}. If there is none, start on an empty log ` +
    'directory: the records of the partitions stay here, and `streambus dump-log` reads them. If other brokers have ' +
    'the metadata, name them in cluster.join instead'
  return new LogCorrupt({ path, position, reason, quarantined, way })
}

interface FilePosition {
  readonly path: string
  readonly position: number
}

interface ReplayContext {
  /** The position of the first batch. */
  readonly at: FilePosition
  readonly expected: { offset: number; leaderEpoch: number }
  readonly visit: (value: Buffer) => void
}

function filePositionOf(log: Log, offset: number): FilePosition {
  return log.lookUp(segments => {
    const segment = segments.use(segments.floorIndex(offset))
    return { path: segment.path, position: Math.max(0, segment.positionOf(offset)) }
  })
}

function replayBatches(buffer: Buffer, { at: { path, position }, expected, visit }: ReplayContext): void {
  const fail = (batchStart: number, reason: string): never => {
    throw new LogCorrupt({ path, position: position + batchStart, reason, quarantined: null })
  }
  const end = walkBatches(buffer, (batchStart, sizeBytes) => {
    const batch = buffer.subarray(batchStart, batchStart + sizeBytes)
    const problem = batchProblem(batch, expected)
    if (problem !== null) fail(batchStart, problem)
    forEachRecord(batch, {}, ({ value, offset }) => {
      try {
        if (value !== null) visit(value)
      } catch (error) {
        fail(batchStart, `the metadata record at offset ${offset} cannot be decoded: ${(error as Error).message}`)
      }
    })
    expected.offset = readLastOffset(batch, 0) + 1
    expected.leaderEpoch = readLeaderEpoch(batch, 0)
  })
  if (end === 0 || end < buffer.length) fail(end, 'the bytes are not a whole record batch')
}

function batchProblem(batch: Buffer, expected: { offset: number; leaderEpoch: number }): string | null {
  const baseOffset = readBaseOffset(batch, 0)
  if (baseOffset !== expected.offset) return `base offset ${baseOffset}, expected ${expected.offset}`
  const crc = computeCrc(batch, 0, batch.length)
  if (crc !== readCrc(batch, 0)) {
    return `the CRC of the batch at offset ${baseOffset} is ${readCrc(batch, 0)}, but the computed CRC is ${crc}`
  }
  const leaderEpoch = readLeaderEpoch(batch, 0)
  return leaderEpoch < expected.leaderEpoch ? `leader epoch ${leaderEpoch} after ${expected.leaderEpoch}` : null
}
