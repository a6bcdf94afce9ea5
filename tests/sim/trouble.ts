// Injects faults into the simulated broker: crashes, full disks and failed or slow syncs.

import type { ProcessClock } from './kit/process-clock.ts'
import type { Random } from './kit/random.ts'
import type { Timeline } from './kit/timeline.ts'
import type { ExitKind, SimBroker } from './sim-broker.ts'
import type { Swarm } from './swarm.ts'

export class BrokerFaults {
  readonly #random: Random
  readonly #fsyncRandom: Random
  readonly #swarm: Swarm
  readonly #timeline: Timeline
  isTroubled = true
  /** How the broker must exit after the current event. Null if it keeps running. */
  next: ExitKind | null = null

  constructor(options: { readonly random: Random; readonly swarm: Swarm; readonly timeline: Timeline }) {
    this.#random = options.random.fork('trouble')
    this.#fsyncRandom = options.random.fork('syncs')
    this.#swarm = options.swarm
    this.#timeline = options.timeline
  }

  begin(broker: SimBroker): void {
    const turn = (): void => {
      if (!this.isTroubled) return
      this.#injectFault(broker)
      this.#timeline.after(this.#random.between(500, 5_000), turn)
    }
    this.#timeline.after(3_000, turn)
  }

  readonly syncMs = (): number => {
    const isSlow = this.#fsyncRandom.chance(0.2 * this.#swarm.rates['slow-sync'])
    const slowMs = this.#fsyncRandom.between(20, 8_000)
    const quickMs = this.#fsyncRandom.between(0, 4)
    return isSlow && this.isTroubled ? slowMs : quickMs
  }

  readonly slowness = (): ProcessClock['slow'] => {
    const isSlow = this.#fsyncRandom.chance(this.#swarm.rates['slow-load'])
    const turnMs = this.#fsyncRandom.between(1, 3_000)
    return isSlow && this.isTroubled ? { lookMs: 25, turnMs } : null
  }

  /** The downtime between the broker's exit and its restart. */
  readonly pauseMs = (): number => (this.isTroubled ? this.#random.between(0, 3_000) : 0)

  #injectFault(broker: SimBroker): void {
    const { rates } = this.#swarm
    const end = (['stop', 'kill', 'power-cut'] as const).filter(kind => this.#random.chance(0.08 * rates[kind]))[0]
    const isFull = this.#random.chance(0.2 * rates['disk-full'])
    const isSyncError = this.#random.chance(0.06 * rates['sync-error'])
    const shortBytes = this.#random.pick([0, 1, 30, 100])
    const marksClean = this.#random.chance(0.5)
    if (!broker.isUp) return
    const path = '__consumer_offsets'
    if (isFull) broker.disk.failNext('write', { code: 'ENOSPC', path, shortBytes })
    if (isSyncError) broker.disk.failNext('sync', { code: 'EIO', path, marksClean })
    this.next = end ?? null
  }
}
