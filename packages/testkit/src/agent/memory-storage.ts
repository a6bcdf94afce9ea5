// The storage of a broker with `memory: true`.
import path from 'node:path'
import type { Clock, Disk } from '@streambus/base'
import { nodeDisk } from '@streambus/base/node'
import type { BrokerOptions } from '@streambus/broker'
import { inlineRunner } from '@streambus/broker/inline-compaction'
import { MemoryDisk } from '../memory-disk.ts'

/**
 * Keeps the log directories in memory. Other files that the settings name, such as a keystore or the audit log, are on
 * the real disk.
 */
export function memoryStorage(logDirs: readonly string[]): Disk {
  const memory = new MemoryDisk()
  const roots = logDirs.map(withSeparator)
  const diskOf = (file: string): Disk => {
    const absolutePath = withSeparator(file)
    // A log directory's parents are in memory too, because creating the directory changes and fsyncs them.
    return roots.some(root => absolutePath.startsWith(root) || root.startsWith(absolutePath)) ? memory : nodeDisk
  }
  return {
    open: (file, options) => diskOf(file).open(file, options),
    exists: file => diskOf(file).exists(file),
    sizeOf: file => diskOf(file).sizeOf(file),
    list: directory => diskOf(directory).list(directory),
    makeDirectory: directory => diskOf(directory).makeDirectory(directory),
    rename: (from, to) => diskOf(from).rename(from, to),
    unlink: file => diskOf(file).unlink(file),
    removeDirectory: directory => diskOf(directory).removeDirectory(directory),
    syncDirectory: directory => diskOf(directory).syncDirectory(directory),
    syncDirectorySoon: (directory, done) => diskOf(directory).syncDirectorySoon(directory, done),
    space: directory => diskOf(directory).space(directory),
    lock: directory => diskOf(directory).lock(directory)
  }
}

/** Broker options for `disk`. Compaction runs inline, because worker threads can only access the real disk. */
export function brokerOptionsForDisk(disk: Disk, clock: Clock): Pick<BrokerOptions, 'disk' | 'compaction'> {
  return { disk, compaction: inlineRunner(disk, clock) }
}

function withSeparator(file: string): string {
  return path.join(path.resolve(file), path.sep)
}
