// The controller of a simulated cluster, as simple as it can be: it never fails, and its word arrives late.
import type { IsrProposal, IsrResponse, PartitionImage } from '../broker-parts.ts'
import type { Trace } from '../trace.ts'

export interface BrokerState {
  readonly epoch: number
  readonly isFenced: boolean
}

/** What brokers are told: all of it, each time. */
export interface ClusterImage {
  readonly version: number
  readonly partitions: readonly PartitionImage[]
  readonly brokers: ReadonlyMap<number, BrokerState>
}

export interface SimControllerOptions {
  readonly partitions: readonly PartitionImage[]
  readonly trace: Trace
  readonly onChange: (image: ClusterImage) => void
  readonly onElected: (partition: PartitionImage) => void
}

export class SimController {
  readonly #options: SimControllerOptions
  #partitions: readonly PartitionImage[]
  readonly #brokers = new Map<number, BrokerState>()
  #version = 0
  #lastEpoch = 0

  constructor(options: SimControllerOptions) {
    this.#options = options
    this.#partitions = options.partitions
  }

  get image(): ClusterImage {
    return { version: this.#version, partitions: this.#partitions, brokers: new Map(this.#brokers) }
  }

  /** Returns the broker's epoch. Whoever comes with an empty disk is in no in-sync set any more. */
  register(id: number, isEmpty: boolean): number {
    const epoch = ++this.#lastEpoch
    this.#brokers.set(id, { epoch, isFenced: false })
    this.#change(partition => {
      const isr = isEmpty && partition.isr.length > 1 ? partition.isr.filter(member => member !== id) : partition.isr
      // What it knows of its leadership is gone.
      const leader = partition.leader === id ? -1 : partition.leader
      return { ...partition, isr, leader }
    })
    return epoch
  }

  /** The broker of this epoch does not answer: it leads nothing and counts for nothing until it is back. */
  fence(id: number, epoch: number): void {
    if (this.#brokers.get(id)?.epoch !== epoch) return
    this.#brokers.set(id, { epoch, isFenced: true })
    this.#change(partition => {
      const isr = partition.isr.length > 1 ? partition.isr.filter(member => member !== id) : partition.isr
      return { ...partition, isr, leader: partition.leader === id ? -1 : partition.leader }
    })
  }

  unfence(id: number, epoch: number): void {
    const broker = this.#brokers.get(id)
    if (broker?.epoch !== epoch || !broker.isFenced) return
    this.#brokers.set(id, { epoch, isFenced: false })
    this.#change(partition => partition)
  }

  /** Another leader from the in-sync set, for no reason. */
  move(index: number, leader: number): void {
    this.#change(partition => {
      const isMoved = partition.index === index && partition.leader !== leader && this.#mayLead(partition, leader)
      return isMoved ? { ...partition, leader, leaderEpoch: partition.leaderEpoch + 1 } : partition
    })
  }

  alterIsr(from: number, { index, leaderEpoch, partitionEpoch, isr }: IsrProposal): IsrResponse {
    const partition = this.#partitions[index]
    if (partition?.leaderEpoch !== leaderEpoch) return { kind: 'superseded' }
    if (partition.partitionEpoch !== partitionEpoch) return { kind: 'superseded' }
    if (isr.every(({ brokerId }) => brokerId !== from)) return this.#resign(from, partition)
    if (partition.leader !== from) return { kind: 'superseded' }
    const isEligible = isr.every(({ brokerId, brokerEpoch }) => {
      const broker = this.#brokers.get(brokerId)
      return broker?.isFenced === false && (brokerEpoch === -1 || brokerEpoch === broker.epoch)
    })
    if (!isEligible) return { kind: 'refused' }
    const members = isr.map(({ brokerId }) => brokerId)
    this.#change(each => (each.index === index ? { ...each, isr: members } : each))
    const changed = this.#partitions[index] as PartitionImage
    return { kind: 'accepted', partitionEpoch: changed.partitionEpoch, isr: changed.isr }
  }

  /** Its log is damaged: it does not count any more. */
  #resign(id: number, { index, isr, leader }: PartitionImage): IsrResponse {
    const others = isr.filter(member => member !== id)
    if (!others.some(member => this.#brokers.get(member)?.isFenced === false)) return { kind: 'refused' }
    this.#options.trace.add(`controller: n${id} does not count any more in t-${index}`)
    this.#change(each =>
      each.index === index
        ? { ...each, isr: others, leader: leader === id ? -1 : leader, partitionEpoch: each.partitionEpoch + 1 }
        : each
    )
    const changed = this.#partitions[index] as PartitionImage
    return { kind: 'accepted', partitionEpoch: changed.partitionEpoch, isr: changed.isr }
  }

  #mayLead({ isr }: PartitionImage, id: number): boolean {
    return isr.includes(id) && this.#brokers.get(id)?.isFenced === false
  }

  #change(alter: (partition: PartitionImage) => PartitionImage): void {
    this.#version++
    this.#partitions = this.#partitions.map(before => {
      const altered = alter(before)
      const elected = altered.leader >= 0 ? -1 : (altered.isr.find(id => this.#mayLead(altered, id)) ?? -1)
      const after =
        elected < 0
          ? altered
          : { ...altered, leader: elected, leaderEpoch: Math.max(altered.leaderEpoch, before.leaderEpoch) + 1 }
      if (after === before || sameRoles(after, before)) return before
      const changed = { ...after, partitionEpoch: before.partitionEpoch + 1 }
      const { index, leader, leaderEpoch, isr } = changed
      this.#options.trace.add(`controller: t-${index} leader ${leader} epoch ${leaderEpoch} isr ${isr.join()}`)
      if (leaderEpoch !== before.leaderEpoch) this.#options.onElected(changed)
      return changed
    })
    this.#options.onChange(this.image)
  }
}

function sameRoles(a: PartitionImage, b: PartitionImage): boolean {
  const isSame = a.leader === b.leader && a.leaderEpoch === b.leaderEpoch && a.isr.join() === b.isr.join()
  return isSame && a.partitionEpoch === b.partitionEpoch
}
