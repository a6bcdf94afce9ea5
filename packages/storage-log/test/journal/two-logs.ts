// Two logs of one directory on a disk whose fsyncs the test completes.
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { type Log, LogDirectory } from '../../src/index.ts'
import { append, newDisk, openLog } from '../helpers.ts'

export function twoLogs(options: ConstructorParameters<typeof MemoryDisk>[0] = { syncs: 'manual' }) {
  const disk = newDisk(options)
  const directory = LogDirectory.open(disk, '/data')
  const [first, second] = ['a', 'b'].map(name => {
    const path = directory.partitionPath(name, 0)
    return openLog(disk, { directory: path, journal: directory.journal }).log
  }) as [Log, Log]
  const write = (log: Log): void => {
    append(log)
    log.requestSync()
  }
  // The name of the journal's file is fsynced once.
  write(openLog(disk, { directory: '/data/other-0', journal: directory.journal }).log)
  disk.completeSyncs()
  const reopened = (name: string): Log => {
    const { journal, path } = LogDirectory.open(disk, '/data')
    return openLog(disk, { directory: `${path}/${name}-0`, journal }).log
  }
  return { disk, directory, first, second, write, reopened }
}
