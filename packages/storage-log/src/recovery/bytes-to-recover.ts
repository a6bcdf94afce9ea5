// Estimates how many bytes log recovery will read, before it starts.
import type { Disk } from '@streambus/base'
import { LOG_CONFIG_DEFAULTS } from '../config.ts'
import { parseLogFileName } from '../file-names.ts'
import { REPLAY_BYTES_MAX } from '../log-layout.ts'
import { OpenFiles } from '../segment/open-files.ts'
import { openSegment } from '../segment/segment-life.ts'

/**
 * Estimates from the indexes how many bytes of the last segment are above `recoveryPoint`. For a large segment it
 * includes the bytes since the last producer snapshot. Costs a few small reads. Throws DiskError.
 */
export function bytesToRecover(disk: Disk, directory: string, recoveryPoint: number): number {
  let baseOffset = -1
  let snapshotOffset = -1
  for (const { name } of disk.list(directory)) {
    const file = parseLogFileName(name)
    if (file?.kind === 'log') baseOffset = Math.max(baseOffset, file.baseOffset)
    if (file?.kind === 'snapshot') snapshotOffset = Math.max(snapshotOffset, file.baseOffset)
  }
  if (baseOffset < 0) return 0
  const { indexIntervalBytes } = LOG_CONFIG_DEFAULTS
  const silent = { onIndexRebuilt() {}, onSyncWanted() {} }
  const context = { disk, directory, indexIntervalBytes, openFiles: new OpenFiles(1), ...silent }
  const segment = openSegment(context, { baseOffset, nextBaseOffset: -1, nowMs: 0 })
  try {
    const { sizeBytes } = segment
    const isWalked = sizeBytes > REPLAY_BYTES_MAX && snapshotOffset < recoveryPoint
    return sizeBytes - segment.beginReplay(isWalked ? snapshotOffset : recoveryPoint)
  } finally {
    segment.release()
  }
}
