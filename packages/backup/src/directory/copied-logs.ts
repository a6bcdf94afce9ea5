// Opens the logs of a finished copy, to change them before a backup is complete.
import fs from 'node:fs'
import type { Clock } from '@streambus/base'
import { nodeDisk } from '@streambus/base/node'
import {
  type Log,
  LogCorrupt,
  parsePendingSegmentName,
  RECOVERY_POINT_CHECKPOINT,
  readOffsetCheckpoint
} from '@streambus/storage-log'
import { modeOf, restrictTree } from '../files.ts'
import { openOfflineLog } from '../offline-log.ts'
import type { CopiedPartition, LogsCopy } from './copy-logs.ts'

/** Recovers a copied log, passes it to `edit`, and closes it durably. */
type CopiedLogEditor = (partition: CopiedPartition, edit: (log: Log) => void) => void

export function copiedLogEditor(copy: LogsCopy, clock: Clock): CopiedLogEditor {
  const recoveryPoints = new Map<string, number>(
    copy.directories.flatMap(({ to }) =>
      readOffsetCheckpoint(nodeDisk, `${to}/${RECOVERY_POINT_CHECKPOINT}`).entries.map(
        ({ topic, partition, offset }) => [`${to}/${topic}-${partition}`, offset] as const
      )
    )
  )
  return ({ mirror: { to: directory } }, edit) => {
    const fileMode = fs.readdirSync(directory).reduce((mode, name) => mode & modeOf(`${directory}/${name}`), 0o777)
    try {
      const recoveryPoint = recoveryPoints.get(directory) ?? 0
      const log = openOfflineLog({ disk: nodeDisk, clock, directory, recoveryPoint })
      edit(log)
      log.closeClean()
    } catch (error) {
      // Skip a corrupt partition: the verification reports it, and a broker keeps it offline.
      if (!(error instanceof LogCorrupt)) throw error
    }
    restrictTree(directory, fileMode)
  }
}

/** Lets recovery give pending segments their final names, because `topic restore` and earlier releases skip them. */
export function completePendingRolls(copy: LogsCopy, clock: Clock): void {
  const editLog = copiedLogEditor(copy, clock)
  for (const partition of copy.partitions) {
    const names = fs.readdirSync(partition.mirror.to)
    if (names.some(name => parsePendingSegmentName(name) !== null)) editLog(partition, () => {})
  }
}
