// Injects one fault of a broker, and repairs it after a while.
import type { TopicRef } from '../../../../safety/session.ts'
import { type Random, shuffled } from '../../../kit/random.ts'
import { nameOf } from '../../machine.ts'
import type { SimCluster } from '../../sim-cluster.ts'

export type BrokerFault =
  | 'kill'
  | 'power'
  | 'stop'
  | 'blackout'
  | 'pause'
  | 'isolate'
  | 'cut'
  | 'cut from controller'
  | 'slow disk'
  | 'reassign'

/** Longer than a failover. */
const FAULT_MS_MAX = 7_000
const SLOW_DISK_MS = 600

export class BrokerFaults {
  readonly #cluster: SimCluster
  readonly #random: Random
  readonly #diskMsMax: number
  /** The brokers that have a fault now. */
  readonly #affected = new Set<number>()

  constructor(cluster: SimCluster, random: Random) {
    this.#cluster = cluster
    this.#random = random
    this.#diskMsMax = cluster.diskMsMax
  }

  async inject(fault: BrokerFault): Promise<void> {
    const cluster = this.#cluster
    if (fault === 'reassign') return this.#reassign()
    const healthy = cluster.ids.filter(id => !this.#affected.has(id))
    if (healthy.length === 0) return
    const jobTopics = [...cluster.image.topics()].filter(({ name }) => name.startsWith('jobs'))
    const leaders = jobTopics.flatMap(({ partitions }) => partitions.map(({ leader }) => leader))
    // The leaders of job partitions are hit more often than other brokers.
    const candidates = [...healthy, ...leaders, ...leaders].filter(id => healthy.includes(id))
    const ids = fault === 'blackout' ? healthy : [this.#random.pick(candidates)]
    for (const id of ids) this.#affected.add(id)
    await Promise.all(ids.map(id => this.#injectInto(fault, id)))
    for (const id of ids) this.#affected.delete(id)
  }

  async #injectInto(fault: Exclude<BrokerFault, 'reassign'>, id: number): Promise<void> {
    const cluster = this.#cluster
    if (fault === 'isolate' || fault === 'cut') return this.#blockLinks(nameOf(id), fault === 'cut' ? 0.6 : 1)
    if (fault === 'cut from controller') {
      // The broker loses its partitions without knowing it, and may still reach the coordinator.
      const controller = cluster.machine(id).running?.quorum.status.leader?.nodeId ?? id
      return this.#blockLinks(nameOf(id), 1, [controller])
    }
    if (fault === 'slow disk') {
      cluster.trace.add('disks are slow')
      cluster.diskMsMax = SLOW_DISK_MS
      await cluster.sleep(this.#random.between(100, 1_500))
      cluster.diskMsMax = this.#diskMsMax
      return
    }
    if (fault === 'pause') cluster.pause(id)
    else await cluster.stop(fault === 'stop' ? 'graceful' : fault === 'kill' ? 'kill' : 'power', id)
    await this.#wait()
    cluster.start(id)
  }

  /** For a while, blocks each direction between `machine` and each broker with the given probability. */
  async #blockLinks(machine: string, probability: number, ids = this.#cluster.ids): Promise<void> {
    const { trace, network } = this.#cluster
    const others = ids.map(nameOf).filter(other => other !== machine)
    const all = others.flatMap(other => [`${machine}>${other}`, `${other}>${machine}`])
    const cuts = all.filter(() => this.#random.chance(probability))
    trace.add(`network partition: ${cuts.join(' ')}`)
    for (const cut of cuts) network.cuts.add(cut)
    await this.#wait()
    for (const cut of cuts) network.cuts.delete(cut)
    trace.add(`the network partition of ${machine} ends`)
  }

  /** Moves a partition of any topic, including the internal ones. */
  async #reassign(): Promise<void> {
    const { image, ids, admin, trace } = this.#cluster
    const { name, id, partitions } = this.#random.pick([...image.topics()])
    const { index, replicas } = this.#random.pick(partitions)
    const topic: TopicRef = { name, id }
    const target = shuffled(this.#random, ids).slice(0, Math.min(replicas.length, 3))
    trace.add(`${name}-${index} is reassigned to ${target.join()}`)
    await admin.reassign({ topic, index }, target)
    await admin.elect({ topic, index })
  }

  #wait(): Promise<void> {
    return this.#cluster.sleep(this.#random.between(10, this.#random.pick([500, FAULT_MS_MAX, FAULT_MS_MAX])))
  }
}
