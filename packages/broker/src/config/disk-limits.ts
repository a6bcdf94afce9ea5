// Reads from the settings when a log directory counts as slow, stuck or full.
import type { ConfigValues } from './schema.ts'

export interface DiskLimits {
  /** The fsync durations at which the broker warns, rejects writes and exits. 0 disables a step. */
  readonly warnMs: number
  readonly refuseMs: number
  readonly exitMs: number
  /** The free disk space below which the broker warns and rejects writes. 0 disables a step. */
  readonly warnBytes: number
  readonly refuseBytes: number
}

/** When a log directory counts as stalled or short of space. */
export function diskLimits(values: ConfigValues): DiskLimits {
  return {
    warnMs: values['log.dir.stall.warn.ms'],
    refuseMs: values['log.dir.stall.refuse.ms'],
    exitMs: values['log.dir.stall.exit.ms'],
    warnBytes: values['log.dir.free.warn.bytes'],
    refuseBytes: values['log.dir.free.refuse.bytes']
  }
}
