// Simulates a cluster in virtual time for one seed: a period of faults, after which the cluster must recover.

import { SimNetwork } from '../../../../tests/sim/kit/network.ts'
import { Random } from '../../../../tests/sim/kit/random.ts'
import { Timeline } from '../../../../tests/sim/kit/timeline.ts'
import { Violation } from '../../../../tests/sim/kit/violation.ts'
import type { Member, NodeId, SnapshotInfo } from '../../src/core/entry.ts'
import type { Raft } from '../../src/core/raft.ts'
import type { NodeMessage } from '../../src/node/interfaces.ts'
import { messageText } from '../text.ts'
import { Checks } from './checks.ts'
import { Clients } from './clients.ts'
import type { Cluster } from './cluster.ts'
import { SimDisk } from './disk.ts'
import { FaultInjector } from './fault-injector.ts'
import { NO_FAULTS, networkFaults } from './links.ts'
import { SimProcess } from './process.ts'
import type { ProcessDisk } from './process-disk.ts'
import { drawSwarm, type Swarm } from './swarm.ts'

const FAULT_PERIOD_MS = 4_000
const RECOVERY_MS = 6_000
/** The delay between an event and the transport's notification of it. */
const NOTICE_MS = 3

export interface NewDisk {
  readonly id: NodeId
  readonly first: SnapshotInfo | undefined
  readonly events: Timeline
  readonly random: Random
}

export interface SimulationOptions {
  readonly seed: number
  readonly swarm?: Partial<Swarm>
  /** Gets each line of the transcript. */
  readonly print?: (line: string) => void
  /** Kills the process that reaches this storage step. Steps are counted from 1 across all nodes. */
  readonly killAtStep?: number
  /** Default: a model of a disk, which needs no time. */
  readonly newDisk?: (options: NewDisk) => ProcessDisk
  /** How long faults are injected. Default: 4 seconds. */
  readonly faultPeriodMs?: number
}

export interface Outcome {
  readonly violation: Violation | null
  /** A hash of the run, which is equal for equal seeds. */
  readonly fingerprint: number
  readonly events: number
  readonly writes: number
  readonly reads: number
  /** The number of storage steps on all nodes. */
  readonly steps: number
}

export class Simulation implements Cluster {
  readonly random: Random
  readonly swarm: Swarm
  readonly events = new Timeline()
  readonly checks = new Checks()
  readonly network: SimNetwork
  readonly processes = new Map<NodeId, SimProcess>()
  readonly clients: Clients
  readonly #options: SimulationOptions
  readonly #faults: FaultInjector
  #areFaultsStopped = false
  #stallUntilMs = 0
  #steps = 0
  #fingerprint = 0

  constructor(options: SimulationOptions) {
    this.#options = options
    this.random = new Random(options.seed)
    this.swarm = { ...drawSwarm(this.random.fork('swarm')), ...options.swarm }
    const faults = networkFaults(this.swarm.network)
    this.network = new SimNetwork({ timeline: this.events, random: this.random.fork('network'), faults })
    this.clients = new Clients(this)
    this.#faults = new FaultInjector(this)
  }

  run(): Outcome {
    const events = this.play()
    for (let step = events.next(); ; step = events.next()) if (step.done === true) return step.value
  }

  /** Stops after each event, for disks that need a moment of real time. */
  *play(): Generator<void, Outcome> {
    let violation: Violation | null = null
    try {
      this.#begin()
      yield* this.#runFor(this.#options.faultPeriodMs ?? FAULT_PERIOD_MS)
      yield* this.#recover()
    } catch (error) {
      if (!(error instanceof Violation) && (error as Error).name !== 'AssertionError') throw error
      violation = error instanceof Violation ? error : new Violation('assertion', (error as Error).message)
      this.print(() => `VIOLATED  ${(violation as Violation).message}`)
    }
    const { writes, reads } = this.clients.history
    return { violation, fingerprint: this.#fingerprint, events: this.events.count, writes, reads, steps: this.#steps }
  }

  newDisk(id: NodeId, first: SnapshotInfo | undefined): ProcessDisk {
    return (
      this.#options.newDisk?.({ id, first, events: this.events, random: this.random.fork(`disk ${id}`) }) ??
      new SimDisk(first)
    )
  }

  send(message: NodeMessage): void {
    this.network.send(message.from, message.to, () => {
      this.print(() => messageText(message))
      this.processes.get(message.to)?.run(driver => driver.receive(message))
    })
  }

  print(text: () => string): void {
    this.#options.print?.(`${this.events.nowMs.toFixed(1).padStart(8)} ms  ${text()}`)
  }

  leaders(): Raft[] {
    const found: Raft[] = []
    for (const { driver } of this.processes.values()) if (driver?.raft.role === 'leader') found.push(driver.raft)
    return found
  }

  /** The leader that can commit, if there is one. */
  get leader(): SimProcess | null {
    const running = [...this.processes.values()].filter(({ driver }) => driver?.raft.role === 'leader')
    return running.sort((a, b) => (b.driver?.raft.term ?? 0) - (a.driver?.raft.term ?? 0))[0] ?? null
  }

  /** Adds an empty node without a membership. */
  addProcess(): SimProcess {
    const process = new SimProcess(this, `n${this.processes.size + 1}`)
    this.processes.set(process.id, process)
    process.start()
    return process
  }

  diskDelayMs(random: Random): number {
    const longest = this.#areFaultsStopped ? 0.5 : this.swarm.diskMsMax
    return Math.max(0, this.#stallUntilMs - this.events.nowMs) + 0.1 + (random.u32() / 2 ** 32) * longest
  }

  /** Stalls the fsyncs of all disks for `ms`. */
  stallDisks(ms: number): void {
    this.print(() => `disks stand still for ${ms} ms`)
    this.#stallUntilMs = this.events.nowMs + ms
  }

  isKilledAt(_point: string, random: Random): boolean {
    this.#steps++
    if (this.#options.killAtStep !== undefined) return this.#steps === this.#options.killAtStep
    return !this.#areFaultsStopped && random.chance(this.swarm.killAtPoint)
  }

  /** Notifies a random subset of the peers that a process has exited, as closed connections would. */
  ended(id: NodeId): void {
    for (const other of this.processes.values()) {
      if (other.id === id || this.random.chance(0.2)) continue
      this.events.after(this.random.between(1, NOTICE_MS), () => {
        if (this.network.reaches(id, other.id)) other.run(driver => this.gone(driver, id))
      })
    }
    this.events.after(this.random.between(1, 400), () => this.#restart(id))
  }

  gone(driver: { readonly raft: Raft; work(): void }, id: NodeId): void {
    this.print(() => `${driver.raft.id} hears that the process of ${id} has ended`)
    driver.raft.peerGone(id)
    driver.work()
  }

  #restart(id: NodeId): void {
    this.processes.get(id)?.start()
    for (const other of this.processes.values()) {
      other.run(driver => {
        driver.raft.peerConnected(id)
        driver.work()
      })
    }
  }

  #begin(): void {
    const ids = Array.from({ length: this.swarm.voters }, (_, i) => `n${i + 1}`)
    const voters = ids.map((id): Member => ({ id, address: '' }))
    const first = { index: 0, term: 0, membership: { voters, learners: [] } }
    for (const id of ids) this.processes.set(id, new SimProcess(this, id, first))
    for (const process of this.processes.values()) process.start()
    this.clients.start()
    this.#faults.start()
  }

  *#runFor(ms: number): Generator<void, void> {
    const untilMs = this.events.nowMs + ms
    while (this.events.step(untilMs)) {
      this.#fingerprint = (this.#fingerprint * 31 + this.#stateHash()) >>> 0
      yield
    }
  }

  /** Hashes the relevant state, so that two runs that differ anywhere end with different fingerprints. */
  #stateHash(): number {
    let mark = Math.trunc(this.events.nowMs * 1_000)
    for (const { driver } of this.processes.values()) {
      if (driver !== null) mark = (mark * 33 + driver.raft.commitIndex * 7 + driver.raft.term) >>> 0
    }
    return mark
  }

  /** Stops the faults. All nodes that still have a disk must then converge and make progress. */
  *#recover(): Generator<void, void> {
    this.print(() => 'all trouble ends')
    this.#areFaultsStopped = true
    this.#stallUntilMs = 0
    this.#faults.stop()
    this.network.heal(networkFaults(NO_FAULTS))
    for (const { id } of this.processes.values()) this.#restart(id)
    // The cluster must first converge without client requests.
    this.clients.stop()
    yield* this.#runUntil(() => this.#unsettled())
    const written = this.clients.history.writes
    this.clients.start()
    yield* this.#runUntil(() => (this.clients.history.writes > written ? null : 'nothing was committed'))
  }

  /** Runs until `missing`, which describes an unmet condition, returns null. */
  *#runUntil(missing: () => string | null): Generator<void, void> {
    const untilMs = this.events.nowMs + RECOVERY_MS
    for (let what = missing(); what !== null; what = missing()) {
      if (this.events.nowMs >= untilMs) throw new Violation('progress', what)
      yield* this.#runFor(RECOVERY_MS / 50)
    }
  }

  #unsettled(): string | null {
    const leader = this.leader?.driver?.raft
    if (leader === undefined) return 'there is no leader'
    if (leader.commitIndex < leader.log.lastIndex) return 'the leader does not commit what it has'
    for (const { id } of [...leader.membership.voters, ...leader.membership.learners]) {
      const process = this.processes.get(id)
      if (process === undefined || process.isLost) continue
      const applied = process.driver?.raft.appliedIndex ?? 0
      if (applied !== leader.commitIndex) return `${id} has applied ${applied} of ${leader.commitIndex} entries`
      if (process.hasLostData) return `${id} has not recovered its log`
    }
    return null
  }
}

export function simulate(options: SimulationOptions): Outcome {
  return new Simulation(options).run()
}
