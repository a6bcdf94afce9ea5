// Injects one fault of a broker or a worker, and repairs it after a while.
import type { TopicRef } from '../../../safety/session.ts'
import type { Random } from '../../kit/random.ts'
import { nameOf } from '../machine.ts'
import { shuffled } from '../safety/context.ts'
import type { SimCluster } from '../sim-cluster.ts'
import type { BrokerFault, WorkerFault } from './plan.ts'
import type { Worker } from './workers.ts'

/** Longer than a failover, and than most locks. */
const FAULT_MS_MAX = 7_000
const SLOW_DISK_MS = 600

export class Faults {
  readonly #cluster: SimCluster
  readonly #random: Random
  readonly #diskMsMax: number
  /** The brokers and workers that have a fault now. */
  readonly #affected = new Set<number | Worker>()

  constructor(cluster: SimCluster, random: Random) {
    this.#cluster = cluster
    this.#random = random
    this.#diskMsMax = cluster.diskMsMax
  }

  async ofBroker(fault: BrokerFault): Promise<void> {
    const cluster = this.#cluster
    if (fault === 'reassign') return this.#reassign()
    const healthy = cluster.ids.filter(id => !this.#affected.has(id))
    if (healthy.length === 0) return
    const ids = fault === 'blackout' ? healthy : [this.#random.pick(healthy)]
    for (const id of ids) this.#affected.add(id)
    await Promise.all(ids.map(id => this.#disturb(fault, id)))
    for (const id of ids) this.#affected.delete(id)
  }

  /** Resolves with whether the worker has exited. */
  async ofWorker(fault: WorkerFault, worker: Worker): Promise<boolean> {
    const { name, clock, end } = worker.process
    if (this.#affected.has(worker)) return false
    this.#affected.add(worker)
    this.#cluster.trace.add(`${fault}: ${name}`)
    if (fault === 'worker stall') {
      clock.pause()
      await this.#wait()
      clock.resume()
    } else if (fault === 'worker cut') await this.#cut(name, 0.5)
    else if (fault === 'worker restart') await worker.stop()
    else end(fault === 'worker kill' ? 'kill' : 'power')
    this.#affected.delete(worker)
    return clock.isOver
  }

  async #disturb(fault: Exclude<BrokerFault, 'reassign'>, id: number): Promise<void> {
    const cluster = this.#cluster
    if (fault === 'isolate' || fault === 'cut') return this.#cut(nameOf(id), fault === 'cut' ? 0.6 : 1)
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

  /** Cuts each direction between `machine` and a broker with the given probability. */
  async #cut(machine: string, probability: number): Promise<void> {
    const { ids, trace, network } = this.#cluster
    const others = ids.map(nameOf).filter(other => other !== machine)
    const all = others.flatMap(other => [`${machine}>${other}`, `${other}>${machine}`])
    const cuts = all.filter(() => this.#random.chance(probability))
    trace.add(`network partition: ${cuts.join(' ')}`)
    for (const cut of cuts) network.cuts.add(cut)
    await this.#wait()
    for (const cut of cuts) network.cuts.delete(cut)
    trace.add(`the network partition of ${machine} ends`)
  }

  /** Moves a partition of any topic, including the group's state and the dead letters. */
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
