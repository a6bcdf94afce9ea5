// Blocks the startup of a broker that created a new cluster while its original cluster still exists (split brain).

import { type Disk, DiskError, readWhole, replaceWhole } from '@streambus/base'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { readText } from './meta-properties.ts'

/** The marker file is in the metadata directory, so removing the second cluster's metadata also removes the marker. */
const MARKER_FILE = `${METADATA_DIRECTORY}/second-cluster`
/** When this broker created its cluster on an empty disk, in milliseconds since the Unix epoch. */
const CREATED_FILE = `${METADATA_DIRECTORY}/cluster-created`

/**
 * Writes `problem` to a marker file that blocks startup. Exiting is not enough, because a service manager would restart
 * the broker.
 */
export function markAsSecondCluster(disk: Disk, logDirectory: string, problem: string): void {
  replaceWhole(disk, `${logDirectory}/${MARKER_FILE}`, Buffer.from(problem))
}

export function throwIfSecondCluster(disk: Disk, logDirectories: readonly string[]): void {
  const marker = logDirectories.map(path => `${path}/${MARKER_FILE}`).find(file => disk.exists(file))
  if (marker === undefined) return
  throw new Error(`${readWhole(disk, marker).toString()}. If that no longer applies, delete ${marker}`)
}

/** Stores the creation time durably. A disk error is ignored: without the file, a split brain is only logged. */
export function recordClusterCreation(disk: Disk, logDirectory: string, nowMs: number): void {
  try {
    replaceWhole(disk, `${logDirectory}/${CREATED_FILE}`, Buffer.from(nowMs.toFixed(0)))
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
}

/**
 * When this broker created its cluster. Null if the broker joined or was restored, if an earlier release created the
 * cluster, or if the file is unreadable.
 */
export function clusterCreatedMs(disk: Disk, logDirectory: string): number | null {
  try {
    const text = readText(disk, `${logDirectory}/${CREATED_FILE}`) ?? ''
    return /^\d+$/.test(text) ? Number(text) : null
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
