// Runs one seed: a cluster that is put together, troubled and repaired, with checks after each event.
import { createTopicsApi, Errors } from '@streambus/protocol'
import { letRun } from '../broker-parts.ts'
import { SimNetwork, uniformLatency } from '../kit/network.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import { Random } from '../kit/random.ts'
import { SimStore } from '../kit/sim-store.ts'
import { SimTcp } from '../kit/tcp.ts'
import { Timeline } from '../kit/timeline.ts'
import { holds, Violation } from '../kit/violation.ts'
import { Trace } from '../trace.ts'
import { PARTITIONS as ACCOUNT_PARTITIONS, TOPIC as ACCOUNTS } from '../transactions/transaction-broker.ts'
import { Checks } from './checks.ts'
import { openClient } from './client.ts'
import { Committer } from './committer.ts'
import { Machine } from './machine.ts'
import { Producer, TOPIC } from './producer.ts'
import { drawSwarm, type Swarm, type Trouble } from './swarm.ts'
import { Transactions } from './transactions.ts'

const IDS = [1, 2, 3]
const FOUNDING_MS_MAX = 30_000
const TROUBLE_MS = 10_000
/** What the cluster has to recover in, and to finish what was begun. */
const RECOVERY_MS_MAX = 60_000

export interface ClusterOutcome {
  readonly seed: number
  readonly hash: string
  readonly events: number
  readonly violation: Violation | null
  readonly lines: readonly string[]
  readonly counts: ReadonlyMap<string, number>
}

/** One seed. What a broker would have ended by, such as a failed assertion, is a violation, too. */
export async function simulateCluster(options: {
  readonly seed: number
  readonly linesMax?: number
}): Promise<ClusterOutcome> {
  const run = new Run(options.seed, options.linesMax ?? 0)
  let violation: Violation | null = null
  try {
    await run.play()
  } catch (error) {
    violation = error instanceof Violation ? error : new Violation('CRASH', String((error as Error).stack))
    run.trace.add(`VIOLATION ${violation.message}`)
  }
  const { trace, events, counts } = run
  return { seed: options.seed, hash: trace.digest(), events, violation, lines: trace.lines(), counts }
}

class Run {
  readonly trace: Trace
  readonly counts = new Map<string, number>()
  events = 0
  readonly #timeline: Timeline
  readonly #seed: Random
  readonly #random: Random
  readonly #swarm: Swarm
  readonly #tcp: SimTcp
  readonly #machines: readonly Machine[]
  readonly #checks: Checks
  readonly #producers: Producer[] = []
  #transactions: Transactions | null = null
  #committer: Committer | null = null
  #failure: Error | null = null
  #diskMsMax: number
  #isHealing = false

  constructor(seed: number, linesMax: number) {
    const random = new Random(seed)
    this.#seed = random
    this.#random = random.fork('troubles')
    const timeline = new Timeline(random.fork('ties'))
    this.#timeline = timeline
    this.trace = new Trace(timeline, linesMax)
    this.#swarm = drawSwarm(random.fork('swarm'))
    this.trace.add(JSON.stringify(this.#swarm))
    const { delayMsMax, diskMsMax, partitions } = this.#swarm
    this.#diskMsMax = diskMsMax
    this.#tcp = new SimTcp(
      new SimNetwork({ timeline, random: random.fork('network'), faults: uniformLatency(delayMsMax) })
    )
    const store = new SimStore(new ProcessClock(timeline))
    this.#machines = IDS.map(
      id =>
        new Machine({
          id,
          timeline,
          trace: this.trace,
          random: random.fork(`machine ${id}`),
          tcp: this.#tcp,
          store,
          diskMsMax: () => this.#diskMsMax,
          seeds: () => IDS,
          onAlarm: what => this.#fail(new Violation('ALARM', what))
        })
    )
    this.#checks = new Checks(this.#machines, partitions, what => this.trace.add(what))
  }

  async play(): Promise<void> {
    const rejected = (error: unknown): void => this.#fail(error as Error)
    process.on('unhandledRejection', rejected).on('uncaughtException', rejected)
    try {
      await this.#begin()
      this.#planTrouble()
      await this.#runFor(TROUBLE_MS, () => false)
      this.#heal()
      await this.#runFor(RECOVERY_MS_MAX, () => this.#missing() === null)
      holds(this.#missing() === null, 'R40', () => `not recovered after ${RECOVERY_MS_MAX} ms: ${this.#missing()}`)
      this.#checks.atEnd(this.#producers.length)
      let isJudged = this.#transactions === null
      void this.#transactions?.atEnd().then(() => (isJudged = true))
      await this.#runFor(RECOVERY_MS_MAX, () => isJudged)
      holds(isJudged, 'R40', () => 'committed records cannot be read')
    } finally {
      process.off('unhandledRejection', rejected).off('uncaughtException', rejected)
    }
    this.counts.set('elections', this.#checks.electionCount)
  }

  /** The machines are started one after the other; then somebody creates a topic and begins to write. */
  async #begin(): Promise<void> {
    for (const machine of this.#machines) this.#timeline.after(this.#random.between(0, 500), () => machine.start())
    await this.#runFor(FOUNDING_MS_MAX, () => this.#machines.every(({ isServing }) => isServing))
    holds(
      this.#machines.every(({ isServing }) => isServing),
      'R40',
      () => 'there is no cluster'
    )
    let isCreated = false
    void this.#createTopics().then(() => (isCreated = true))
    await this.#runFor(FOUNDING_MS_MAX, () => isCreated)
    holds(isCreated, 'R40', () => 'no topic can be created')
    for (let id = 1; id <= this.#swarm.producers; id++) this.#produce(id)
    if (this.#swarm.transactions !== 'none') this.#transact()
    if (this.#swarm.hasGroups) this.#commit()
  }

  async #createTopics(): Promise<void> {
    const { partitions, transactions } = this.#swarm
    const wanted = [{ name: TOPIC, numPartitions: partitions }]
    if (transactions !== 'none') wanted.push({ name: ACCOUNTS, numPartitions: ACCOUNT_PARTITIONS })
    const topics = wanted.map(topic => ({ ...topic, replicationFactor: 3, assignments: [], configs: [] }))
    const created = await this.#client(0).sendToAny(createTopicsApi, { topics, timeoutMs: 5_000 })
    const refused = created.topics.find(({ errorCode }) => errorCode !== Errors.NONE.code)
    holds(refused === undefined, 'R18', () => `topic ${refused?.name} is not created: ${refused?.errorMessage}`)
  }

  #client(id: number): ReturnType<typeof openClient> {
    const clock = new ProcessClock(this.#timeline)
    return openClient({ id, clock, sockets: this.#tcp.socketsOf(`client ${id}`, clock), brokers: IDS })
  }

  #produce(id: number): void {
    const { partitions, pauseMsMax } = this.#swarm
    const partition = id % partitions
    const producer = new Producer({
      id,
      partition,
      clock: new ProcessClock(this.#timeline),
      random: this.#seed.fork(`producer ${id}`),
      client: this.#client(id),
      pauseMsMax,
      lastAcked: () => this.#checks.lastAcked(partition),
      onAcked: acked => {
        this.#checks.acked(acked)
        this.#count('acknowledged')
      },
      onRefused: () => this.#count('refused')
    })
    this.#producers.push(producer)
    void producer.run()
  }

  #commit(): void {
    this.#committer = new Committer({
      clock: new ProcessClock(this.#timeline),
      random: this.#seed.fork('groups'),
      client: this.#client(200),
      onAcked: () => this.#count('offsets')
    })
    void this.#committer.run()
  }

  #transact(): void {
    const transactions = new Transactions({
      timeline: this.#timeline,
      random: this.#seed.fork('transactions'),
      client: id => this.#client(id),
      isNew: this.#swarm.transactions === 'new',
      count: what => this.#count(what)
    })
    this.#transactions = transactions
    transactions.begin()
    const lookAgain = (): void => {
      this.#timeline.after(2_500, () => void transactions.look().then(() => this.#isHealing || lookAgain()))
    }
    lookAgain()
  }

  async #runFor(ms: number, isOver: () => boolean): Promise<void> {
    const untilMs = this.#timeline.nowMs + ms
    while (!isOver() && this.#timeline.step(untilMs)) {
      this.events++
      // Whatever a promise still has to say belongs to the event that has just ended.
      await letRun()
      for (const machine of this.#machines) machine.planSyncs()
      if (this.#failure !== null) throw this.#failure
      this.#checks.afterEvent()
    }
  }

  #missing(): string | null {
    const waiting = this.#producers.filter(({ isStopped, isIdle }) => !isStopped || !isIdle).length
    if (waiting > 0) return `${waiting} producers wait for an answer`
    if (this.#transactions?.isIdle === false) return 'transactions are not over'
    if (this.#committer?.isIdle === false) return 'offsets are not committed'
    return this.#checks.missing()
  }

  #fail(error: Error): void {
    this.#failure ??= error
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
    const machine = random.pick(this.#machines)
    this.#count(trouble)
    switch (trouble) {
      case 'kill':
      case 'power':
        return this.#end(machine, trouble)
      case 'blackout':
        for (const each of this.#machines) this.#end(each, 'power')
        return
      case 'stop':
        machine.stop()
        return this.#startAgain(machine)
      case 'wipe':
        // The others have all that is needed; otherwise it would be a loss that nobody can help.
        if (this.#checks.missing() !== null) return
        machine.wipe()
        this.#checks.wiped(machine.id)
        this.#startAgain(machine)
        // The others may lose their power before they have noticed.
        if (random.chance(0.3)) this.#timeline.after(random.between(0, 1_000), () => this.#make('blackout'))
        return
      case 'pause':
        return this.#pause(machine)
      case 'cut':
        return this.#cut(machine)
      case 'slow-disk': {
        this.trace.add('disks are slow')
        this.#diskMsMax = 600
        this.#timeline.after(random.between(100, 1_500), () => (this.#diskMsMax = this.#swarm.diskMsMax))
      }
    }
  }

  #end(machine: Machine, how: 'kill' | 'power'): void {
    machine.end(how)
    this.#startAgain(machine)
  }

  #startAgain(machine: Machine): void {
    this.#timeline.after(this.#random.between(1, 4_000), () => {
      if (machine.life === null) machine.start()
      else if (!machine.isServing) this.#startAgain(machine)
    })
  }

  #pause(machine: Machine): void {
    const { life } = machine
    if (life === null || life.isPaused) return
    this.trace.add(`n${machine.id} is stopped`)
    life.pause()
    this.#timeline.after(this.#random.between(10, 4_000), () => {
      if (life.isOver) return
      this.trace.add(`n${machine.id} goes on`)
      life.resume()
    })
  }

  #cut({ id }: Machine): void {
    const random = this.#random
    const { cuts } = this.#tcp.network
    if (cuts.size > 0) return
    const ways = IDS.flatMap(other => (other === id ? [] : [`n${other}>n${id}`, `n${id}>n${other}`]))
    const cut = ways.filter(() => random.chance(0.7))
    if (cut.length === 0) return
    for (const way of cut) cuts.add(way)
    this.trace.add(`nothing passes ${cut.join(' ')}`)
    this.#timeline.after(random.between(50, 5_000), () => {
      if (this.#isHealing) return
      cuts.clear()
      this.trace.add('everything passes again')
    })
  }

  #heal(): void {
    this.trace.add('everything is repaired')
    this.#isHealing = true
    this.#tcp.network.cuts.clear()
    this.#diskMsMax = 5
    for (const { life, start } of this.#machines.map(machine => ({
      life: machine.life,
      start: () => machine.start()
    }))) {
      if (life === null) start()
      else if (life.isPaused) life.resume()
    }
    this.#timeline.after(2_000, () => {
      for (const producer of this.#producers) producer.isStopped = true
      if (this.#transactions !== null) this.#transactions.isStopped = true
      if (this.#committer !== null) this.#committer.isStopped = true
    })
  }
}
