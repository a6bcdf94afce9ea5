// Runs one seed of simulated transactions: a fault phase, a quiet phase, then a check of what consumers read.
import {
  type ApiSchema,
  errorByCode,
  type FetchResponse,
  fetchApi,
  type Input,
  type OffsetFetchResponse,
  offsetFetchApi
} from '@streambus/protocol'
import { readLastOffset, walkBatches } from '@streambus/protocol/records'
import { yieldToEventLoop } from '../broker-parts.ts'
import { type NetworkFaults, SimNetwork } from '../kit/network.ts'
import { Random } from '../kit/random.ts'
import { Timeline } from '../kit/timeline.ts'
import { holds, Violation } from '../kit/violation.ts'
import { Trace } from '../trace.ts'
import { committedValues } from './committed-values.ts'
import { Ledger } from './ledger.ts'
import { SimProducer } from './producer.ts'
import { PARTITIONS, TOPIC, TransactionBroker } from './transaction-broker.ts'

const FAULT_PHASE_MS = 60_000
/** Covers the producers' last retries, the transaction timeout, and another 30 s. */
const QUIET_MS = 100_000
const IDS = ['alice', 'bob', 'carol']
const REQUEST_TIMEOUT_MS = 4_000

export interface TransactionsOutcome {
  readonly seed: number
  readonly hash: string
  readonly violation: Violation | null
  readonly counts: ReadonlyMap<string, number>
}

/** `prepare` is called after the broker's first start. Tests plant their bugs there. */
export async function simulateTransactions(
  seed: number,
  prepare: (broker: TransactionBroker) => void = () => {}
): Promise<TransactionsOutcome> {
  const run = new Run(seed)
  let violation: Violation | null = null
  try {
    await run.play(prepare)
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    violation = error
  }
  return { seed, hash: run.trace.digest(), violation, counts: run.counts }
}

const HEALTHY: NetworkFaults = { latencyMs: random => random.between(1, 5) }
const LOSSY: NetworkFaults = { ...HEALTHY, loss: 0.03 }
const LATE_AND_LOSSY: NetworkFaults = {
  ...LOSSY,
  latencyMs: random => random.between(1, 5) + (random.chance(0.03) ? random.between(100, 6_000) : 0),
  duplication: 0.01,
  lateDuplication: 0.1
}

class Run {
  readonly trace: Trace
  readonly counts = new Map<string, number>()
  readonly #timeline: Timeline
  readonly #random: Random
  readonly #network: SimNetwork
  readonly #broker: TransactionBroker
  readonly #ledger = new Ledger()
  readonly #isV2: boolean
  readonly #changesVersion: boolean
  #isFaultPhase = true
  #failure: Violation | null = null
  #restartMs = -1

  constructor(seed: number) {
    this.#random = new Random(seed)
    this.#timeline = new Timeline(this.#random.fork('ties'))
    this.trace = new Trace(this.#timeline, 0)
    this.#isV2 = this.#random.fork('protocol').chance(0.7)
    this.#changesVersion = this.#random.fork('changes').chance(0.2)
    // Transaction version 1 is not safe against late duplicates, so only version 2 gets them.
    const faults = this.#isV2 && !this.#changesVersion ? LATE_AND_LOSSY : LOSSY
    this.#network = new SimNetwork({ timeline: this.#timeline, random: this.#random.fork('network'), faults })
    this.#broker = new TransactionBroker({
      timeline: this.#timeline,
      random: this.#random,
      trace: this.trace,
      onViolation: error => {
        this.#failure ??= error
      }
    })
  }

  async play(prepare: (broker: TransactionBroker) => void): Promise<void> {
    await this.#broker.start()
    prepare(this.#broker)
    for (const id of IDS) this.#runProducers(id)
    this.#injectFaults()
    this.#scheduleRead()
    await this.#until(FAULT_PHASE_MS)
    this.#isFaultPhase = false
    this.#network.heal(HEALTHY)
    if (!this.#broker.isUp) await this.#broker.start()
    await this.#until(FAULT_PHASE_MS + QUIET_MS)
    await this.#checkFinalState()
  }

  /** Keeps a producer running for the transactional id. Sometimes its successor starts early and fences it. */
  #runProducers(id: string): void {
    let instance = 0
    const isOver = (): boolean => !this.#isFaultPhase
    const next = (): void => {
      if (isOver()) return
      const random = this.#random.fork(`${id} ${instance++}`)
      const pause = (ms: number) => new Promise<void>(resolve => void this.#timeline.after(ms, resolve))
      const ask = <Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>) =>
        this.#send(api, version, body)
      const count = (what: string): void => void this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
      const nowMs = (): number => this.#timeline.nowMs
      const env = { ledger: this.#ledger, random, ask, pause, nowMs, isOver, count }
      const producer = new SimProducer(env, { id, isNew: this.#isV2, changes: this.#changesVersion })
      let isFollowed = false
      const follow = (): void => {
        if (isFollowed) return
        isFollowed = true
        next()
      }
      if (random.chance(0.3)) this.#timeline.after(random.between(2_000, 20_000), follow)
      producer.run().then(
        () => this.#timeline.after(100, follow),
        error => {
          this.#failure ??= error instanceof Violation ? error : new Violation('simulation', String(error.stack))
        }
      )
    }
    next()
  }

  #send<Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>): Promise<Res | null> {
    return new Promise(resolve =>
      this.#network.request<Res>({
        timeoutMs: REQUEST_TIMEOUT_MS,
        duplicates: 'ignored',
        serve: respond =>
          this.#broker.execute(api, version, body, response => {
            this.trace.add(`${api.name} ${JSON.stringify(response)}`)
            respond(response)
          }),
        done: resolve
      })
    )
  }

  #injectFaults(): void {
    const random = this.#random.fork('trouble')
    const turn = (): void => {
      if (!this.#isFaultPhase) return
      if (this.#broker.isUp && random.chance(0.4)) {
        const how = random.pick(['kill', 'power-cut'] as const)
        this.counts.set(how, (this.counts.get(how) ?? 0) + 1)
        void this.#broker.end(how)
        this.#restartMs = this.#timeline.nowMs + random.between(0, 1_500)
        this.#timeline.after(this.#restartMs - this.#timeline.nowMs, () => {})
      }
      this.#timeline.after(random.between(500, 8_000), turn)
    }
    this.#timeline.after(3_000, turn)
  }

  #scheduleRead(): void {
    this.#timeline.after(2_500, () => {
      this.#readPartitions().then(
        () => this.#scheduleRead(),
        error => {
          this.#failure ??= error as Violation
        }
      )
    })
  }

  async #until(untilMs: number): Promise<void> {
    while (this.#timeline.step(untilMs)) {
      await yieldToEventLoop()
      if (this.#failure !== null) throw this.#failure
      this.#broker.watchSyncs()
      if (!this.#broker.isUp && this.#restartMs >= 0 && this.#timeline.nowMs >= this.#restartMs) {
        this.#restartMs = -1
        await this.#broker.start()
      }
    }
  }

  async #readPartitions(): Promise<void> {
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const values = await this.#readAll(partition)
      if (values !== null) this.#ledger.look(partition, values)
    }
  }

  /** Reads a partition with read_committed. Null if a fetch fails, as when the broker exits. */
  async #readAll(partition: number): Promise<string[] | null> {
    const values: string[] = []
    for (let fetchOffset = 0; ; ) {
      const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1 << 26 }]
      const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1 << 26, isolationLevel: 1 }
      const body = { ...limits, topics: [{ topic: TOPIC, partitions }] }
      const response = await new Promise<FetchResponse | null>(resolve => {
        this.#broker.execute(fetchApi, 11, body, resolve)
      })
      const part = response?.responses[0]?.partitions[0]
      if (part === undefined || part.errorCode !== 0) return null
      const records = part.records ?? Buffer.alloc(0)
      if (records.length === 0) return values
      values.push(...committedValues(records, part.abortedTransactions ?? []))
      walkBatches(records, at => {
        fetchOffset = readLastOffset(records, at) + 1
      })
    }
  }

  async #checkFinalState(): Promise<void> {
    await this.#readPartitions()
    for (const { topic, index, highWatermark, lastStableOffset } of this.#broker.partitions?.all() ?? []) {
      const isOver = highWatermark === lastStableOffset
      holds(isOver, 'R14', () => `${topic}-${index}: a transaction is open at ${lastStableOffset}, of ${highWatermark}`)
    }
    this.#ledger.check()
    for (const id of IDS) await this.#checkOffset(id)
  }

  async #checkOffset(id: string): Promise<void> {
    const groups = [{ groupId: id, topics: [{ name: TOPIC, partitionIndexes: [0] }] }]
    const response = await new Promise<OffsetFetchResponse | null>(resolve => {
      this.#broker.execute(offsetFetchApi, 8, { groups, requireStable: true }, resolve)
    })
    const part = response?.groups[0]?.topics[0]?.partitions[0]
    const wanted = this.#ledger.offsetOf(id)
    const error = errorByCode(part?.errorCode ?? -1)?.name
    holds(
      part?.committedOffset === wanted,
      'R15',
      () => `${id} has offset ${part?.committedOffset} (${error}), not ${wanted}`
    )
  }
}
