// Handles held files. On Windows, a file that another program has open may not be opened, replaced or deleted.
import { type Disk, type DiskError, type DiskWork, type HeldFileWait, mayBeInUse } from './disk.ts'

const DELAY_MS_MAX = 128
/** How long a starting broker waits for held files. It has no clients yet, and needs the files to continue. */
export const STARTUP_HELD_FILE_WAIT_MS = 30_000

/** Returns `disk` with that wait, for the steps of a startup that run outside the broker. */
export function withStartupWait(disk: Disk): Disk {
  return disk.withHeldFileWait?.((_error, _delayMs, waitedMs) => waitedMs < STARTUP_HELD_FILE_WAIT_MS) ?? disk
}

/** Repeats an operation that fails on a held file, with growing delays, for as long as `mayWait` allows. */
export function retryWhileHeld<T>(run: () => T, mayWait: HeldFileWait, sleep: (ms: number) => void): T {
  for (let waitedMs = 0; ;) {
    try {
      return run()
    } catch (error) {
      const delayMs = Math.min(waitedMs + 1, DELAY_MS_MAX)
      if (!mayBeInUse(error) || !mayWait(error as DiskError, delayMs, waitedMs)) throw error
      sleep(delayMs)
      waitedMs += delayMs
    }
  }
}

/** Runs `work` that may be omitted or repeated later. Returns false if it has failed on a held file. */
export function unlessHeld(work: () => void): boolean {
  try {
    work()
    return true
  } catch (error) {
    if (mayBeInUse(error)) return false
    throw error
  }
}

/** Like `unlessHeld`, for work with asynchronous fsyncs. */
export function* unlessHeldSteps(work: DiskWork): DiskWork {
  try {
    yield* work
  } catch (error) {
    if (!mayBeInUse(error)) throw error
  }
}

/** Deletes a file that does no harm if it stays. Returns false if it is held. Throws any other DiskError. */
export function discardFile(disk: Disk, path: string): boolean {
  return !disk.exists(path) || unlessHeld(() => disk.unlink(path))
}
