// A simulated broker with partitions, groups and transactions. It restarts on the same disk after each crash.
import { type ApiSchema, decodeResponse, encodeRequestFrame, type Input } from '@streambus/protocol'
import {
  BROKER_DEFAULTS,
  type Coordinators,
  DelayedFetches,
  type Exchange,
  fetchHandler,
  groupHandlers,
  HandlerRegistry,
  LazyPatterns,
  openBareBroker,
  openCoordinators,
  Pipeline,
  produceHandler,
  type ReplicaManager,
  RequestClock,
  SILENT_GROUP_PROBE,
  SILENT_PARTITION_PROBE,
  SILENT_REQUEST_PROBE,
  SILENT_TRANSACTION_PROBE,
  TOPIC_DEFAULTS,
  transactionHandlers,
  withSyncsCompleted,
  yieldToEventLoop
} from '../broker-parts.ts'
import { TimedDisk } from '../kit/disk.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import type { Random } from '../kit/random.ts'
import type { Timeline } from '../kit/timeline.ts'
import { Violation } from '../kit/violation.ts'
import type { Trace } from '../trace.ts'

export const TOPIC = 'accounts'
export const PARTITIONS = 3
const SETTINGS = {
  ...BROKER_DEFAULTS,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 2,
  'group.initial.rebalance.delay.ms': 0
}
const ANY_SCHEMA = { checkNow: () => true, checkLater: async () => {} }
const ME = {
  connectionId: 1,
  host: '10.0.0.9',
  port: 50_000,
  principal: 'User:ANONYMOUS',
  software: null,
  listener: 'PLAINTEXT',
  advertised: { host: 'b', port: 9092 }
}

interface Incarnation {
  readonly clock: ProcessClock
  readonly pipeline: Pipeline
  readonly partitions: ReplicaManager
  readonly coordinators: Coordinators
  readonly unanswered: Set<() => void>
}

export interface TransactionBrokerOptions {
  readonly timeline: Timeline
  readonly random: Random
  readonly trace: Trace
  readonly onViolation: (error: Violation) => void
}

export class TransactionBroker {
  readonly disk: TimedDisk
  readonly #options: TransactionBrokerOptions
  #incarnation: Incarnation | null = null
  #bootCount = 0
  /** The boot number of the last process that has exited. */
  #endedBoot = 0

  constructor(options: TransactionBrokerOptions) {
    this.#options = options
    const syncs = options.random.fork('syncs')
    const fsyncMs = (): number => (syncs.chance(0.02) ? syncs.between(20, 3_000) : syncs.between(0, 4))
    this.disk = new TimedDisk(options.timeline, fsyncMs)
  }

  get isUp(): boolean {
    return this.#incarnation !== null
  }

  /** Null while the broker is down. */
  get partitions(): ReplicaManager | null {
    return this.#incarnation?.partitions ?? null
  }

  async start(): Promise<void> {
    const { timeline, random, trace } = this.#options
    const boot = ++this.#bootCount
    const clock = new ProcessClock(timeline, timeline.nowMs)
    const bug = (error: unknown): void => {
      // Ignores errors of a killed process, whose pending promises still run here although its files are closed.
      if (boot <= this.#endedBoot) return
      this.#options.onViolation(new Violation('bug', String((error as Error).stack ?? error)))
    }
    const { partitions, controller, registered } = openBareBroker({
      disk: this.disk,
      clock,
      settings: TOPIC_DEFAULTS,
      probe: SILENT_PARTITION_PROBE,
      onFatal: bug,
      onStray: path => bug(new Error(`${path} belongs to no topic`))
    })
    await withSyncsCompleted(this.disk, registered)
    const patterns = new LazyPatterns()
    await patterns.load()
    const hosts = { loaded() {}, skipped: (_index: number, _offset: number, error: unknown) => bug(error), bug }
    const hostProbe = { ...hosts, loadFailed: (_index: number, error: Error) => bug(error) }
    const coordinators = openCoordinators({
      controller,
      partitions,
      clock,
      prng: random.fork(`boot ${boot}`),
      settings: () => SETTINGS,
      listener: { offsetStored() {}, offsetDeleted() {}, groupDeleted() {} },
      patterns,
      groupProbe: SILENT_GROUP_PROBE,
      groupHosts: hostProbe,
      transactionProbe: SILENT_TRANSACTION_PROBE,
      transactionHosts: hostProbe
    })
    const { groups, transactions } = coordinators
    const onStorageError = (_partition: unknown, error: Error): void => bug(error)
    const common = { partitions, clock, probe: SILENT_PARTITION_PROBE }
    const registry = new HandlerRegistry([
      produceHandler({ ...common, schemas: ANY_SCHEMA, transactions: transactions.coordinator }),
      fetchHandler({ ...common, parked: new DelayedFetches(), bytesMax: () => 1 << 26, onStorageError }),
      ...groupHandlers({ groups: groups.coordinator, controller, clock }),
      ...transactionHandlers({ transactions, groups: groups.coordinator, partitions, image: controller.image, clock })
    ])
    const pipeline = new Pipeline({
      registry,
      probe: SILENT_REQUEST_PROBE,
      clock: new RequestClock(clock, false),
      onBug: (_api, error) => bug(error)
    })
    if (boot === 1) {
      const topic = {
        name: TOPIC,
        partitionCount: PARTITIONS,
        replicationFactor: 1,
        assignments: null,
        configs: new Map()
      }
      const made = controller.createTopics([topic], { validateOnly: false })
      await withSyncsCompleted(this.disk, Promise.all([made, groups.topic.ensure(), transactions.topic.ensure()]))
    }
    partitions.apply(
      controller.image,
      [...controller.image.topics()].map(({ name }) => name)
    )
    this.disk.forgetScheduledSyncs()
    coordinators.onLeadershipChange()
    this.#incarnation = { clock, pipeline, partitions, coordinators, unanswered: new Set() }
    trace.add(`broker ${boot} is up`)
  }

  async end(how: 'kill' | 'power-cut'): Promise<void> {
    const life = this.#incarnation
    if (life === null) return
    this.#options.trace.add(`broker ${this.#bootCount} ends: ${how}`)
    this.#incarnation = null
    this.#endedBoot = this.#bootCount
    life.clock.isOver = true
    const index = this.#options.random.fork(`cut ${this.#bootCount}`).u32()
    if (how === 'power-cut') this.disk.crash({ choice: { kind: 'random', index } })
    else this.disk.kill()
    for (const disconnect of life.unanswered) disconnect()
    await yieldToEventLoop()
  }

  /** `done` receives the response, or null if there will be none. */
  execute<Req, Res>(
    api: ApiSchema<Req, Res>,
    version: number,
    body: Input<Req>,
    done: (answer: Res | null) => void
  ): void {
    const life = this.#incarnation
    if (life === null) return done(null)
    const disconnect = (): void => done(null)
    life.unanswered.add(disconnect)
    const onResponse = (response: Res): void => {
      if (this.#incarnation === life && life.unanswered.delete(disconnect)) done(response)
    }
    const exchange: Exchange = {
      throttle() {},
      holdsBack: false,
      arrivedMs: 0,
      bytesAtOnce: Number.POSITIVE_INFINITY,
      afterWrite: null,
      onSent: null,
      respond(chunks) {
        const bytes = Buffer.from(Buffer.concat(chunks as readonly Buffer[]).subarray(4))
        onResponse(decodeResponse(api as unknown as ApiSchema<never, Res>, version, bytes).body)
        exchange.afterWrite?.()
      },
      close: (_reason, detail) => this.#options.onViolation(new Violation('bug', `${api.name}: ${detail}`))
    }
    const frame = Buffer.concat(encodeRequestFrame({ api, version, correlationId: 1, clientId: 'sim', body })).subarray(
      4
    )
    life.pipeline.execute(Buffer.from(frame), ME, exchange)
  }

  /** Called after each event. */
  watchSyncs(): void {
    this.disk.scheduleSyncs()
  }
}
