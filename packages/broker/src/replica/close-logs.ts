// Closes the logs of all partitions, even if some fail.
import type { Log } from '@streambus/storage-log'

/**
 * A `clean` close fsyncs each log and saves its state for a fast restart. Closes all logs and returns the first error.
 */
export function closeLogs(logs: Iterable<Log>, clean: boolean): unknown {
  let failure: unknown = null
  for (const log of logs) {
    try {
      if (clean) log.closeClean()
      else log.closeUnclean()
    } catch (error) {
      failure ??= error
      log.closeUnclean()
    }
  }
  return failure
}
