// Keeps a broker from starting once it is known to form a second cluster beside the one that it belonged to.

import { type Disk, DiskError, readWhole, replaceWhole } from '@streambus/base'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { readText } from './meta-properties.ts'

/** The marker file is in the metadata directory, so it goes away with the metadata that it rejects. */
const MARKER_FILE = `${METADATA_DIRECTORY}/second-cluster`
/** When this broker created its cluster on an empty disk, in milliseconds since the Unix epoch. */
const CREATED_FILE = `${METADATA_DIRECTORY}/cluster-created`

/** `problem` has the evidence and the remedy. Without the marker, a service manager would restart the broker. */
export function markAsSecondCluster(disk: Disk, logDirectory: string, problem: string): void {
  replaceWhole(disk, `${logDirectory}/${MARKER_FILE}`, Buffer.from(problem))
}

export function throwIfSecondCluster(disk: Disk, logDirectories: readonly string[]): void {
  const marker = logDirectories.map(path => `${path}/${MARKER_FILE}`).find(file => disk.exists(file))
  if (marker === undefined) return
  throw new Error(`${readWhole(disk, marker).toString()}. If that no longer applies, delete ${marker}`)
}

/** Not fsynced, which would slow the first start. Without the file, a second cluster is logged instead of stopped. */
export function recordClusterCreation(disk: Disk, logDirectory: string, nowMs: number): void {
  try {
    const file = disk.open(`${logDirectory}/${CREATED_FILE}`, { create: true })
    try {
      file.write([Buffer.from(nowMs.toFixed(0))], 0)
    } finally {
      file.close()
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
}

/**
 * When this broker created its cluster. Null: the broker joined its cluster or was restored, an earlier release created
 * it, or the file is unreadable.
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
