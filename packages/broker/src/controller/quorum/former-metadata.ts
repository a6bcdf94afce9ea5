// Reads the metadata of data format 1, a plain log without snapshots, in order to migrate it.
import type { Clock, Disk, DiskError } from '@streambus/base'
import { LOG_CONFIG_DEFAULTS, Log, type LogConfig, type LogProbe } from '@streambus/storage-log'
import { MetadataState } from '../../metadata/image.ts'
import { type MetadataRecord, RecordCodec } from '../../metadata/records.ts'
import { replayMetadata, withRemedy } from './metadata-replay.ts'

const CONFIG: LogConfig = {
  ...LOG_CONFIG_DEFAULTS,
  maxMessageBytes: 64 * 1024 * 1024,
  segmentBytes: 128 * 1024 * 1024,
  segmentMs: Number.MAX_SAFE_INTEGER,
  retentionMs: -1,
  retentionBytes: -1
}

/** The log's directory and checkpoints. */
export interface FormerMetadataPlace {
  readonly directory: string
  readonly cleanStart: boolean
  readonly recoveryPoint?: number
  readonly logStartOffset?: number
  readonly lowerRecoveryPoint: (offset: number) => void
}

export interface FormerMetadata {
  /** The records of the complete state. */
  readonly records: readonly MetadataRecord[]
  /** `index` and `term` are above every index and term of the old log, so that neither decreases for an observer. */
  readonly index: number
  readonly term: number
}

/** Changes nothing except truncating a torn tail. Throws LogCorrupt with a remedy, or DiskError. */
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
    throw withRemedy(place.directory, error)
  } finally {
    log?.closeUnclean()
  }
}
