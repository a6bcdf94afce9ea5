// What must hold after each event, whatever has happened to the cluster.
import type { MetadataImage, PartitionImage } from '../broker-parts.ts'
import { holds } from '../kit/violation.ts'
import type { Acked } from '../kit/workload.ts'
import { CommittedPartition } from '../replication/committed.ts'
import { type Machine, nameOf } from './machine.ts'
import { TOPIC } from './producer.ts'

export const MIN_IN_SYNC = 2

/** The partition and the metadata as whoever has most of it knows them. */
export class Checks {
  readonly #machines: readonly Machine[]
  readonly #say: (what: string) => void
  readonly #committed: readonly CommittedPartition[]
  /** The latest word on each partition. */
  readonly #images: PartitionImage[] = []
  /** Who led in which epoch, and who leads the metadata in which term. */
  readonly #leaders = new Map<string, number>()
  readonly #controllers = new Map<number, string>()
  readonly #lastAcked: number[] = []
  readonly #knownIndexes = new WeakMap<object, number>()
  /** Broker epochs, as far as anybody knows them. */
  readonly #epochs = new Map<number, number>()
  /** Epochs of those whose disk was replaced since they registered. */
  readonly #wiped = new Map<number, number>()
  /** Where logs end on each disk, by broker and partition. */
  readonly #ends = new Map<string, number>()
  electionCount = 0

  constructor(machines: readonly Machine[], partitions: number, say: (what: string) => void) {
    this.#machines = machines
    this.#say = say
    this.#committed = Array.from({ length: partitions }, (_, index) => {
      return new CommittedPartition(index, endOffset => this.#copies(index, endOffset) >= MIN_IN_SYNC)
    })
  }

  /** Until it registers again it cannot lead, whatever the metadata say. */
  wiped(id: number): void {
    for (const { index } of this.#committed) this.#ends.delete(`${id} ${index}`)
    this.#wiped.set(id, this.#epochs.get(id) ?? -1)
  }

  lastAcked(partition: number): number {
    return this.#lastAcked[partition] ?? -1
  }

  acked({ partition, baseOffset, values, after }: Acked): void {
    const committed = this.#committed[partition] as CommittedPartition
    const where = `${TOPIC}-${partition}/${baseOffset}`
    for (const [i, value] of values.entries()) {
      // Its leader has ended in the event that committed it: the disks have it, and the next leader will show it.
      if (baseOffset + i >= committed.endOffset && this.#copies(partition, baseOffset + i + 1) >= MIN_IN_SYNC) continue
      const found = committed.at(baseOffset + i)
      holds(found === value, 'R1', () => `${value} was acknowledged at ${where}, where there is ${found ?? 'nothing'}`)
    }
    holds(baseOffset > after, 'R4', () => `${values[0]} was sent when ${after} was acknowledged, and went to ${where}`)
    const last = baseOffset + values.length - 1
    this.#lastAcked[partition] = Math.max(this.lastAcked(partition), last)
  }

  afterEvent(): void {
    for (const machine of this.#machines) this.#look(machine)
    for (const committed of this.#committed) {
      const { index, endOffset: before } = committed
      for (const machine of this.#machines) {
        const log = machine.running?.partitions.find(TOPIC, index)?.log
        if (log !== undefined) this.#ends.set(`${machine.id} ${index}`, this.#durableIn(machine, index, log))
        committed.compare(machine)
      }
      if (committed.endOffset > before) this.#checkCopies(committed)
    }
  }

  /** A start syncs again what was durable before, as far as it is there still. */
  #durableIn(
    { id, isServing }: Machine,
    index: number,
    log: { durableEndOffset: number; logEndOffset: number }
  ): number {
    const { durableEndOffset, logEndOffset } = log
    return isServing
      ? durableEndOffset
      : Math.max(durableEndOffset, Math.min(this.#durableEnd(id, index), logEndOffset))
  }

  #look({ id, running }: Machine): void {
    if (running === null) return
    const { metadata, quorum } = running
    const { knownIndex, image } = metadata
    const known = this.#knownIndexes.get(metadata) ?? -1
    if (knownIndex === known) return
    holds(knownIndex > known, 'R18', () => `${nameOf(id)} knew the metadata up to ${known}, and now to ${knownIndex}`)
    this.#knownIndexes.set(metadata, knownIndex)
    const { term, leader } = quorum.status
    if (leader !== null) {
      const before = this.#controllers.get(term) ?? leader.directoryId
      this.#controllers.set(term, before)
      holds(before === leader.directoryId, 'R19', () => `two brokers lead the metadata in term ${term}`)
    }
    for (const { nodeId, epoch } of image.brokers.values())
      this.#epochs.set(nodeId, Math.max(epoch, this.#epochs.get(nodeId) ?? -1))
    this.#lookAtPartitions(image)
  }

  #lookAtPartitions(image: MetadataImage): void {
    for (const partition of image.topicByName(TOPIC)?.partitions ?? []) {
      const { index, leader, leaderEpoch, partitionEpoch, isr } = partition
      const before = this.#images[index]
      if (before !== undefined && before.partitionEpoch >= partitionEpoch) continue
      this.#images[index] = partition
      const what = `${TOPIC}-${index}, epoch ${leaderEpoch}`
      this.#say(`${leader < 0 ? 'nobody' : nameOf(leader)} leads ${what}; in sync are ${isr.map(nameOf).join(' ')}`)
      if (leader >= 0) {
        const known = this.#leaders.get(what) ?? leader
        if (!this.#leaders.has(what)) this.electionCount++
        this.#leaders.set(what, leader)
        holds(known === leader, 'R6', () => `${nameOf(known)} and ${nameOf(leader)} lead ${what}`)
        holds(isr.includes(leader), 'R6', () => `${nameOf(leader)} leads ${what} and is not in sync`)
      }
      const committed = this.#committed[index]
      if (committed !== undefined) this.#checkCandidates(committed)
    }
  }

  /** R9: enough disks have what is committed. R7: so has whoever may lead next. */
  #checkCopies(committed: CommittedPartition): void {
    const { index, endOffset } = committed
    const copies = this.#copies(index, endOffset)
    holds(copies >= MIN_IN_SYNC, 'R9', () => `${TOPIC}-${index} is committed up to ${endOffset} on ${copies} disks`)
    this.#checkCandidates(committed)
  }

  #checkCandidates({ index, endOffset }: CommittedPartition): void {
    const { isr = [], eligible = [] } = this.#images[index] ?? {}
    for (const id of [...isr, ...eligible]) {
      if (this.#wiped.get(id) === this.#epochs.get(id)) continue
      const end = this.#durableEnd(id, index)
      const has = `and has ${end} of ${endOffset} committed records`
      holds(end >= endOffset, 'R7', () => `${nameOf(id)} may lead ${TOPIC}-${index}, ${has}`)
    }
  }

  /** Disks that have everything below `endOffset`. */
  #copies(index: number, endOffset: number): number {
    return this.#machines.filter(({ id }) => this.#durableEnd(id, index) >= endOffset).length
  }

  #durableEnd(id: number, index: number): number {
    return this.#ends.get(`${id} ${index}`) ?? 0
  }

  /** Null: everything is as it was before all troubles; otherwise what is missing. */
  missing(): string | null {
    for (const { id, isServing } of this.#machines) if (!isServing) return `${nameOf(id)} does not serve clients`
    return this.#missingBroker() ?? this.#missingReplica() ?? this.#missingRecords()
  }

  #missingBroker(): string | null {
    for (const { id, running } of this.#machines) {
      const { voters = [], learners = [] } = running?.quorum.status ?? {}
      if (voters.length !== this.#machines.length || learners.length > 0)
        return `for ${nameOf(id)} ${voters.map(({ nodeId }) => nameOf(nodeId)).join()} agree on the metadata`
      for (const broker of running?.metadata.image.brokers.values() ?? [])
        if (broker.isFenced || broker.isStopping) return `for ${nameOf(id)} ${nameOf(broker.nodeId)} is not there`
    }
    return null
  }

  #missingReplica(): string | null {
    for (const { id, running } of this.#machines) {
      for (const { name, partitions } of running?.metadata.image.topics() ?? []) {
        for (const { index, leader, isr, replicas, directories = [] } of partitions) {
          const what = `of ${name}-${index}`
          if (leader < 0) return `for ${nameOf(id)} nobody is the leader ${what}`
          if (directories.includes('')) return `for ${nameOf(id)} nobody knows on which disks all copies ${what} are`
          if (isr.length < replicas.length)
            return `for ${nameOf(id)} only ${isr.map(nameOf).join()} are in sync ${what}`
        }
      }
      for (const { topic, index, highWatermark, lastStableOffset } of running?.partitions.all() ?? [])
        if (highWatermark > lastStableOffset)
          return `${nameOf(id)} has an open transaction at ${lastStableOffset} in ${topic}-${index}, and ${this.#all(topic, index)}`
    }
    return null
  }

  #all(topic: string, index: number): string {
    const each = this.#machines.map(({ id, running }) => {
      const { highWatermark, lastStableOffset, log } = running?.partitions.find(topic, index) ?? {}
      return `${nameOf(id)} ${lastStableOffset} of ${highWatermark} of ${log?.logEndOffset}`
    })
    return each.join(', ')
  }

  #missingRecords(): string | null {
    for (const { index, endOffset } of this.#committed) {
      for (const { id, running } of this.#machines) {
        const { highWatermark = -1, log } = running?.partitions.find(TOPIC, index) ?? {}
        if (highWatermark === endOffset && log?.logEndOffset === endOffset) continue
        const has = `${highWatermark} committed of ${log?.logEndOffset ?? 0} records`
        return `${nameOf(id)} has ${has} in ${TOPIC}-${index}, where there are ${endOffset}`
      }
    }
    return null
  }

  /** When there is nothing to do any more. */
  atEnd(producers: number): void {
    for (const committed of this.#committed) {
      const { index, values } = committed
      for (const machine of this.#machines) {
        const isSame = committed.readAll(machine).join() === values.join()
        holds(isSame, 'R3', () => `${nameOf(machine.id)} has other records in ${TOPIC}-${index}`)
      }
      for (let id = 1; id <= producers; id++) {
        const own = values.filter(value => value.startsWith(`p${id}-`))
        const isInOrder = own.every((value, sequence) => value === `p${id}-${sequence}`)
        holds(isInOrder, 'R10', () => `${TOPIC}-${index} has twice, or not in order: ${own.join()}`)
      }
    }
  }
}
