// Checks a whole log directory offline: its checkpoints first, then every partition.
import type { Disk } from '@streambus/base'
import { HISTORY_DIRECTORY, METADATA_DIRECTORY, METADATA_LOG, parsePartitionDirectoryName } from '../file-names.ts'
import { type DirectoryContext, readDirectoryContext } from './directory-context.ts'
import { classifyFileName } from './file-kind.ts'
import { reporterFor, type VerifyOptions, type VerifyReport } from './report.ts'
import { type PartitionFacts, verifyPartition } from './verify-partition.ts'

export interface VerifyDirectoryOptions extends VerifyOptions {
  readonly disk: Disk
  /** A log directory: the checkpoints, and a directory per partition. */
  readonly directory: string
  readonly report: VerifyReport
  /** Called after each partition. */
  readonly onPartition?: (facts: PartitionFacts) => void
}

/** Checks a log directory and all its partitions, changing nothing. Throws DiskError if it cannot be listed. */
export async function verifyLogDirectory(options: VerifyDirectoryOptions): Promise<void> {
  const { disk, directory, report } = options
  const context = readDirectoryContext(disk, directory, report)
  const partitions: string[] = []
  for (const { name, isDirectory } of disk.list(directory)) {
    const addIssue = reporterFor(report, `${directory}/${name}`)
    const isPartition = isDirectory && parsePartitionDirectoryName(name) !== null
    if (isPartition) partitions.push(name)
    else if (isDirectory && /-(future|moved)$/.test(name))
      addIssue('info', 'leftover', -1, 'part of an unfinished move between log directories')
    else if (isDirectory && /-(delete|stray|retained)$/.test(name))
      addIssue('info', 'leftover', -1, 'a stray or deleted partition directory')
    else if (isDirectory && (name === METADATA_DIRECTORY || name === HISTORY_DIRECTORY)) continue
    else if (isDirectory) addIssue('info', 'unknown-file', -1, 'not a partition directory')
    else reportFile(name, addIssue)
  }
  for (const name of partitions) {
    const summary = await verifyPartition({ ...options, directory: `${directory}/${name}`, context })
    options.onPartition?.(summary)
  }
  if (disk.exists(`${directory}/${METADATA_LOG}`)) {
    const metadata = { ...options, directory: `${directory}/${METADATA_LOG}`, report: metadataLogReport(report) }
    options.onPartition?.(await verifyPartition(metadata))
  }
  reportMissing(context, partitions, options)
}

/**
 * Filters out the findings that are normal for the metadata log. It has preallocated zeros at its end, starts after a
 * Raft snapshot, and has no producers.
 */
function metadataLogReport(report: VerifyReport): VerifyReport {
  return {
    ...report,
    finding(finding) {
      const isPreallocation = finding.code === 'zero-tail' && finding.severity !== 'damage'
      if (!isPreallocation && finding.code !== 'unchecked-snapshot') report.finding(finding)
    }
  }
}

function reportFile(name: string, addIssue: ReturnType<typeof reporterFor>): void {
  const file = classifyFileName(name)
  if (file === null) addIssue('info', 'unknown-file', -1, 'unknown file in a log directory')
  else if (file.suffixes.length > 0)
    addIssue('info', 'leftover', -1, 'temporary file from an interrupted write; the next start replaces it')
}

/** Reports checkpointed partitions without a directory, which were deleted or lost. */
function reportMissing(
  context: DirectoryContext,
  partitions: readonly string[],
  options: VerifyDirectoryOptions
): void {
  const missingPartitions = [...context.recoveryPoints.keys()].filter(name => !partitions.includes(name))
  for (const name of missingPartitions) {
    const addIssue = reporterFor(options.report, `${options.directory}/${name}`)
    addIssue('info', 'lost-records', -1, 'a checkpoint lists this partition, but its directory is missing (deleted?)')
  }
}
