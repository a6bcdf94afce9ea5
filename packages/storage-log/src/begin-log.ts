// Makes the first files of a new log durable before it is opened, so that many new logs can fsync concurrently.
import { type Disk, type DiskWork, syncedDirectory, syncedFile } from '@streambus/base'
import { logFileName } from './file-names.ts'

/**
 * Creates a log's directory with an empty first segment and the caller's file `own`, so that `Log.open` needs no fsync.
 * Afterwards everything is durable except the directory's own name. Throws DiskError.
 */
export function* beginLog(
  disk: Disk,
  directory: string,
  own: { readonly name: string; readonly bytes: Uint8Array }
): DiskWork {
  disk.makeDirectory(directory)
  disk.open(`${directory}/${logFileName(0, 'log')}`, { create: true }).close()
  const path = `${directory}/${own.name}`
  const file = disk.open(path, { create: true })
  try {
    file.write([own.bytes], 0)
  } finally {
    file.close()
  }
  yield () => syncedFile(disk, path)
  yield () => syncedDirectory(disk, directory)
}
