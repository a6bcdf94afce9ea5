// Drops the operating system's page cache and flushes its dirty pages before a measurement.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'

const DROP_CACHES = '/proc/sys/vm/drop_caches'

/**
 * Drops the page cache of the whole machine, because Node has no posix_fadvise to do so for one file. Returns false if
 * the process lacks permission. Dirty pages are not dropped, so fsync them first.
 */
export function dropPageCache(): boolean {
  try {
    fs.writeFileSync(DROP_CACHES, '1')
    return true
  } catch {
    return false
  }
}

/** Flushes all dirty pages of a file, including those written through other descriptors. */
export function syncFile(path: string): void {
  const fd = fs.openSync(path, 'r+')
  try {
    fs.fdatasyncSync(fd)
  } finally {
    fs.closeSync(fd)
  }
}

/** Flushes all dirty pages on the machine, so that writeback from the setup does not slow down the measurement. */
export function settleDisk(): void {
  execFileSync('sync')
}
