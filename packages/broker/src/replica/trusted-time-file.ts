// Saves the last time that the retention clock trusted, so that it survives a restart.
import { type Disk, readWhole, replaceWhole } from '@streambus/base'

const FILE = 'retention-clock-checkpoint'
const VERSION = '0'

/** The latest trusted time in any log directory; null if none has one. */
export function readTrustedTime(disk: Disk, logDirectories: readonly string[]): number | null {
  let latestMs: number | null = null
  for (const directory of logDirectories) {
    const path = `${directory}/${FILE}`
    if (!disk.exists(path)) continue
    // A corrupt file is ignored: it only guards against a clock that is wrong at startup.
    const text = /^0\n(\d{1,15})\n$/.exec(readWhole(disk, path).toString('utf8'))?.[1]
    if (text !== undefined) latestMs = Math.max(latestMs ?? 0, Number(text))
  }
  return latestMs
}

/** Durable when it returns. Throws DiskError. */
export function writeTrustedTime(disk: Disk, logDirectory: string, trustedMs: number): void {
  replaceWhole(disk, `${logDirectory}/${FILE}`, Buffer.from(`${VERSION}\n${trustedMs}\n`))
}
