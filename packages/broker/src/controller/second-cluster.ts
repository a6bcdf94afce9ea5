// Keeps a broker from starting once it is known to form a second cluster beside the one that it belonged to.
import { type Disk, readWhole, replaceWhole } from '@streambus/base'
import { METADATA_DIRECTORY } from '@streambus/storage-log'

/** It is in the metadata directory, so it goes away with the metadata that it rejects. */
const MARKER = `${METADATA_DIRECTORY}/second-cluster`

/** `problem` has the evidence and the remedy. Without the marker, a service manager would restart the broker. */
export function markAsSecondCluster(disk: Disk, logDirectory: string, problem: string): void {
  replaceWhole(disk, `${logDirectory}/${MARKER}`, Buffer.from(problem))
}

export function refuseSecondCluster(disk: Disk, logDirectories: readonly string[]): void {
  const marker = logDirectories.map(path => `${path}/${MARKER}`).find(file => disk.exists(file))
  if (marker === undefined) return
  throw new Error(`${readWhole(disk, marker).toString()}. If that no longer applies, delete ${marker}`)
}
