// A simulated cluster on the storage of the product, whose disks are simulated in turn.
import type { Timeline } from '../../../../tests/sim/kit/timeline.ts'
import { RealDisk } from './real-disk.ts'
import { type Outcome, Simulation, type SimulationOptions } from './simulation.ts'

function clockOf(events: Timeline) {
  return {
    monotonicMs: () => events.nowMs,
    wallMs: () => Math.floor(1_700_000_000_000 + events.nowMs),
    after(delayMs: number, run: () => void) {
      let isCancelled = false
      events.after(delayMs, () => isCancelled || run())
      return {
        cancel: () => {
          isCancelled = true
        }
      }
    }
  }
}

/** `failures`: how many of a thousand writes and fsyncs of a disk fail. */
export async function simulateStorage(options: SimulationOptions & { readonly failures: number }): Promise<Outcome> {
  const { failures } = options
  const disks: RealDisk[] = []
  const simulation = new Simulation({
    ...options,
    newDisk({ id, first, events, random }) {
      const disk = new RealDisk({ id, first, random, failures, clock: clockOf(events) })
      disks.push(disk)
      return disk
    }
  })
  const endSyncLater = (end: () => void): void => {
    simulation.events.after(simulation.diskDelayMs(simulation.random), end)
  }
  const events = simulation.play()
  for (let step = events.next(); ; step = events.next()) {
    if (step.done === true) return step.value
    // Drain the pending promises, which belong to the event that has just run.
    await new Promise(resolve => setImmediate(resolve))
    for (const disk of disks) disk.newSyncs(endSyncLater)
  }
}
