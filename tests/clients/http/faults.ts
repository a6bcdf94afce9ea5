// Kills or stops brokers that a seed selects, and restarts them.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterBroker, SeededPrng, TestCluster } from '@streambus/testkit'
import type { Stream } from './streams.ts'

const DOWNTIME_MS_MAX = 3000
const CALM_MS_MAX = 2000

export interface FaultTargets {
  readonly cluster: TestCluster
  readonly streams: readonly Stream[]
  readonly partitionCounts: ReadonlyMap<string, number>
}

interface Victim {
  readonly broker: ClusterBroker
  readonly role: string
}

export class Faults {
  readonly counts = { kills: 0, stops: 0 }
  readonly #targets: FaultTargets
  readonly #prng: SeededPrng
  #round = 0

  constructor(targets: FaultTargets, prng: SeededPrng) {
    this.#targets = targets
    this.#prng = prng
  }

  /**
   * Takes down one broker, or sometimes two, and restarts them. Rounds alternate between a broker that serves a stream
   * and a partition leader, and every third round is a graceful stop.
   */
  async runRound(): Promise<void> {
    const prng = this.#prng
    const round = this.#round++
    const how = round % 3 === 2 ? 'stop' : 'kill'
    const victims = [round % 2 === 0 ? this.#streamServer() : await this.#leader()]
    const others = this.#targets.cluster.brokers.filter(broker => broker !== victims[0]?.broker)
    if (prng.chance(0.25)) victims.push({ broker: prng.pick(others), role: 'at the same time' })
    for (const { broker, role } of victims) {
      console.log(`${new Date().toISOString()} ${how} broker ${broker.nodeId}, ${role}`)
      await broker[how]()
      this.counts[`${how}s`]++
    }
    await sleep(prng.below(DOWNTIME_MS_MAX))
    await Promise.all(victims.map(({ broker }) => broker.start()))
    await sleep(prng.below(CALM_MS_MAX))
  }

  #streamServer(): Victim {
    const { cluster, streams } = this.#targets
    const { name, gatewayAddress } = this.#prng.pick(streams)
    const broker = cluster.brokers.find(({ httpUrl }) => new URL(httpUrl).host === gatewayAddress)
    return { broker: broker ?? assert.fail(`no broker serves ${name}`), role: `which serves ${name}` }
  }

  async #leader(): Promise<Victim> {
    const { cluster, partitionCounts } = this.#targets
    const [topic, count] = this.#prng.pick([...partitionCounts])
    const partition = this.#prng.below(count)
    return { broker: await cluster.leaderOf(topic, partition), role: `the leader of ${topic}-${partition}` }
  }
}
