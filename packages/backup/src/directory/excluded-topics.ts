// Removes the records of topics with `streambus.backup.enable=false` from the copy of a broker's files.
import fs from 'node:fs'
import type { Clock } from '@streambus/base'
import { nodeDisk } from '@streambus/base/node'
import { LogCorrupt } from '@streambus/storage-log'
import { modeOf, restrictTree } from '../files.ts'
import { openOfflineLog } from '../offline-log.ts'
import type { CopiedPartition } from './copy-logs.ts'

/** Replaces the copied log with an empty one that starts at its end offset. Returns the bytes removed. */
export function emptyPartition({ mirror }: CopiedPartition, clock: Clock): number {
  const { to: directory, bytes } = mirror
  const fileMode = fs.readdirSync(directory).reduce((mode, name) => mode & modeOf(`${directory}/${name}`), 0o777)
  try {
    const log = openOfflineLog({ disk: nodeDisk, clock, directory })
    log.restartAt(log.logEndOffset)
    log.closeClean()
    return bytes
  } catch (error) {
    // A corrupt log has no known end offset. It stays in the copy, and the verification reports it.
    if (!(error instanceof LogCorrupt)) throw error
    return 0
  } finally {
    restrictTree(directory, fileMode)
  }
}
