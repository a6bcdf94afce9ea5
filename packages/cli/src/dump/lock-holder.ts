// Finds out which process uses a log directory, without touching its lock.
import { lockHolder as holderOfFile } from '@streambus/base/node'

/**
 * Describes the process that holds a log directory's lock; null if there is none or it cannot be determined. Does not
 * take the lock, which would write to the directory.
 */
export function lockHolder(logDirectory: string): string | null {
  try {
    return holderOfFile(`${logDirectory}/.lock`)
  } catch {
    return null
  }
}
