// Calculates how many client connections and segment files fit within the limit on open files.
import fs from 'node:fs'

/** Descriptors that client sockets never get: for segments, other brokers, probes and the process's own files. */
const RESERVED_MIN = 64
const RESERVED_SHARE = 0.25
/** A larger cache of open files would not help, because reopening a file takes a few microseconds. */
const SEGMENT_FILES_MAX = 16_384

/** The soft limit on open files of this process; null if /proc is unavailable. */
export function openFilesMax(): number | null {
  try {
    const row = /^Max open files\s+(\d+)/m.exec(fs.readFileSync('/proc/self/limits', 'latin1'))
    return row === null ? null : Number(row[1])
  } catch {
    return null
  }
}

/**
 * How many client sockets fit below the descriptor limit. On EMFILE, Node silently accepts and closes connections, and
 * a log cannot roll its segment. Rejecting clients earlier does less harm.
 */
export function connectionsThatFit(configuredMax: number, filesMax: number | null): number {
  if (filesMax === null) return configuredMax
  return Math.max(1, Math.min(configuredMax, filesMax - reservedDescriptors(filesMax)))
}

/**
 * How many segment files may be open: the reserved descriptors, minus some for their other uses, plus most of those
 * that `connectionsMax` client sockets leave unused.
 */
export function segmentFilesThatFit(filesMax: number | null, connectionsMax: number): number {
  if (filesMax === null) return SEGMENT_FILES_MAX
  const reserved = reservedDescriptors(filesMax)
  const unused = Math.max(0, filesMax - reserved - connectionsMax)
  const reservedForSegments = Math.max(reserved / 2, reserved - RESERVED_MIN)
  return Math.min(SEGMENT_FILES_MAX, Math.floor(reservedForSegments) + Math.floor(unused * (1 - RESERVED_SHARE)))
}

function reservedDescriptors(filesMax: number): number {
  return Math.max(RESERVED_MIN, Math.ceil(filesMax * RESERVED_SHARE))
}

/** The number of open file descriptors of this process; null if /proc is unavailable. */
export function countDescriptors(): number | null {
  try {
    // Since Linux 6.2, the directory's size is the count. Listing thousands of entries takes milliseconds.
    const { size } = fs.statSync('/proc/self/fd')
    if (size > 0) return size
    // The listing itself uses one descriptor.
    return fs.readdirSync('/proc/self/fd').length - 1
  } catch {
    return null
  }
}
