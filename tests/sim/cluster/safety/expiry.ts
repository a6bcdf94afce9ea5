// The feature `expiry`: idle state meets restarts, downtime and wrong clocks. It must expire, but never too early.
import { coordinatorOf } from '@streambus/client'
import { describeTransactionsApi } from '@streambus/protocol'
import { commitOffset, offsetsOf } from '../../../faults/safety/deleted-topics.ts'
import { initProducerId } from '../../../faults/safety/producers.ts'
import { finalError, retrying, type Session } from '../../../faults/safety/session.ts'
import { type Random, shuffled } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { drawReplicas } from '../workloads/workload.ts'
import type { Context } from './context.ts'
import { Processes } from './processes.ts'

const LIFETIME_MS = 60_000
const PATIENCE_MS = 30_000
const HOUR_MS = 3_600_000
/** A broker learns of a peer's corrected clock within this time. */
const CLOCK_POLL_MS = 11_000
/** Covers the rounding of a clock checkpoint, and a jump that is too small to be noticed. */
const TOLERANCE_MS = 1_500
const SETTINGS = {
  'offsets.retention.minutes': String(LIFETIME_MS / 60_000),
  'offsets.retention.check.interval.ms': '5000',
  'transactional.id.expiration.ms': String(LIFETIME_MS),
  'transaction.remove.expired.transaction.cleanup.interval.ms': '5000',
  'producer.id.expiration.ms': String(LIFETIME_MS),
  'log.retention.clock.jump.ms': '1000',
  'log.retention.clock.patience.ms': String(PATIENCE_MS),
  'log.flush.offset.checkpoint.interval.ms': '700'
}

interface IdleState {
  readonly name: string
  readonly ageMs: () => number
  /** For each copy of the state, whether it still exists. */
  readonly exists: () => Promise<boolean[]>
}

export class ExpiryRun {
  readonly #context: Context
  readonly #random: Random
  readonly #processes: Processes
  readonly #session: Session
  readonly #states: IdleState[] = []
  /** When a broker last started while its clock was behind, which backdates its producers. */
  #startedBehindMs = 0

  constructor(context: Context) {
    this.#context = context
    this.#random = context.cluster.random.fork('expiry')
    this.#processes = new Processes({ ...context, random: this.#random })
    this.#session = context.cluster.session()
  }

  /** Call it last, on a healthy cluster, because the state of all other clients expires too. */
  async play(): Promise<void> {
    const [{ cluster }, random] = [this.#context, this.#random]
    cluster.trace.add('EXPIRY')
    for (const machine of cluster.machines.values()) {
      machine.changedSettings = SETTINGS
      machine.setClockSkew(0)
    }
    await this.#restartAll(0)
    const steps = [
      () => this.#restartAll(random.pick([500, 2 * LIFETIME_MS, HOUR_MS])),
      () => this.#processes.restart(random.pick(cluster.ids)),
      () => this.#setWrongClocks(),
      () => this.#commitWhileBehind(),
      () => cluster.sleep(random.between(1, PATIENCE_MS + 5_000))
    ]
    for (let left = random.between(2, 4); left > 0; left--) {
      await this.#addStates()
      await random.pick(steps)()
      await this.#remaining()
    }
    // A replayed batch counts as new. Periodic snapshots end that, but their interval exceeds `LIFETIME_MS`.
    for (const { running } of cluster.machines.values())
      for (const { log } of running?.partitions.all() ?? []) log.snapshotProducers()
    await this.#restartAll(HOUR_MS)
    const runMs = random.pick([7_000, LIFETIME_MS])
    for (let ranMs = 0, names = await this.#remaining(); names.length > 0; ranMs += runMs) {
      holds(ranMs < LIFETIME_MS + PATIENCE_MS, 'NOT_EXPIRED', () => `after ${ranMs} ms, ${names.join(', ')} remain`)
      if (runMs < LIFETIME_MS) await this.#restartAll(HOUR_MS)
      await cluster.sleep(runMs)
      names = await this.#remaining()
    }
  }

  async #restartAll(downtimeMs: number): Promise<void> {
    const { cluster } = this.#context
    await this.#processes.stopAll()
    cluster.world.timeline.wallStartMs += downtimeMs
    this.#processes.start(...cluster.ids)
    await this.#healed()
  }

  /** The operator corrects the clocks before the brokers lose their patience. */
  async #setWrongClocks(): Promise<void> {
    const [{ cluster, count }, random] = [this.#context, this.#random]
    const machines = [...cluster.machines.values()].filter(() => random.chance(0.8))
    const skewMs = random.pick([HOUR_MS, HOUR_MS, -HOUR_MS])
    count('wrong clocks')
    for (const machine of machines) machine.setClockSkew(skewMs)
    if (random.chance(0.5)) {
      if (skewMs < 0) this.#startedBehindMs = this.#session.clock.wallMs()
      await this.#processes.stop([random.pick(cluster.ids)], 'kill')
      this.#processes.start(...cluster.ids)
    }
    await cluster.sleep(random.between(1, CLOCK_POLL_MS))
    for (const machine of machines) machine.setClockSkew(0)
    await cluster.sleep(CLOCK_POLL_MS)
  }

  /** Unlike the other states, an offset must not expire sooner because its clock was behind. */
  async #commitWhileBehind(): Promise<void> {
    const [{ cluster, count }, random] = [this.#context, this.#random]
    const ids = shuffled(random, cluster.ids).slice(random.between(0, 1))
    count('commits with clocks behind')
    for (const id of ids) cluster.machine(id).setClockSkew(-HOUR_MS)
    await cluster.sleep(PATIENCE_MS)
    await this.#addOffset()
    for (const id of ids) {
      cluster.machine(id).setClockSkew(0)
      if (random.chance(0.5)) await this.#processes.restart(id)
    }
    await cluster.sleep(CLOCK_POLL_MS + PATIENCE_MS)
  }

  async #addOffset(): Promise<void> {
    const [{ cluster }, session] = [this.#context, this.#session]
    const [name, startMs] = [`idle-${this.#states.length}`, cluster.nowMs]
    const error = await commitOffset(session, name, 'idle-0', 1)
    holds(error === 'NONE', 'REJECTED', () => `a commit of ${name} is rejected with ${error}`)
    const exists = async (): Promise<boolean[]> => [(await offsetsOf(session, name)).length > 0]
    // A downtime moves only the wall clock, so the simulated time is the cluster's running time.
    this.#states.push({ name: `the offset of ${name}`, ageMs: () => cluster.nowMs - startMs, exists })
  }

  async #addStates(): Promise<void> {
    const [{ cluster }, session] = [this.#context, this.#session]
    const [name, startMs] = [`idle-${this.#states.length}`, session.clock.wallMs()]
    const ageMs = (): number => session.clock.wallMs() - startMs
    const replicas = drawReplicas(cluster.ids, this.#random)
    // A producer expires with its last record, so each topic tests only one of the two.
    const kind = this.#random.pick(['record', 'producer'])
    // `retention.bytes` tells the oracle that replicas may delete records.
    const configs = kind === 'record' ? { 'retention.ms': String(LIFETIME_MS), 'retention.bytes': '1000000' } : {}
    const topic = await cluster.admin.createTopic({ name, assignment: [replicas], configs })
    await cluster.produce({ topic, index: 0 }, [name])
    await initProducerId(session, name)
    const isOnReplica = (id: number): boolean => {
      const { log } = cluster.machine(id).running?.partitions.find(name, 0) ?? {}
      return kind === 'record' ? log?.logStartOffset === 0 : log?.producerCount === 1
    }
    const logAgeMs = (): number => ageMs() + (kind === 'producer' && this.#startedBehindMs > startMs ? HOUR_MS : 0)
    this.#states.push(
      { name: `the ${kind} of ${name}`, ageMs: logAgeMs, exists: async () => replicas.map(isOnReplica) },
      { name: `the transactional id ${name}`, ageMs, exists: async () => [await hasTransactionalId(session, name)] }
    )
    await this.#addOffset()
  }

  /** The names of the states that exist somewhere. Checks that no copy has expired too early. */
  async #remaining(): Promise<string[]> {
    await this.#healed()
    const names: string[] = []
    for (const { name, ageMs, exists } of this.#states) {
      const copies = await exists()
      const isOld = ageMs() > LIFETIME_MS - TOLERANCE_MS
      holds(isOld || !copies.includes(false), 'EXPIRED_EARLY', () => `${name} expires after ${ageMs()} ms`)
      if (copies.includes(true)) names.push(name)
    }
    return names
  }

  #healed(): Promise<void> {
    const { cluster, oracle } = this.#context
    return cluster.healed({ isMirrorBusy: true, mayHang: oracle.hasUncleanElection })
  }
}

function hasTransactionalId(session: Session, id: string): Promise<boolean> {
  return retrying(session, async () => {
    const connection = await coordinatorOf(session.client, id, 'transaction')
    const [state] = (await connection.send(describeTransactionsApi, { transactionalIds: [id] })).transactionStates
    return finalError(state?.errorCode, 'TRANSACTIONAL_ID_NOT_FOUND') === 'NONE'
  })
}
