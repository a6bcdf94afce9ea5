// Runs job queues on five real brokers, with `streambus/queue` in worker processes, and kills brokers and workers.
import { setTimeout as sleep } from 'node:timers/promises'
import { Random } from '../../sim/kit/random.ts'
import { brokerOf } from '../../support/cluster.ts'
import { BROKER_IDS, LOCK_MS, QueueLoad, type QueueLoadOptions } from './load.ts'

const WORKER_SLOTS = [0, 1, 2]
const DOWN_MS_MAX = 4_000

export class Campaign {
  readonly #options: QueueLoadOptions
  readonly #random: Random
  readonly #load: QueueLoad
  #killCount = 0

  constructor(options: QueueLoadOptions) {
    this.#options = options
    this.#random = new Random(options.seed)
    this.#load = new QueueLoad(options)
  }

  /** Throws the first Violation. Resolves with the oracle's counts. */
  async run(kills: number): Promise<Map<string, number>> {
    await this.#load.start(WORKER_SLOTS)
    while (this.#killCount < kills) {
      await sleep(this.#random.between(1_000, 3_000))
      await this.#round(kills - this.#killCount)
      await this.#load.healed()
    }
    return this.#load.finish()
  }

  /** Kills up to two brokers and up to two workers within two seconds, and sometimes pauses a worker past its locks. */
  async #round(killsMax: number): Promise<void> {
    const random = this.#random
    const { cluster, log } = this.#options
    const { workers } = this.#load
    const some = (all: readonly number[]): number[] => [
      ...new Set([random.pick(all), random.pick(all)].slice(random.below(2)))
    ]
    const slots = some(WORKER_SLOTS)
    const victims = [
      ...some(BROKER_IDS).map(id => ({ name: `broker ${id}`, process: brokerOf(cluster, id) })),
      ...slots.map(slot => ({
        name: `worker ${slot}`,
        process: { kill: () => workers.kill(slot), start: async () => workers.start(slot) }
      }))
    ]
    const faults = victims.slice(0, killsMax).map(async ({ name, process }) => {
      const [beforeMs, downMs] = [random.between(0, 2_000), random.between(0, DOWN_MS_MAX)]
      await sleep(beforeMs)
      log(`kill ${++this.#killCount}: ${name}, for ${downMs} ms`)
      await process.kill()
      await sleep(downMs)
      await process.start()
    })
    const spared = WORKER_SLOTS.find(slot => !slots.includes(slot))
    if (spared !== undefined && random.chance(0.25)) {
      log(`worker ${spared} is paused`)
      faults.push(workers.pause(spared, 1.5 * LOCK_MS))
    }
    await Promise.all(faults)
  }
}
