// Wraps a disk and counts the fsyncs of logs.
import type { Disk, DiskFile } from '@streambus/base'

/** Counts each successful fsync of a segment. A journal fsync counts once per log that has written to the journal. */
export class CountingDisk {
  syncs = 0
  readonly disk: Disk

  constructor(disk: Disk) {
    this.disk = {
      open: (path, options) => this.#counted(disk.open(path, options)),
      exists: path => disk.exists(path),
      sizeOf: path => disk.sizeOf(path),
      list: directory => disk.list(directory),
      makeDirectory: path => disk.makeDirectory(path),
      rename: (from, to) => disk.rename(from, to),
      unlink: path => disk.unlink(path),
      removeDirectory: path => disk.removeDirectory(path),
      syncDirectory: path => disk.syncDirectory(path),
      syncDirectorySoon: (path, done) => disk.syncDirectorySoon(path, done),
      space: directory => disk.space(directory),
      lock: path => disk.lock(path)
    }
  }

  #counted(file: DiskFile): DiskFile {
    const isJournal = file.path.includes('/.journal-')
    if (!/\.log(\.roll\.tmp)?$/.test(file.path) && !isJournal) return file
    let written = isJournal ? 0 : 1
    return {
      path: file.path,
      write: (parts, position) => {
        file.write(parts, position)
        if (isJournal) written += logsIn(Buffer.concat(parts))
      },
      read: (target, position) => file.read(target, position),
      sync: done => {
        // The fsync of a segment roll, or of a log that is being closed, is no group commit.
        const isGroupCommit = new Error('fsync').stack?.includes('fsync-work') !== true
        file.sync(error => {
          if (error === null && isGroupCommit) this.syncs += written
          if (isJournal) written = 0
          done(error)
        })
      },
      syncNow: () => file.syncNow(),
      truncate: sizeBytes => file.truncate(sizeBytes),
      sizeBytes: () => file.sizeBytes(),
      close: () => file.close()
    }
  }
}

/** The number of logs with records in a journal frame. Preallocated space has none. */
function logsIn(frame: Buffer): number {
  let count = 0
  const end = frame.readUInt32BE(8)
  for (let at = 22; at < end; at += 18 + frame.readUInt16BE(at) + frame.readUInt32BE(at + 14)) {
    // An entry with a negative base offset holds a log's identity, not its records.
    if (frame.readInt8(at + 2) >= 0) count++
  }
  return count
}
