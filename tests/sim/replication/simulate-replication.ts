// Runs one seed: brokers that replicate, with troubles and then without, and checks after each event.
import { letRun, type PartitionImage } from '../broker-parts.ts'
import { SimNetwork, uniformLatency } from '../kit/network.ts'
import { Random } from '../kit/random.ts'
import { Timeline } from '../kit/timeline.ts'
import { holds, Violation } from '../kit/violation.ts'
import type { Acked } from '../kit/workload.ts'
import { Trace } from '../trace.ts'
import { CommittedPartition } from './committed.ts'
import { FetchLinks, type Server } from './fetch-links.ts'
import { Producer } from './producer.ts'
import { SimController } from './sim-controller.ts'
import { SimNode, TOPIC } from './sim-node.ts'
import { drawSwarm, type Swarm, type Trouble } from './swarm.ts'

const TROUBLE_MS = 8_000
/** What the cluster has to recover in, and to finish what was begun. */
const RECOVERY_MS = 30_000

export interface ReplicationOutcome {
  readonly seed: number
  readonly hash: string
  readonly events: number
  readonly violation: Violation | null
  readonly lines: readonly string[]
  readonly counts: ReadonlyMap<string, number>
}

/** One seed. Rejects with what is a bug of the simulation, or an assertion of the product. */
export async function simulateReplication(options: {
  readonly seed: number
  readonly linesMax?: number
}): Promise<ReplicationOutcome> {
  const run = new Run(options.seed, options.linesMax ?? 0)
  let violation: Violation | null = null
  try {
    await run.play()
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    violation = error
    run.trace.add(`VIOLATION ${error.message}`)
  }
  const { trace, events, counts } = run
  return { seed: options.seed, hash: trace.digest(), events, violation, lines: trace.lines(), counts }
}

class Run {
  readonly trace: Trace
  readonly counts = new Map<string, number>()
  events = 0
  readonly #timeline: Timeline
  readonly #random: Random
  readonly #swarm: Swarm
  readonly #network: SimNetwork
  readonly #nodes: readonly SimNode[]
  readonly #controller: SimController
  readonly #committed: readonly CommittedPartition[]
  readonly #producers: readonly Producer[]
  readonly #acked: Acked[] = []
  #alarm: string | null = null
  #diskMsMax: number
  /** What each node had fsynced of each partition when its disk was last replaced. */
  readonly #wiped = new Map<SimNode, readonly { readonly leaderEpoch: number; readonly endOffset: number }[]>()
  #rotten: SimNode | null = null
  #isHealing = false

  constructor(seed: number, linesMax: number) {
    const random = new Random(seed)
    this.#random = random.fork('troubles')
    this.#timeline = new Timeline(random.fork('ties'))
    this.trace = new Trace(this.#timeline, linesMax)
    this.#swarm = drawSwarm(random.fork('swarm'))
    const { nodes, partitions, producers, minInsync, delayMsMax, newsMsMax, lostAnswers, pauseMsMax } = this.#swarm
    this.#diskMsMax = this.#swarm.diskMsMax
    const { trace } = this
    const timeline = this.#timeline
    this.trace.add(JSON.stringify(this.#swarm))
    const ids = Array.from({ length: nodes }, (_, i) => i + 1)
    // A short backoff, so that delayed responses arrive right after a partition ends.
    const retransmitMs = { first: 10, max: 40 }
    const faults = uniformLatency(delayMsMax)
    const network = new SimNetwork({ timeline, random: random.fork('network'), faults, retransmitMs })
    const links = new FetchLinks({ timeline, network, serverOf: id => this.#serverOf(id) })
    this.#network = network
    this.#controller = new SimController({
      partitions: Array.from({ length: partitions }, (_, index) => firstImage(index, ids)),
      trace,
      onChange: image => {
        for (const node of this.#nodes) node.hear(image)
      },
      onElected: partition => this.#elected(partition)
    })
    this.#committed = Array.from({ length: partitions }, (_, index) => new CommittedPartition(index))
    this.#nodes = ids.map(
      id =>
        new SimNode({
          id,
          timeline,
          trace,
          random: random.fork(`node ${id}`),
          network: links,
          controller: () => this.#controller,
          minInsync: Math.min(minInsync, nodes),
          diskMsMax: () => this.#diskMsMax,
          newsMsMax,
          lostAnswers,
          onCut: () => this.#count('cut-logs'),
          mayRot: this.#swarm.rots,
          onAlarm: what => {
            this.#alarm ??= what
          }
        })
    )
    for (const node of this.#nodes) node.start()
    this.#producers = Array.from({ length: producers }, (_, i) => {
      const partition = i % partitions
      return new Producer({
        id: i + 1,
        partition,
        clock: timeline,
        network,
        random: random.fork(`producer ${i}`),
        nodes: this.#nodes,
        pauseMsMax,
        leader: () => this.#controller.image.partitions[partition]?.leader ?? -1,
        onAcked: acked => void this.#acked.push(acked)
      })
    })
  }

  #serverOf(id: number): Server | null {
    const running = this.#nodes[id - 1]?.running ?? null
    if (running === null) return null
    const fetch: Server['fetch'] = async (request, room) => {
      const answer = running.replication.answer(request, room)
      holds(answer !== null, 'SIM', () => 'a broker that runs answers its followers')
      return answer
    }
    return { life: running.life, fetch }
  }

  async play(): Promise<void> {
    this.#planTrouble()
    if (this.#swarm.rots) this.#timeline.after(this.#random.between(1_000, TROUBLE_MS - 3_000), () => this.#rot())
    await this.#runUntil(TROUBLE_MS, () => false)
    this.#heal()
    await this.#runUntil(TROUBLE_MS + RECOVERY_MS, () => this.#isRecovered())
    this.#checkEnd()
  }

  async #runUntil(untilMs: number, isOver: () => boolean): Promise<void> {
    while (!isOver() && this.#timeline.step(untilMs)) {
      this.events++
      // Whatever a promise still has to say belongs to the event that has just ended.
      await letRun()
      for (const node of this.#nodes) node.planSyncs()
      this.#check()
    }
  }

  #check(): void {
    const { minInsync, nodes } = this.#swarm
    holds(this.#alarm === null, 'ALARM', () => this.#alarm ?? '')
    for (const committed of this.#committed) {
      const before = committed.endOffset
      for (const node of this.#nodes) committed.compare(node)
      if (committed.endOffset === before) continue
      const { index, endOffset } = committed
      const copies = this.#nodes.filter(node => this.#confirmedEnd(node, index) >= endOffset).length
      holds(
        copies >= Math.min(minInsync, nodes),
        'R9',
        () => `t-${index} is committed to ${endOffset} on ${copies} disks`
      )
    }
    for (const { index, isr } of this.#controller.image.partitions) {
      const { endOffset } = this.#committed[index] as CommittedPartition
      for (const id of isr) {
        const end = this.#durableEnd(this.#nodes[id - 1] as SimNode, index)
        holds(
          end >= endOffset,
          'R7',
          () => `n${id} may lead t-${index}, and has ${end} of ${endOffset} committed records`
        )
      }
    }
    for (const { partition, baseOffset, values } of this.#acked.splice(0)) {
      for (const [i, value] of values.entries()) {
        const found = this.#committed[partition]?.at(baseOffset + i)
        holds(found === value, 'R1', () => `${value} was acknowledged at t-${partition}/${baseOffset + i}: ${found}`)
      }
      this.#count('acknowledged')
    }
  }

  #durableEnd(node: SimNode, index: number): number {
    const replica = node.running?.partitions.find(TOPIC, index)
    return replica?.log.durableEndOffset ?? node.durableEnds[index] ?? 0
  }

  /** A paused leader may read a follower's confirmation after that follower's disk was replaced. */
  #confirmedEnd(node: SimNode, index: number): number {
    const wiped = this.#wiped.get(node)?.[index]
    const isSameEpoch = wiped?.leaderEpoch === this.#controller.image.partitions[index]?.leaderEpoch
    return Math.max(this.#durableEnd(node, index), isSameEpoch ? (wiped?.endOffset ?? 0) : 0)
  }

  #elected({ index, leader, isr }: PartitionImage): void {
    this.#count('elections')
    holds(isr.includes(leader), 'R6', () => `n${leader} leads t-${index} and is not in sync`)
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  #planTrouble(): void {
    const { calmMs, troubles } = this.#swarm
    this.#timeline.after(this.#random.between(1, 2 * calmMs), () => {
      if (this.#isHealing) return
      if (troubles.length > 0) this.#make(this.#random.pick(troubles))
      this.#planTrouble()
    })
  }

  #make(trouble: Trouble): void {
    const random = this.#random
    const node = random.pick(this.#nodes)
    this.#count(trouble)
    switch (trouble) {
      case 'kill':
      case 'power':
        return this.#end(node, trouble)
      case 'blackout':
        for (const each of this.#nodes) this.#end(each, 'power')
        return
      case 'wipe':
        return this.#wipe(node)
      case 'pause':
        return this.#pause(node)
      case 'cut':
        return this.#cut(node)
      case 'fence': {
        if (node.running === null) return
        this.#controller.fence(node.id, node.running.epoch)
        this.#timeline.after(random.between(1, 800), () => this.#unfence(node))
        return
      }
      case 'move':
        return this.#controller.move(random.below(this.#committed.length), node.id)
      case 'slow-disk': {
        this.#diskMsMax = 600
        this.#timeline.after(random.between(100, 1_500), () => (this.#diskMsMax = this.#swarm.diskMsMax))
      }
    }
  }

  /** The controller has heard of it. */
  #unfence({ id, running }: SimNode): void {
    if (running !== null && !running.life.isPaused) this.#controller.unfence(id, running.epoch)
  }

  #end(node: SimNode, how: 'kill' | 'power'): void {
    const { running } = node
    if (running === null) return
    const random = this.#random
    node.end(how)
    this.#timeline.after(random.between(1, 700), () => this.#controller.fence(node.id, running.epoch))
    this.#timeline.after(random.between(1, 2_500), () => {
      if (node.running === null) node.start()
    })
  }

  /** Never the last copy: that would be a loss that nobody can help. */
  #wipe(node: SimNode): void {
    const { partitions } = this.#controller.image
    const isNeeded = partitions.some(({ isr }) => isr.includes(node.id))
    const { running } = node
    if (isNeeded || running === null) return
    node.end('power')
    // Replacing a disk takes longer than it takes the controller to notice.
    this.#controller.fence(node.id, running.epoch)
    const ends = partitions.map(({ index, leaderEpoch }) => ({ leaderEpoch, endOffset: this.#durableEnd(node, index) }))
    this.#wiped.set(node, ends)
    node.wipe()
    this.#timeline.after(this.#random.between(1, 500), () => {
      if (node.running === null) node.start()
    })
  }

  /** Only where all others have everything: who is alone with damage keeps it. */
  #rot(): void {
    const node = this.#random.pick(this.#nodes)
    const isWhole = this.#controller.image.partitions.every(({ isr, replicas }) => isr.length === replicas.length)
    if (this.#isHealing) return
    if (!isWhole || node.running === null) return void this.#timeline.after(100, () => this.#rot())
    this.#end(node, 'kill')
    if (!node.rot()) return
    this.#rotten = node
    this.#count('rot')
  }

  #pause(node: SimNode): void {
    const { running } = node
    if (running === null) return
    const random = this.#random
    this.trace.add(`n${node.id}: is stopped`)
    running.life.pause()
    this.#timeline.after(random.between(300, 900), () => {
      if (running.life.isPaused) this.#controller.fence(node.id, running.epoch)
    })
    this.#timeline.after(random.between(10, 3_000), () => {
      this.trace.add(`n${node.id}: goes on`)
      running.life.resume()
      this.#timeline.after(random.between(1, 300), () => this.#unfence(node))
    })
  }

  #cut(node: SimNode): void {
    const random = this.#random
    const { cuts } = this.#network
    const ways = this.#nodes.flatMap(({ id }) => (id === node.id ? [] : [`${id}>${node.id}`, `${node.id}>${id}`]))
    const cut = ways.filter(() => random.chance(0.7))
    for (const way of cut) cuts.add(way)
    this.trace.add(`network: nothing passes ${cut.join(' ')}`)
    this.#timeline.after(random.between(50, 4_000), () => {
      for (const way of cut) cuts.delete(way)
      this.trace.add(`network: ${cut.join(' ')} pass again`)
    })
  }

  #heal(): void {
    this.trace.add('everything is repaired')
    this.#isHealing = true
    this.#network.heal()
    this.#diskMsMax = 5
    for (const node of this.#nodes) {
      const { running } = node
      if (running === null) node.start()
      else if (running.life.isPaused) running.life.resume()
    }
    this.#timeline.after(1_000, () => {
      for (const node of this.#nodes) this.#unfence(node)
    })
    this.#timeline.after(2_000, () => {
      for (const producer of this.#producers) producer.isStopped = true
    })
  }

  #isRecovered(): boolean {
    if (!this.#producers.every(({ isFinished }) => isFinished)) return false
    return this.#controller.image.partitions.every(({ index, isr, replicas }) => {
      if (isr.length < replicas.length) return false
      const ends = this.#nodes.map(({ running }) => running?.partitions.find(TOPIC, index))
      const { endOffset } = this.#committed[index] as CommittedPartition
      return ends.every(replica => replica?.log.logEndOffset === endOffset && replica.highWatermark === endOffset)
    })
  }

  /** This controller has no ELR, so failures of the others can leave a corrupt replica as the only electable one. */
  #isStranded(): boolean {
    const node = this.#rotten
    return this.#controller.image.partitions.some(
      ({ index, isr }) => isr.length === 1 && isr[0] === node?.id && node?.running?.partitions.isOffline(TOPIC, index)
    )
  }

  #checkEnd(): void {
    if (this.#isStranded()) return this.#count('offline with its only ISR member corrupt')
    holds(this.#isRecovered(), 'R40', () => `not recovered: ${this.#describe()}`)
    for (const committed of this.#committed) {
      for (const node of this.#nodes) {
        const all = committed.readAll(node)
        holds(
          all.join() === committed.values.join(),
          'R3',
          () => `n${node.id} has other records in t-${committed.index}`
        )
      }
      for (const [i] of this.#producers.entries()) {
        const own = committed.values.filter(value => value.startsWith(`p${i + 1}-`))
        const isInOrder = own.every((value, sequence) => value === `p${i + 1}-${sequence}`)
        holds(isInOrder, 'R10', () => `t-${committed.index} has twice, or not in order: ${own.join()}`)
      }
    }
  }

  #describe(): string {
    const partitions = this.#controller.image.partitions.map(({ index, leader, leaderEpoch, isr }) => {
      const logs = this.#nodes.map(({ id, running }) => {
        const replica = running?.partitions.find(TOPIC, index)
        return `n${id} ${replica?.highWatermark}/${replica?.log.durableEndOffset}/${replica?.log.logEndOffset}`
      })
      return `t-${index} leader ${leader} epoch ${leaderEpoch} isr ${isr.join()} (${logs.join(', ')})`
    })
    const waiting = this.#producers.filter(({ isIdle }) => !isIdle).length
    return `${partitions.join('; ')}; ${waiting} producers wait`
  }
}

function firstImage(index: number, ids: readonly number[]): PartitionImage {
  const replicas = ids.map((_, i) => ids[(i + index) % ids.length] as number)
  const directories = ids.map(() => '')
  return { index, leader: -1, leaderEpoch: 0, partitionEpoch: 0, replicas, isr: replicas, directories }
}
