// Builds and parses Kafka's names of log files and partition directories.
export type LogFileKind = 'log' | 'index' | 'timeindex' | 'txnindex' | 'snapshot'

export const INDEX_KINDS = ['index', 'timeindex', 'txnindex'] as const
/** The kinds of files that make up a segment, the data file first. */
export const SEGMENT_KINDS = ['log', ...INDEX_KINDS] as const
const LOG_FILE_NAME_PATTERN = /^(\d{20})\.(log|index|timeindex|txnindex|snapshot)$/

export const EPOCH_CHECKPOINT = 'leader-epoch-checkpoint'
export const LOG_START_FILE = 'log-start-offset'
export const LOG_START_COPY = 'log-start-offset.copy'
export const COMPACTION_GAPS_FILE = 'compaction-gaps'
export const COMPACTED_EPOCHS_FILE = 'compacted-epochs'
export const LOST_RANGES_FILE = 'lost-ranges'
/** The suffixes of files left by an interrupted replacement or deletion. They are safe to delete. */
export const LEFTOVER_SUFFIXES = ['.tmp', '.part', '.cleaned', '.deleted'] as const
/** The suffix of the files of a segment roll that is not durable yet. */
export const PENDING_SUFFIX = '.roll.tmp'
/** The suffix of a quarantined segment, which an operator must restore or remove. */
export const CORRUPT_SUFFIX = '.corrupt'

/** The subdirectory of a log directory that holds the metadata log, its snapshots and the Raft vote. */
export const METADATA_DIRECTORY = '__cluster_metadata'
export const METADATA_LOG = `${METADATA_DIRECTORY}/log`
/** The subdirectory of a log directory with the web console's history data. It may be deleted and is not backed up. */
export const HISTORY_DIRECTORY = '.history'
/** The subdirectory of the first log directory, or of a backup, with the keys and passwords of `start --secure`. */
export const SECURE_DIRECTORY = '.secure'
/** Describes a backup, and marks its directory as one. No broker starts on it. */
export const BACKUP_MANIFEST_FILE = 'backup.json'
/** Marks a directory that a restore has not finished. No broker starts on it. */
export const UNFINISHED_RESTORE_FILE = 'restore-unfinished'
/** The topic defaults from the broker's static configuration, for a backup of its files. */
export const STATIC_DEFAULTS_FILE = 'static-defaults'

/** Builds a file name as Kafka does: the base offset is padded to 20 digits, so that names sort by offset. */
export function logFileName(baseOffset: number, kind: LogFileKind): string {
  return `${String(baseOffset).padStart(20, '0')}.${kind}`
}

/**
 * The name of a new segment's data file until its roll is durable. An earlier release deletes the file as a leftover,
 * which loses only records that were never reported as durable.
 */
export function pendingSegmentName(baseOffset: number): string {
  return `${logFileName(baseOffset, 'log')}${PENDING_SUFFIX}`
}

/** The base offset in a `pendingSegmentName`, or null for any other name. */
export function parsePendingSegmentName(name: string): number | null {
  const file = name.endsWith(PENDING_SUFFIX) ? parseLogFileName(name.slice(0, -PENDING_SUFFIX.length)) : null
  return file?.kind === 'log' ? file.baseOffset : null
}

/** The name of the file in which recovery saves a truncated tail, for inspection by an operator. */
export function tornFileName(baseOffset: number, position: number): string {
  return `${logFileName(baseOffset, 'log')}.${position}.torn`
}

/** Returns null unless the name is that of a segment, index or producer snapshot file. */
export function parseLogFileName(name: string): { baseOffset: number; kind: LogFileKind } | null {
  const match = LOG_FILE_NAME_PATTERN.exec(name)
  if (match === null) return null
  const baseOffset = Number(match[1])
  return Number.isSafeInteger(baseOffset) ? { baseOffset, kind: match[2] as LogFileKind } : null
}

export function partitionDirectoryName(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

/** Null for a directory that is not a partition's. Topic names may contain '-'; the number comes after the last one. */
export function parsePartitionDirectoryName(name: string): { topic: string; partition: number } | null {
  const match = /^(.+)-(\d{1,10})$/.exec(name)
  return match === null ? null : { topic: match[1] as string, partition: Number(match[2]) }
}
