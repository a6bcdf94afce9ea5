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
  LOST_RANGES_FILE
} from '../file-names.ts'

export type StoredFileKind =
  | 'log'
  | 'index'
  | 'timeindex'
  | 'txnindex'
  | 'snapshot'
  /** Base offsets of the segments that a cleaned one replaces. */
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
  /** The suffixes, outermost first, such as `cleaned` for `<base>.log.cleaned`. Empty for a file that is in use. */
  readonly suffixes: readonly FileSuffix[]
  /** Position in the segment where the bytes of a `.torn` file were; else 0. */
  readonly tornPosition: number
}

const NUMBERED = /^(\d{20})\.(log|index|timeindex|txnindex|snapshot)$/
const SUFFIX = /\.(corrupt|deleted|swap|cleaned|tmp|part)$/
const TORN = /\.(\d{1,16})\.torn$/
const KAFKA_METADATA_SNAPSHOT = /^\d{20}-\d{10}\.checkpoint$/
const MANIFEST = /^(\d{20})\.swap$/

const NAMED: ReadonlyMap<string, StoredFileKind> = new Map([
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
  ['.lock', 'other'],
  ['.ballast', 'other'],
  ['.journal-0', 'other'],
  ['.journal-1', 'other'],
  ['.health', 'other'],
  [SOLE_REPLICAS_FILE, 'other'],
  // The ids of a broker's log directories: broker/src/replica/log-dirs/mount-check.ts.
  ['.log-dirs', 'other'],
  // The time that retention trusted last: broker/src/replica/retention-clock.ts.
  ['retention-clock-checkpoint', 'other']
])

/** Classifies a StreamBus or Apache Kafka file by its name. Returns null for an unknown name. */
export function classifyFileName(name: string): StoredFileName | null {
  const suffixes: FileSuffix[] = []
  let tornPosition = 0
  let rest = name
  for (;;) {
    const torn = TORN.exec(rest)
    const suffix = MANIFEST.test(rest) ? null : SUFFIX.exec(rest)
    if (torn !== null) tornPosition = Number(torn[1])
    const found = torn ?? suffix
    if (found === null) break
    suffixes.push(torn === null ? (found[1] as FileSuffix) : 'torn')
    rest = rest.slice(0, found.index)
  }
  const numbered = NUMBERED.exec(rest) ?? MANIFEST.exec(rest)
  if (numbered !== null) {
    const baseOffset = Number(numbered[1])
    const kind = (numbered[2] ?? 'manifest') as StoredFileKind
    return Number.isSafeInteger(baseOffset) ? { kind, baseOffset, suffixes, tornPosition } : null
  }
  const kind = KAFKA_METADATA_SNAPSHOT.test(rest) ? 'other' : NAMED.get(rest)
  return kind === undefined ? null : { kind, baseOffset: 0, suffixes, tornPosition }
}
