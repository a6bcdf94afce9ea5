// A model of a cluster that processes writes and suffers faults between any two requests of a backup.
import type { Prng } from '@streambus/base'
import { buildEndMarker, RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { type CoordinatorShard, RetriableCutError } from '../../src/cut/protocol.ts'
import type {
  BackupSource,
  Bounds,
  ClusterMetadata,
  FetchPosition,
  FetchResult,
  SourcePartition
} from '../../src/network/source.ts'

export const WRITERS = [0, 1, 2]
export const PLAIN = ['first', 'second']
export const COMPACTED = 'compacted'
/** A second compacted topic. It has no transactions, so compaction can reach the end of its log. */
export const KEYS = 'keys'
export const OFFSETS = '__consumer_offsets'
const TRANSACTIONS = '__transaction_state'
const BROKERS = [1, 2, 3]

/** A batch of one record, or a marker. */
interface Entry {
  readonly offset: number
  readonly epoch: number
  readonly writer: number
  readonly key: string
  readonly value: string | null
  /** Undefined while the entry's transaction is open. */
  outcome: 'commit' | 'abort' | undefined
  readonly isMarker: boolean
  horizonMs?: number
}

interface Partition {
  readonly name: string
  readonly index: number
  entries: Entry[]
  start: number
  end: number
  leaderId: number
  leaderEpoch: number
  /** What the deposed leader still reports. */
  stale: { readonly leaderEpoch: number; readonly end: number } | null
}

export class ModelCluster implements BackupSource {
  nowMs = 0
  /** The number of each writer's last transaction whose commit was acknowledged. */
  readonly acknowledged = WRITERS.map(() => -1)
  readonly #prng: Prng
  readonly #deleteRetentionMs: number
  readonly #partitions: Partition[]
  readonly #holdingBrokers = new Set<number>()
  /** Writers whose commit is decided, and whether the markers have been started. */
  readonly #committing = new Map<number, boolean>()
  readonly #writers = WRITERS.map(writer => this.#write(writer))
  /** The faults stop when this budget is used up, so that the backup can finish. */
  #faultsLeft = 12
  #keyCount = 0

  constructor(prng: Prng, deleteRetentionMs: number) {
    this.#prng = prng
    this.#deleteRetentionMs = deleteRetentionMs
    const places = [...PLAIN, COMPACTED, KEYS, OFFSETS].map(name => ({ name, index: 0 }))
    this.#partitions = [...places, ...WRITERS.map(index => ({ name: TRANSACTIONS, index }))].map(place => {
      return { ...place, entries: [], start: 0, end: 0, leaderId: this.#pick(BROKERS), leaderEpoch: 0, stale: null }
    })
  }

  /** Runs `steps` random writes and non-transactional offset commits, and then may inject a fault. */
  run(steps: number): void {
    for (let step = 0; step < steps; step++) {
      this.nowMs++
      if (this.#chance(8)) this.#append(OFFSETS, { writer: -1, key: 'consumer', value: `${this.#find('first').end}` })
      else if (this.#chance(3)) this.#writeKey()
      else this.#pick(this.#writers).next()
    }
    if (this.#faultsLeft === 0 || !this.#chance(this.#holdingBrokers.size > 0 ? 3 : 15)) return
    this.#faultsLeft--
    if (this.#chance(3)) this.#failOver()
    else if (this.#chance(4)) this.#releaseCommitHold(this.#pick(BROKERS))
    else for (const name of [COMPACTED, KEYS, OFFSETS]) this.#compact(this.#find(name))
  }

  metadata(): Promise<ClusterMetadata> {
    return this.#serve(() => {
      const topics = [...Map.groupBy(this.#partitions, ({ name }) => name)].map(([name, partitions], at) => ({
        name,
        topicId: Buffer.alloc(16, at + 1).toString('base64url'),
        isExcluded: false,
        isCompacted: !PLAIN.includes(name),
        deleteRetentionMs: this.#deleteRetentionMs,
        segmentBytes: 2_000,
        partitions: partitions.map(({ leaderId, leaderEpoch }) => ({
          leaderId,
          leaderEpoch,
          cutOffset: -1,
          requiredStart: 0
        }))
      }))
      return { clusterId: 'model', brokerIds: BROKERS, standbyBrokerIds: [], topics, records: Buffer.from('records') }
    })
  }

  hold(brokerId: number): Promise<readonly CoordinatorShard[]> {
    return this.#serve(() => {
      this.#holdingBrokers.add(brokerId)
      const shards = this.#partitions.filter(({ name, leaderId }) => name === TRANSACTIONS && leaderId === brokerId)
      for (const { index } of shards) while (this.#committing.get(index) === true) this.#writers[index]?.next()
      return shards.map(({ index: partitionIndex, leaderEpoch }) => ({ partitionIndex, leaderEpoch }))
    })
  }

  release(brokerId: number): Promise<void> {
    return this.#serve(() => {
      if (!this.#releaseCommitHold(brokerId)) throw new RetriableCutError("the backup's hold on commits has expired")
    })
  }

  bounds(_leaderId: number, partitions: readonly SourcePartition[]): Promise<readonly Bounds[]> {
    return this.#serve(() => partitions.map(led => this.#boundsOf(led)))
  }

  fetch(_leaderId: number, positions: readonly FetchPosition[]): Promise<readonly FetchResult[]> {
    return this.#serve(() =>
      positions.map(({ partition, offset }) => {
        const bounds = this.#boundsOf(partition)
        const entries = this.#find(partition.topic.name)
          .entries.filter(entry => entry.offset >= offset && entry.offset < bounds.highWatermark)
          .slice(0, 1 + (this.#prng.u32() % (this.#chance(2) ? 5 : 60)))
        return { ...bounds, batches: offset > bounds.highWatermark ? null : Buffer.concat(entries.map(batchOf)) }
      })
    )
  }

  async #serve<T>(respond: () => T): Promise<T> {
    await Promise.resolve()
    this.run(this.#prng.u32() % 25)
    return respond()
  }

  #boundsOf({ topic, leaderEpoch }: SourcePartition): Bounds {
    const partition = this.#find(topic.name)
    const view = leaderEpoch === partition.leaderEpoch ? partition : partition.stale
    if (view?.leaderEpoch !== leaderEpoch) throw new RetriableCutError('not the leader')
    return { logStartOffset: partition.start, highWatermark: view.end }
  }

  /** Outside of transactions: keys 0, 1, … appear in this order, and every other one is written again soon. */
  #writeKey(): void {
    const number = this.#keyCount++
    const keys = number % 2 === 0 && number >= 4 ? [number, number - 4] : [number]
    for (const key of keys) this.#append(KEYS, { writer: -1, key: `${key}`, value: '' })
  }

  /** Transaction n writes n everywhere, and in the compacted topic replaces the key of its predecessor with its own. */
  *#write(writer: number): Generator<void, never> {
    for (let number = 0; ;) {
      const own = { writer, key: `${writer}`, value: `${number}` }
      const writes = [
        ...[...PLAIN, OFFSETS, COMPACTED].map(name => [name, own] as const),
        [COMPACTED, { ...own, key: `${writer}/${number}` }] as const,
        [COMPACTED, { ...own, key: `${writer}/${number - 1}`, value: null }] as const
      ]
      for (const [name, record] of writes) yield this.#append(name, record)
      const outcome = this.#chance(5) ? 'abort' : 'commit'
      if (outcome === 'commit') {
        this.acknowledged[writer] = number++
        this.#committing.set(writer, !this.#holdingBrokers.has(this.#find(TRANSACTIONS, writer).leaderId))
        do yield
        while (this.#committing.get(writer) === false)
      }
      for (const name of [...PLAIN, OFFSETS, COMPACTED]) {
        for (const entry of this.#find(name).entries) if (entry.writer === writer) entry.outcome ??= outcome
        yield this.#append(name, { writer, key: '', value: '', isMarker: true, outcome })
      }
      this.#committing.delete(writer)
      yield
    }
  }

  #append(name: string, entry: Pick<Entry, 'writer' | 'key' | 'value'> & Partial<Entry>): void {
    const partition = this.#find(name)
    const outcome = entry.writer < 0 ? 'commit' : undefined
    partition.entries.push({
      offset: partition.end++,
      epoch: partition.leaderEpoch,
      isMarker: false,
      outcome,
      ...entry
    })
  }

  /** Elects a new leader for one partition. The old leader keeps responding, or restarts and stops delaying commits. */
  #failOver(): void {
    const partition = this.#pick(this.#partitions)
    const isRestart = this.#chance(2)
    partition.stale = isRestart ? null : { leaderEpoch: partition.leaderEpoch, end: partition.end }
    if (isRestart) this.#releaseCommitHold(partition.leaderId)
    partition.leaderId = this.#pick(BROKERS)
    partition.leaderEpoch++
    this.#startCommits()
  }

  #releaseCommitHold(brokerId: number): boolean {
    const wasHeld = this.#holdingBrokers.delete(brokerId)
    this.#startCommits()
    return wasHeld
  }

  #startCommits(): void {
    for (const writer of this.#committing.keys())
      if (!this.#holdingBrokers.has(this.#find(TRANSACTIONS, writer).leaderId)) this.#committing.set(writer, true)
  }

  /** Compacts below the last stable offset. Keeps tombstones and markers without records for `delete.retention.ms`. */
  #compact(partition: Partition): void {
    const until = partition.entries.find(({ outcome }) => outcome === undefined)?.offset ?? partition.end - 1
    const committed = partition.entries.filter(each => each.offset < until && each.outcome === 'commit')
    const latest = new Map(committed.map(entry => [entry.key, entry]))
    const withRecords = new Set<number>()
    partition.entries = partition.entries.filter(entry => {
      if (entry.offset >= until) return true
      if (!entry.isMarker && latest.get(entry.key) !== entry) return false
      const isNeeded = entry.isMarker ? withRecords.delete(entry.writer) : entry.value !== null
      if (!isNeeded) entry.horizonMs ??= this.nowMs + this.#deleteRetentionMs
      const stays = isNeeded || this.nowMs < (entry.horizonMs as number)
      if (stays && !entry.isMarker) withRecords.add(entry.writer)
      return stays
    })
  }

  #find(name: string, index = 0): Partition {
    return this.#partitions.find(each => each.name === name && each.index === index) as Partition
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#prng.u32() % items.length] as T
  }

  #chance(oneIn: number): boolean {
    return this.#prng.u32() % oneIn === 0
  }
}

function batchOf({ offset, epoch, writer, key, value, isMarker, outcome }: Entry): Buffer {
  const producer = { producerId: writer, producerEpoch: 0 }
  const record = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers: [], timestamp: 1 }
  const batch = isMarker
    ? buildEndMarker({ ...producer, isCommit: outcome === 'commit', coordinatorEpoch: 0, timestamp: 1 })
    : new RecordBatchBuilder()
        .append(record)
        .build(writer < 0 ? {} : { ...producer, baseSequence: offset, isTransactional: true })
  stampOffsetAndEpoch(batch, 0, offset, epoch)
  return batch
}
