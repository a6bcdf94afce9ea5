// Reads the checkpoints and the clean-shutdown marker of a log directory for `verify-log`.
import { type Disk, readWhole } from '@streambus/base'
import { CLEANER_CHECKPOINT, LOG_START_CHECKPOINT, RECOVERY_POINT_CHECKPOINT } from '../directory/checkpoints.ts'
import { parseCleanMarker } from '../directory/clean-shutdown.ts'
import { METADATA_DIRECTORY } from '../file-names.ts'
import { readJournal } from '../journal/replay-journal.ts'
import { type AddIssue, reporterFor, type VerifyReport } from './report.ts'
import { type CheckpointText, readCheckpointText, readIfExists } from './small-file.ts'

const CLEAN_MARKER = '.kafka_cleanshutdown'

/** A log directory's shutdown state and checkpoints. The maps are keyed by partition directory name. */
export interface DirectoryContext {
  /** Whether the last shutdown was clean, so that everything was fsynced and the checkpoints are exact. */
  readonly isClean: boolean
  readonly recoveryPoints: ReadonlyMap<string, number>
  readonly logStarts: ReadonlyMap<string, number>
  /** The first dirty offsets from the cleaner checkpoint, or null if unknown. No file means no compaction. */
  readonly cleaned: ReadonlyMap<string, number> | null
  /** Whether Apache Kafka wrote the directory, whose checkpoint files then have no checksums. Default: false. */
  readonly isKafka?: boolean
}

export const NO_CONTEXT: DirectoryContext = {
  isClean: false,
  recoveryPoints: new Map(),
  logStarts: new Map(),
  cleaned: null
}

/** Reads the checkpoints and the clean shutdown marker of a log directory, and reports on them. Throws DiskError. */
export function readDirectoryContext(disk: Disk, logDirectory: string, report: VerifyReport): DirectoryContext {
  const isKafka = isKafkaDirectory(disk, logDirectory)
  const recoveryPoints = readOffsets(disk, `${logDirectory}/${RECOVERY_POINT_CHECKPOINT}`, report, isKafka)
  const logStarts = readOffsets(disk, `${logDirectory}/${LOG_START_CHECKPOINT}`, report, isKafka)
  const hasCleanerCheckpoint = disk.exists(`${logDirectory}/${CLEANER_CHECKPOINT}`)
  const firstDirtyOffsets = readOffsets(disk, `${logDirectory}/${CLEANER_CHECKPOINT}`, report, isKafka)
  const { files, parts } = readJournal(disk, logDirectory)
  for (const { file, isCorrupt } of files) {
    if (isCorrupt)
      reporterFor(report, `${logDirectory}/${file}`)('damage', 'bad-crc', -1, 'a part of the journal is corrupt')
  }
  // A log with journal entries may end below its recovery point until the next startup replays the journal.
  for (const name of parts.keys()) recoveryPoints?.delete(name)
  return {
    isClean: readMarker(disk, `${logDirectory}/${CLEAN_MARKER}`, report, isKafka),
    isKafka,
    recoveryPoints: recoveryPoints ?? new Map(),
    logStarts: logStarts ?? new Map(),
    cleaned: recoveryPoints !== null && !hasCleanerCheckpoint ? new Map() : firstDirtyOffsets
  }
}

function readOffsets(disk: Disk, path: string, report: VerifyReport, isKafka: boolean): Map<string, number> | null {
  const addIssue = reporterFor(report, path)
  const bytes = readIfExists(disk, path, addIssue)
  if (bytes === null) return null
  const text = readCheckpointText(bytes, { numbers: 2, isNamed: true, needsChecksum: !isKafka })
  if (text.problem !== null) addIssue('damage', 'bad-checkpoint', text.problem.at, text.problem.message)
  checkRows(text, addIssue)
  report.file({ path, kind: 'offset-checkpoint', bytes: bytes.length, counts: { partitions: text.rows.length } })
  const entries = text.rows.map((row, i): [string, number] => [`${text.names[i]}-${row[0]}`, row[1] as number])
  // Treat a corrupt checkpoint as missing, as the broker does.
  return text.problem === null ? new Map(entries) : null
}

function checkRows(text: CheckpointText, addIssue: AddIssue): void {
  const seenPartitions = new Set<string>()
  for (const [i, [partition = 0, offset = 0]] of text.rows.entries()) {
    const key = `${text.names[i]}-${partition}`
    if (seenPartitions.has(key)) addIssue('damage', 'bad-checkpoint', -1, `${key} appears twice`)
    if (partition < 0 || offset < 0) addIssue('damage', 'bad-checkpoint', -1, `${key} with offset ${offset}`)
    seenPartitions.add(key)
  }
}

function readMarker(disk: Disk, path: string, report: VerifyReport, isKafka: boolean): boolean {
  const addIssue = reporterFor(report, path)
  const bytes = readIfExists(disk, path, addIssue)
  if (bytes === null) return false
  const isStreamBusMarker = parseCleanMarker(bytes.toString('utf8')) !== null
  // Before 3.7, Kafka's marker is an empty file.
  const isEmptyKafkaMarker = isKafka && bytes.length === 0
  const problem = isEmptyKafkaMarker
    ? null
    : (markerProblem(bytes) ?? (isStreamBusMarker || isKafka ? null : 'it has no CRC-32C'))
  if (problem !== null) addIssue('damage', 'bad-checkpoint', 0, problem)
  report.file({ path, kind: 'clean-marker', bytes: bytes.length, counts: {} })
  return problem === null
}

/**
 * Returns why a clean shutdown marker is invalid, or null. StreamBus and Kafka write JSON with a version and broker
 * epoch.
 */
export function markerProblem(bytes: Buffer): string | null {
  try {
    const value: unknown = JSON.parse(bytes.toString('utf8'))
    const isMarker = typeof value === 'object' && value !== null && 'version' in value
    if (!isMarker) return 'it is not {"version":…,"brokerEpoch":…}'
    const isCorrupt = 'crc32c' in value && parseCleanMarker(bytes.toString('utf8')) === null
    return isCorrupt ? 'its CRC-32C is wrong' : null
  } catch {
    return 'it is not JSON'
  }
}

const META_PROPERTIES = 'meta.properties'
const KAFKA_FILES = ['bootstrap.checkpoint', `${METADATA_DIRECTORY}-0`]
const STREAMBUS_FILES = [METADATA_DIRECTORY, `${META_PROPERTIES}.copy`, '.ballast', '.journal-0', '.journal-1']

/**
 * Whether Apache Kafka wrote the directory. This requires evidence of Kafka and none of StreamBus, so that corruption
 * cannot exempt a StreamBus directory from checksum verification. Throws DiskError.
 */
function isKafkaDirectory(disk: Disk, directory: string): boolean {
  const hasFile = (name: string): boolean => disk.exists(`${directory}/${name}`)
  if (!hasFile(META_PROPERTIES) || STREAMBUS_FILES.some(hasFile)) return false
  const properties = readWhole(disk, `${directory}/${META_PROPERTIES}`).toString('latin1')
  // Java begins a properties file with a comment.
  return !/^checksum=/m.test(properties) && (properties.startsWith('#') || KAFKA_FILES.some(hasFile))
}
