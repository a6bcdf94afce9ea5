// Injects one fault of a broker or a worker, and repairs it after a while.
import { DEAD_LETTER_OPT_IN } from '../../../queues/groups.ts'
import type { TopicRef } from '../../../safety/session.ts'
import type { Random } from '../../kit/random.ts'
import { shuffled } from '../../kit/random.ts'
import { nameOf } from '../machine.ts'
import type { SimCluster } from '../sim-cluster.ts'
import type { BrokerFault, WorkerFault } from './plan.ts'
import type { Worker } from './workers.ts'

/** Longer than a failover and than most acquisition locks. */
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
    if (fault === 'dead-letter outage') return this.#rejectDeadLetters()
    const healthy = cluster.ids.filter(id => !this.#affected.has(id))
    if (healthy.length === 0) return
    const jobTopics = [...cluster.image.topics()].filter(({ name }) => name.startsWith('jobs'))
    const leaders = jobTopics.flatMap(({ partitions }) => partitions.map(({ leader }) => leader))
    // The leaders of job partitions are hit more often than other brokers.
    const candidates = [...healthy, ...leaders, ...leaders].filter(id => healthy.includes(id))
    const ids = fault === 'blackout' ? healthy : [this.#random.pick(candidates)]
    for (const id of ids) this.#affected.add(id)
    await Promise.all(ids.map(id => this.#inject(fault, id)))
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
    } else if (fault === 'worker cut') await this.#blockLinks(name, 0.5)
    else if (fault === 'worker restart') await worker.stop()
    else end(fault === 'worker kill' ? 'kill' : 'power')
    this.#affected.delete(worker)
    return clock.isOver
  }

  async #inject(fault: Exclude<BrokerFault, 'reassign' | 'dead-letter outage'>, id: number): Promise<void> {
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

  async #rejectDeadLetters(): Promise<void> {
    const { image, admin, trace } = this.#cluster
    const topics = [...image.topics()].filter(({ name }) => name.startsWith('dlq.'))
    if (topics.length === 0) return
    const topic = this.#random.pick(topics)
    trace.add(`${topic.name} rejects dead letters`)
    await admin.setConfig(topic, DEAD_LETTER_OPT_IN, 'false')
    await this.#wait()
    await admin.setConfig(topic, DEAD_LETTER_OPT_IN, 'true')
    void this.#keepOptedIn(topic)
  }

  /** Keeps re-enabling dead letters on the topic, because a timed-out request to disable them can arrive late. */
  async #keepOptedIn(topic: TopicRef): Promise<void> {
    const cluster = this.#cluster
    for (;;) {
      await cluster.sleep(FAULT_MS_MAX)
      const isOptedIn = cluster.image.configsOf('topic', topic.name).get(DEAD_LETTER_OPT_IN) === 'true'
      if (!isOptedIn) await cluster.admin.setConfig(topic, DEAD_LETTER_OPT_IN, 'true')
    }
  }

  #wait(): Promise<void> {
    return this.#cluster.sleep(this.#random.between(10, this.#random.pick([500, FAULT_MS_MAX, FAULT_MS_MAX])))
  }
}
