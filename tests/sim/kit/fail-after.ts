// Stops a process at a chosen disk operation.
import { type Clock, DiskError } from '@streambus/base'
import type { MemoryDisk } from '@streambus/testkit'

/**
 * Runs `task` while every disk operation after the first `count` fails, so that its cleanup cannot change the disk.
 * Resolves with true if an operation has failed. The caller then simulates kill -9 or a power loss.
 */
export async function failAfter(disk: MemoryDisk, count: number, task: () => Promise<unknown>): Promise<boolean> {
  const hit = disk.hit.bind(disk)
  let remaining = count
  disk.hit = (operation, path) => {
    if (operation !== 'read' && --remaining < 0) throw new DiskError({ code: 'EIO', operation, path })
  }
  try {
    await task()
  } catch (error) {
    if (remaining >= 0) throw error
  } finally {
    disk.hit = hit
  }
  return remaining < 0
}

/** The clock of a process whose timers end with the disk's next kill or crash. */
export function clockUntilCrash(clock: Clock, disk: MemoryDisk): Clock {
  const { boot } = disk
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after: (delayMs, run) => clock.after(delayMs, () => disk.boot === boot && run())
  }
}
