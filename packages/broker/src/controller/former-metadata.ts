// Reads the metadata of format 1, which was a log from its first record on, to go on from it.
import type { Clock, Disk, DiskError } from '@streambus/base'
import { LOG_CONFIG_DEFAULTS, Log, type LogConfig, type LogProbe } from '@streambus/storage-log'
import { MetadataState } from '../metadata/image.ts'
import { type MetadataRecord, RecordCodec } from '../metadata/records.ts'
import { replayMetadata, withTheWayOut } from './metadata-replay.ts'

const CONFIG: LogConfig = {
  ...LOG_CONFIG_DEFAULTS,
  maxMessageBytes: 64 * 1024 * 1024,
  segmentBytes: 128 * 1024 * 1024,
  segmentMs: Number.MAX_SAFE_INTEGER,
  retentionMs: -1,
  retentionBytes: -1
}

/** Where it is, and what the checkpoints of its log directory say. */
export interface FormerMetadataPlace {
  readonly directory: string
  readonly cleanStart: boolean
  readonly recoveryPoint?: number
  readonly logStartOffset?: number
  readonly lowerRecoveryPoint: (offset: number) => void
}

export interface FormerMetadata {
  /** They make up its whole state. */
  readonly records: readonly MetadataRecord[]
  /** Above all that it had, so that whoever remembers an old index or term sees them rise. */
  readonly index: number
  readonly term: number
}

/** Changes nothing but a torn end. Throws LogCorrupt with the way out, DiskError. */
export function readFormerMetadata(
  place: FormerMetadataPlace,
  options: {
    readonly disk: Disk
    readonly clock: Clock
    readonly probe: LogProbe
    readonly onFatal: (error: DiskError) => void
  }
): FormerMetadata {
  let log: Log | null = null
  try {
    log = Log.open({ ...options, ...place, config: CONFIG })
    const state = new MetadataState()
    const codec = new RecordCodec()
    replayMetadata(log, value => state.apply(codec.decode(value)))
    const [index, term] = [Math.max(1, log.logEndOffset), Math.max(1, log.latestEpoch + 1)]
    return { records: state.records(), index, term }
  } catch (error) {
    throw withTheWayOut(place.directory, error)
  } finally {
    log?.closeUnclean()
  }
}
