// Classifies the files in a StreamBus or Apache Kafka log directory by name.

import { PURGED_OFFSET_FILE } from '../compaction/purged-offset.ts'
import {
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  LOG_START_CHECKPOINT,
  RECOVERY_POINT_CHECKPOINT
} from '../directory/checkpoints.ts'
import { SOLE_REPLICAS_FILE } from '../directory/sole-replicas.ts'
import {
  COMPACTED_EPOCHS_FILE,
  COMPACTION_GAPS_FILE,
  EPOCH_CHECKPOINT,
  LOG_START_COPY,
  LOG_START_FILE,
  LOST_RANGES_FILE,
  STATIC_DEFAULTS_FILE
} from '../file-names.ts'

export type StoredFileKind =
  | 'log'
  | 'index'
  | 'timeindex'
  | 'txnindex'
  | 'snapshot'
  /** A file that lists the base offsets of the segments that a compacted segment replaces. */
  | 'manifest'
  | 'epochs'
  | 'log-start'
  | 'offset-checkpoint'
  | 'clean-marker'
  /** Lock files and other files whose contents are not verified. */
  | 'other'

export type FileSuffix = 'corrupt' | 'deleted' | 'swap' | 'cleaned' | 'tmp' | 'part' | 'torn'

export interface StoredFileName {
  readonly kind: StoredFileKind
  /** The offset in the file name: a segment's base offset, or the offset of a snapshot. 0 if the name has none. */
  readonly baseOffset: number
  /** The extra suffixes, last first, such as `cleaned` for `<base>.log.cleaned`. Empty for a regular log file. */
  readonly suffixes: readonly FileSuffix[]
  /** For a `.torn` file (a saved torn tail), its original position in the segment; otherwise 0. */
  readonly tornPosition: number
}

const OFFSET_FILE_PATTERN = /^(\d{20})\.(log|index|timeindex|txnindex|snapshot)$/
const SUFFIX = /\.(corrupt|deleted|swap|cleaned|tmp|part)$/
const TORN_SUFFIX_PATTERN = /\.(\d{1,16})\.torn$/
const KAFKA_METADATA_SNAPSHOT = /^\d{20}-\d{10}\.checkpoint$/
const MANIFEST = /^(\d{20})\.swap$/

const KIND_BY_FILE_NAME: ReadonlyMap<string, StoredFileKind> = new Map([
  [EPOCH_CHECKPOINT, 'epochs'],
  [LOG_START_FILE, 'log-start'],
  [LOG_START_COPY, 'other'],
  [RECOVERY_POINT_CHECKPOINT, 'offset-checkpoint'],
  [LOG_START_CHECKPOINT, 'offset-checkpoint'],
  [HIGH_WATERMARK_CHECKPOINT, 'offset-checkpoint'],
  [CLEANER_CHECKPOINT, 'offset-checkpoint'],
  ['.kafka_cleanshutdown', 'clean-marker'],
  [COMPACTION_GAPS_FILE, 'other'],
  [COMPACTED_EPOCHS_FILE, 'other'],
  [LOST_RANGES_FILE, 'other'],
  [PURGED_OFFSET_FILE, 'other'],
  ['partition.metadata', 'other'],
  ['meta.properties', 'other'],
  ['meta.properties.copy', 'other'],
  ['bootstrap.checkpoint', 'other'],
  ['quorum-state', 'other'],
  [STATIC_DEFAULTS_FILE, 'other'],
  ['.lock', 'other'],
  ['.ballast', 'other'],
  ['.journal-0', 'other'],
  ['.journal-1', 'other'],
  ['.health', 'other'],
  [SOLE_REPLICAS_FILE, 'other'],
  // The ids of a broker's log directories: broker/src/replica/log-dirs/mount-check.ts.
  ['.log-dirs', 'other'],
  // The last wall-clock time that retention accepted as valid: broker/src/replica/retention-clock.ts.
  ['retention-clock-checkpoint', 'other']
])

/** Classifies a StreamBus or Apache Kafka file by its name. Returns null for an unknown name. */
export function classifyFileName(name: string): StoredFileName | null {
  const suffixes: FileSuffix[] = []
  let tornPosition = 0
  let baseName = name
  for (;;) {
    const tornMatch = TORN_SUFFIX_PATTERN.exec(baseName)
    const suffix = MANIFEST.test(baseName) ? null : SUFFIX.exec(baseName)
    if (tornMatch !== null) tornPosition = Number(tornMatch[1])
    const match = tornMatch ?? suffix
    if (match === null) break
    suffixes.push(tornMatch === null ? (match[1] as FileSuffix) : 'torn')
    baseName = baseName.slice(0, match.index)
  }
  const offsetMatch = OFFSET_FILE_PATTERN.exec(baseName) ?? MANIFEST.exec(baseName)
  if (offsetMatch !== null) {
    const baseOffset = Number(offsetMatch[1])
    const kind = (offsetMatch[2] ?? 'manifest') as StoredFileKind
    return Number.isSafeInteger(baseOffset) ? { kind, baseOffset, suffixes, tornPosition } : null
  }
  const kind = KAFKA_METADATA_SNAPSHOT.test(baseName) ? 'other' : KIND_BY_FILE_NAME.get(baseName)
  return kind === undefined ? null : { kind, baseOffset: 0, suffixes, tornPosition }
}
