// A node of the simulation: its disk outlives it, its process is killed, paused and started again.

import type { Random } from '../../../../tests/sim/kit/random.ts'
import type { NodeId, SnapshotInfo } from '../../src/core/entry.ts'
import { Driver } from '../../src/node/driver.ts'
import type { NodeMessage } from '../../src/node/interfaces.ts'
import { SimMachine } from './machine.ts'
import type { DiskWorld, Opened, ProcessDisk } from './process-disk.ts'
import type { World } from './world.ts'

/** Thrown at a kill point, so that no later code runs. */
class Killed extends Error {}

export const SIM_LIMITS = {
  electionTicks: 10,
  heartbeatTicks: 2,
  messageBytesMax: 200,
  inflightMessagesMax: 4,
  inflightBytesMax: 600,
  promotionLagMax: 5
}

export class SimProcess {
  readonly id: NodeId
  readonly #sim: World
  readonly #random: Random
  /** A slow clock has long ticks. */
  readonly #tickMs: number
  readonly #disk: ProcessDisk
  #machine: SimMachine | null = null
  #driver: Driver<number> | null = null
  #isOpening = false
  #isPaused = false
  #waiting: (() => void)[] = []
  /** Whether the node's disk is permanently lost. */
  isLost = false

  constructor(sim: World, id: NodeId, first?: SnapshotInfo) {
    this.id = id
    this.#sim = sim
    this.#random = sim.random.fork(`node ${id}`)
    this.#tickMs = 10 * (sim.swarm.isClockSkewed ? this.#random.between(60, 160) / 100 : 1)
    this.#disk = sim.newDisk(id, first)
  }

  get driver(): Driver<number> | null {
    return this.#driver
  }

  get version(): number {
    return this.#machine?.version ?? 0
  }

  get isRunning(): boolean {
    return this.#driver !== null
  }

  /** Whether the node cannot vote, because it has lost its disk or entries. */
  get hasLostData(): boolean {
    return this.isLost || this.#disk.hasLostData
  }

  start(): void {
    if (this.#driver !== null || this.#isOpening || this.isLost) return
    this.#sim.print(() => `${this.id} starts`)
    this.#isOpening = true
    const world: DiskWorld = {
      isWriteLate: this.#sim.swarm.isWriteLate,
      later: run => this.#later(run),
      enter: run => this.run(run),
      point: name => this.#point(name),
      synced: (entries, previousTerm) => this.#sim.checks.synced(this.id, entries, previousTerm),
      failed: () => this.#sim.events.after(0, () => this.end('killed'))
    }
    this.#disk.open(world, found => {
      this.#isOpening = false
      this.#begin(found)
    })
  }

  #begin({ stored, pieces, storage }: Opened): void {
    // What was written before the process ended has been fsynced by now.
    if (stored.entries.length > 0) this.#sim.checks.synced(this.id, stored.entries, stored.snapshot.term)
    const machine = new SimMachine((...what) => this.#sim.checks.applied(this.id, ...what))
    machine.restore(pieces)
    this.#machine = machine
    this.#isPaused = false
    // The process may also be killed during startup.
    const isAlive = this.#guarded(() => {
      this.#driver = new Driver({
        id: this.id,
        stored,
        machine,
        storage,
        prng: this.#random,
        limits: SIM_LIMITS,
        snapshotAfterBytes: this.#sim.swarm.snapshotAfterBytes,
        keepEntries: this.#sim.swarm.keepEntries,
        send: message => this.#send(message)
      })
    })
    if (isAlive) this.#tick(this.#driver)
  }

  /** Runs an event in this process. The event is dropped if the process is down, and delayed if it is paused. */
  run(action: (driver: Driver<number>) => void): void {
    const driver = this.#driver
    if (driver === null) return
    if (this.#isPaused) {
      this.#waiting.push(() => this.run(action))
      return
    }
    if (this.#guarded(() => action(driver))) this.#sim.checks.afterEvent(driver.raft, () => this.#sim.leaders())
  }

  /** Kills the process, or simulates a power loss, which may drop a suffix of the unsynced entries. */
  end(how: 'killed' | 'without power'): void {
    if (this.#driver === null) return
    this.#sim.print(() => `${this.id} is ${how}`)
    this.#driver.stop()
    this.#driver = null
    this.#waiting = []
    if (how === 'killed') this.#disk.endProcess()
    else this.#disk.cutPower(this.#random.below(4))
    this.#sim.ended(this.id)
  }

  loseDisk(): void {
    this.end('without power')
    this.#sim.print(() => `${this.id} has lost its disk`)
    this.isLost = true
  }

  rot(): void {
    this.end('killed')
    const percent = this.#random.below(100)
    this.#sim.print(() => `the log of ${this.id} is damaged from ${percent} % on`)
    this.#disk.rot(percent / 100)
  }

  pause(ms: number): void {
    if (this.#driver === null || this.#isPaused) return
    this.#sim.print(() => `${this.id} stands still for ${ms} ms`)
    const driver = this.#driver
    this.#isPaused = true
    this.#sim.events.after(ms, () => {
      if (this.#driver !== driver) return
      this.#isPaused = false
      for (const run of this.#waiting.splice(0)) run()
    })
  }

  #tick(driver: Driver<number> | null): void {
    this.#sim.events.after(this.#tickMs, () => {
      if (driver === null || this.#driver !== driver) return
      if (!this.#isPaused) this.run(() => driver.tick())
      this.#tick(driver)
    })
  }

  #later(run: () => void): void {
    const driver = this.#driver
    this.#sim.events.after(this.#sim.diskDelayMs(this.#random), () => {
      // The first write is made while the driver is still being put together.
      if (driver === null ? this.#driver !== null : this.#driver === driver) this.run(run)
    })
  }

  #point(name: string): void {
    if (!this.#sim.isKilledAt(name, this.#random)) return
    this.#sim.print(() => `${this.id} is killed ${name}`)
    throw new Killed(name)
  }

  #send(message: NodeMessage): void {
    this.#sim.checks.sent(message)
    this.#sim.send(message)
  }

  /** Returns false if the process was killed during `action`. */
  #guarded(action: () => void): boolean {
    try {
      action()
      return true
    } catch (error) {
      if (!(error instanceof Killed)) throw error
      if (this.#driver === null) {
        this.#disk.endProcess()
        this.#sim.ended(this.id)
      } else this.end('killed')
      return false
    }
  }
}
