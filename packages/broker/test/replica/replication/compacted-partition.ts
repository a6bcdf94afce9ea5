// Three replicas of a compacted partition, with the real leader, follower and cleaner code between them.
import {
  isControl,
  isTransactional,
  RecordBatchBuilder,
  readBaseOffset,
  readProducerId,
  readRecords,
  walkBatches
} from '@streambus/protocol/records'
import { Log, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { MemoryDisk, SeededPrng } from '@streambus/testkit'
import { LogCleaner, type LogCleanerOptions } from '../../../src/replica/log-dirs/cleaner/cleaner.ts'
import { inlineRunner } from '../../../src/replica/log-dirs/cleaner/inline-runner.ts'
import type { CompactionRunner } from '../../../src/replica/log-dirs/cleaner/runner.ts'
import { DirectoryState } from '../../../src/replica/log-dirs/directory-state.ts'
import { SILENT_PARTITION_REPORTER } from '../../../src/replica/partition-reporter.ts'
import { Replica } from '../../../src/replica/replica.ts'
import { type FollowerEvents, FollowerFetchState } from '../../../src/replica/replication/follower-fetch-state.ts'
import { TOPIC_DEFAULTS } from '../../bare-broker.ts'
import { strictTasks } from '../../strict-tasks.ts'
import {
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  responseIn,
  sendFetch,
  settle,
  TOPIC_ID
} from './replicas.ts'

export const DIRECTORY = '/data/t-0'
export const BROKERS = [1, 2, 3] as const
const SETTINGS = {
  ...TOPIC_DEFAULTS,
  isCompacted: true,
  retentionDeletes: false,
  log: { ...TOPIC_DEFAULTS.log, segmentBytes: 200, retentionMs: -1, deleteRetentionMs: 0, minCleanableDirtyRatio: 0 }
}
const RESPONSES_MAX = 1_000

class Node {
  disk = new MemoryDisk()
  firstDirtyOffset = -1
  replica: Replica
  following: FollowerFetchState | null = null
  readonly #clock: ManualClock

  constructor(clock: ManualClock) {
    this.#clock = clock
    this.replica = this.open(0)
  }

  open(committedOffset: number): Replica {
    const log = Log.open({
      disk: this.disk,
      directory: DIRECTORY,
      config: SETTINGS.log,
      clock: this.#clock,
      reporter: SILENT_LOG_REPORTER,
      cleanStart: true,
      lowerRecoveryPoint: offset => void (this.firstDirtyOffset = Math.min(this.firstDirtyOffset, offset)),
      onFatal: error => {
        throw error
      }
    })
    const directory = new DirectoryState('/data', { release: () => false } as never)
    const reporter = SILENT_PARTITION_REPORTER.forTopic('t')
    const clock = this.#clock
    const place = { topic: 't', topicId: TOPIC_ID, index: 0 }
    return new Replica({ ...place, log, settings: SETTINGS, clock, reporter, directory, committedOffset })
  }
}

/** The leader is the only ISR member, so it commits whatever it has fsynced. */
export class CompactedPartition {
  readonly clock = new ManualClock()
  /** The follower events, such as `resynced 2`. */
  readonly events: string[] = []
  leaderId = 1
  replicas: readonly number[] = BROKERS
  leadership: Leadership
  /** The value of `log.cleaner.replica.wait.max.ms`. */
  purgeWaitMsMax = Number.POSITIVE_INFINITY
  /** Called before a follower's log is dropped. */
  onResync: NonNullable<FollowerEvents['resynced']> = () => {}
  readonly #nodes = BROKERS.map(() => new Node(this.clock))
  #partitionEpoch = 0
  #uncleanEpoch = -1
  readonly #sequences = new Map<number, number>()

  constructor() {
    this.leadership = new Leadership(this.node(1).replica, 1)
    this.#applyRoles()
  }

  node(id: number): Node {
    return this.#nodes[id - 1] as Node
  }

  /** With a `producerId`, the record belongs to that producer's transaction. */
  async write(key: string, value: string | null, producerId = -1): Promise<void> {
    this.append(key, value, producerId)
    await this.#commit()
  }

  /** Appends without committing. */
  append(key: string, value: string | null, producerId = -1): void {
    const record = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers: [] }
    const builder = new RecordBatchBuilder().append({ ...record, timestamp: this.clock.wallMs() })
    const baseSequence = this.#sequences.get(producerId) ?? 0
    this.#sequences.set(producerId, baseSequence + 1)
    const producer = { producerId, producerEpoch: 0, baseSequence, isTransactional: true }
    this.leadership.appendInternal(producerId < 0 ? builder.build() : builder.build(producer))
  }

  async endTransaction(producerId: number, isCommit: boolean): Promise<void> {
    const timestamp = this.clock.wallMs()
    this.leadership.appendMarker({ producerId, producerEpoch: 0, isCommit, coordinatorEpoch: 0, timestamp })
    await this.#commit()
  }

  /** Enough records to start a new segment. */
  async pad(): Promise<void> {
    for (let i = 0; i < 3; i++) await this.write('padding', 'x')
  }

  /** Each response holds one batch. Default: until the follower has caught up. */
  async fetch(id: number, responses = RESPONSES_MAX): Promise<void> {
    if (id === this.leaderId || !this.replicas.includes(id)) return
    const node = this.node(id)
    const events: FollowerEvents = {
      truncated: () => void this.events.push(`truncated ${id}`),
      resynced: (...of) => {
        this.events.push(`resynced ${id}`)
        this.onResync(...of)
      },
      committedDivergence: () => void this.events.push(`contradicted ${id}`),
      invalidBatch: () => void this.events.push(`refused ${id}`)
    }
    const leaderEpoch = this.leadership.epoch
    node.following ??= new FollowerFetchState(node.replica, {
      leader: this.leaderId,
      leaderEpoch,
      events,
      onDurable() {}
    })
    const sessions = followerSessionsFor(this.clock, this.leadership)
    for (let count = 0; count < responses; count++) {
      await settle()
      const response = responseIn(await sendFetch(sessions, [node.following.request(1)], { brokerId: id }))
      if (response === undefined || ['stop', 'later'].includes(node.following.accept(response))) break
    }
    await settle()
    sessions.close()
  }

  async compact(id: number, wrap: (runner: CompactionRunner) => CompactionRunner = runner => runner): Promise<void> {
    const node = this.node(id)
    const clock = new ManualClock()
    const home = {
      firstDirtyOffsetOf: () => node.firstDirtyOffset,
      storeFirstDirtyOffset({ offset }: { readonly offset: number }) {
        node.firstDirtyOffset = offset
        return [].values()
      }
    }
    const ended = Promise.withResolvers<void>()
    let isIdle = true
    const cleaner = new LogCleaner({
      clock,
      tasks: strictTasks(clock),
      prng: new SeededPrng(1),
      partitions: { in: () => [node.replica] },
      directories: [home],
      isStalled: () => false,
      isOutOfSpace: () => false,
      runner: wrap(inlineRunner(node.disk, clock)),
      ageNowMs: () => this.clock.wallMs(),
      settings: () => ({ backoffMs: 1, dedupeBufferBytes: 4096, ioBufferBytes: 4096, bytesPerSecond: 1e9 }),
      reporter: {
        compacted() {},
        uncleanable() {},
        scanned() {},
        started: () => void (isIdle = false),
        ended: () => ended.resolve(),
        failed: () => void this.events.push(`compaction failed ${id}`)
      },
      onFatal: () => void this.events.push(`fatal ${id}`)
    } as unknown as LogCleanerOptions)
    cleaner.start()
    clock.advance(1)
    // The round is queued behind the previous one, so it starts in a microtask.
    await Promise.resolve()
    if (!isIdle) await ended.promise
    await cleaner.stop()
  }

  /** Enough rounds on `id` to remove the tombstones and markers that it may remove. */
  async purge(id: number, followers: readonly number[]): Promise<void> {
    for (let round = 0; round < 3; round++) {
      await this.pad()
      for (const follower of followers) await this.fetch(follower)
      await this.compact(id)
    }
  }

  /** Lets time pass without a fetch. */
  wait(ms: number): void {
    this.clock.advance(ms)
    this.leadership.checkFollowers()
  }

  /** The caller makes sure that `id` has every committed record, unless the election is unclean. */
  elect(id: number, { isUnclean = false } = {}): void {
    this.leadership.end('NOT_LEADER_OR_FOLLOWER')
    for (const node of this.#nodes) {
      node.following?.end()
      node.following = null
    }
    this.leaderId = id
    this.leadership = new Leadership(this.node(id).replica, this.leadership.epoch + 1)
    if (isUnclean) this.#uncleanEpoch = this.leadership.epoch
    this.#applyRoles()
  }

  /** A broker that is not in `replicas` keeps its files, as one that is down does. */
  assign(replicas: readonly number[]): void {
    this.replicas = replicas
    this.#applyRoles()
  }

  /** `meanwhile` changes the broker's files while it is down. */
  restart(id: number, meanwhile: (node: Node) => void = () => {}): void {
    const node = this.node(id)
    const { log, highWatermark } = node.replica
    node.following = null
    log.closeClean()
    meanwhile(node)
    node.replica = node.open(highWatermark)
    if (id === this.leaderId) this.elect(id)
    else this.#applyRoles()
  }

  wipe(id: number): void {
    this.restart(id, node => {
      node.disk = new MemoryDisk()
      node.firstDirtyOffset = -1
    })
  }

  /** Every record on `id` but the padding, as `key=value`; markers as `marker`. */
  records(id: number): string[] {
    const names = batchesOf(this.node(id).replica).flatMap(batch =>
      readRecords(batch).map(({ key, value }) => (isControl(batch, 0) ? 'marker' : `${String(key)}=${String(value)}`))
    )
    return names.filter(name => !name.startsWith('padding'))
  }

  /** The last value of each key for a read_committed consumer of `id`. */
  view(id: number): Record<string, string> {
    const { replica } = this.node(id)
    const aborted = replica.log.abortedTransactions(replica.log.logStartOffset, replica.log.logEndOffset)
    const values = new Map<string, string>()
    for (const batch of batchesOf(replica)) {
      const offset = readBaseOffset(batch, 0)
      const producerId = isTransactional(batch, 0) ? readProducerId(batch, 0) : -1
      const isAborted = aborted.some(
        each => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset
      )
      if (offset >= replica.lastStableOffset || isControl(batch, 0) || isAborted) continue
      for (const { key, value } of readRecords(batch)) {
        if (value === null) values.delete(String(key))
        else values.set(String(key), String(value))
      }
    }
    values.delete('padding')
    return Object.fromEntries(values)
  }

  async #commit(): Promise<void> {
    this.leadership.replica.log.requestSync()
    await settle()
  }

  #applyRoles(): void {
    const { leaderId: leader, replicas, leadership } = this
    const epochs = { leaderEpoch: leadership.epoch, partitionEpoch: ++this.#partitionEpoch }
    const roles = { index: 0, leader, replicas, isr: [leader], ...epochs, uncleanEpoch: this.#uncleanEpoch }
    for (const id of replicas) this.node(id).replica.updateRoles(roles, id)
    const purgeWaitMsMax = (): number => this.purgeWaitMsMax
    leadership.update(roles, hostOf(this.clock, { nodeId: leader, isEligible: () => false, purgeWaitMsMax }))
  }
}

function batchesOf({ log }: Replica): Buffer[] {
  const batches: Buffer[] = []
  for (let fromOffset = log.logStartOffset; fromOffset < log.logEndOffset;) {
    const read = log.read({ fromOffset, untilOffset: log.logEndOffset, bytesMax: 1 << 20, minOneBatch: true })
    if (read.buffer === null) break
    const bytes = Buffer.from(read.buffer)
    walkBatches(bytes, (at, size) => void batches.push(bytes.subarray(at, at + size)))
    fromOffset = read.nextOffset
    read.release()
  }
  return batches
}
