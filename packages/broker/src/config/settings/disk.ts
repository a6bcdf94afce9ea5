// Definitions of the settings for slow, stuck and full disks, for background checksum verification (scrubbing), and for
// wall-clock jumps that affect retention.
import { dynamicSettings, int, long } from '../setting.ts'

const GIB = 1024 * 1024 * 1024
const INT_MAX = 2 ** 31 - 1

/** Kafka has none of these settings. */
export const DISK_SETTINGS = dynamicSettings({
  'log.dir.stall.warn.ms': int({
    default: 5_000,
    min: 0,
    doc: 'When an fsync takes longer than this, the broker logs a warning and defers background writes to that log directory. 0: disabled.'
  }),
  'log.dir.stall.refuse.ms': int({
    default: 30_000,
    min: 0,
    doc: 'While an fsync has been pending for longer than this, the broker rejects produce requests for that log directory and reports itself unhealthy. 0: disabled.'
  }),
  'log.dir.stall.exit.ms': int({
    default: 60_000,
    min: 0,
    doc: 'When an fsync takes longer than this, the broker exits with code 74. 0: disabled.'
  }),
  'log.dir.free.warn.bytes': long({
    default: 5 * GIB,
    min: 0,
    doc: 'The broker warns when a log directory has less free space than this, or than 15 % of its disk if that is less. 0: disabled.'
  }),
  'log.dir.free.refuse.bytes': long({
    default: GIB,
    min: 0,
    doc: 'The broker rejects produce requests when a log directory has less free space than this, or than 5 % of its disk if that is less. 0: only when the disk is full.'
  }),
  'log.scrub.interval.ms': long({
    default: 86_400_000,
    min: 1_000,
    doc: 'The time in which the scrubber verifies the checksums of all replicated logs on a broker once. It reads at least 1 MB/s, and uses at most 10 % of the event loop, so a pass over a slow disk can take longer.'
  }),
  'log.retention.clock.jump.ms': long({
    default: 600_000,
    min: 1_000,
    max: INT_MAX,
    doc: 'Retention initially ignores a forward jump of the wall clock that is larger than this.'
  }),
  'log.retention.clock.patience.ms': long({
    default: 3_600_000,
    min: 0,
    doc: 'How long the broker must run after a forward jump of the wall clock, or a downtime, before anything expires by the new time. 0: no delay.'
  })
})

export interface DiskLimits {
  /** The fsync durations at which the broker warns, rejects writes and exits. 0 disables a threshold. */
  readonly warnMs: number
  readonly refuseMs: number
  readonly exitMs: number
  /** The free disk space below which the broker warns and rejects writes. 0 disables a threshold. */
  readonly warnBytes: number
  readonly refuseBytes: number
}

/** The thresholds at which a log directory counts as stalled or low on disk space. */
export function diskLimits(values: Readonly<Record<keyof typeof DISK_SETTINGS, number>>): DiskLimits {
  return {
    warnMs: values['log.dir.stall.warn.ms'],
    refuseMs: values['log.dir.stall.refuse.ms'],
    exitMs: values['log.dir.stall.exit.ms'],
    warnBytes: values['log.dir.free.warn.bytes'],
    refuseBytes: values['log.dir.free.refuse.bytes']
  }
}
