// Whole brokers on simulated disks, clocks and network, driven by an async script. Time passes while the script waits.
import { Readable, Writable } from 'node:stream'
import type { ApiSchema, Input } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Connection } from '@streambus/wire-client'
import { Admin } from '../../faults/safety/admin.ts'
import { applyDamage, type Damage, describeDamage, type Target } from '../../faults/safety/damage.ts'
import { initProducerId, produce } from '../../faults/safety/producers.ts'
import { type ReplicaView, readReplica } from '../../faults/safety/read-replica.ts'
import { type PartitionRef, retrying, type Session } from '../../faults/safety/session.ts'
import type { MetadataImage, PartitionImage } from '../broker-parts.ts'
import type { EventLoop } from '../kit/event-loop.ts'
import { SimNetwork, uniformLatency } from '../kit/network.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import { Random } from '../kit/random.ts'
import { SimStore } from '../kit/sim-store.ts'
import { SimTcp } from '../kit/tcp.ts'
import type { Timeline } from '../kit/timeline.ts'
import { holds, Violation } from '../kit/violation.ts'
import type { TraceView } from '../trace.ts'
import { dialerOf, type Login, openClient, withWireErrors } from './client.ts'
import { type HealthOptions, healthProblem } from './health.ts'
import { Machine, type MachineOptions, nameOf } from './machine.ts'
import { type Body, clusterLeave, type RunningSubsystems, type SendHttp, Sink } from './parts.ts'
import { addressOf, World, type WorldOptions } from './world.ts'

/** Longer than `replica.lag.time.max.ms`. */
export const HEAL_MS_MAX = 45_000
const POLL_MS = 25

export type StopKind = 'graceful' | 'kill' | 'power'
export type ScriptRecord = string | { readonly key: string; readonly value: string | null }

/** A client in a process of its own, which a script can pause or end. */
export interface ClientProcess extends Session {
  /** The client's host name on the simulated network. */
  readonly name: string
  readonly cluster: SimCluster
  readonly clock: ProcessClock
  /** Null for an anonymous client. */
  readonly login: Login | null
  readonly dial: ReturnType<typeof dialerOf>
  readonly end: (how: 'kill' | 'power') => void
}

export interface SimClusterOptions extends WorldOptions {
  /** Distinguishes the clusters of one world, in the trace and in their random choices. */
  readonly name?: string
  /** The number of brokers. Their ids start at 1. */
  readonly brokers: number
  /** The rack of each broker, including those that join later, as one letter per broker id. */
  readonly racks?: string
  readonly settings?: Readonly<Record<string, string>>
  /** Upper bounds of the latency of the network and of an fsync. Default: 1. */
  readonly delayMsMax?: number
  readonly diskMsMax?: number
  /** The operating system whose file system rules the disks follow. */
  readonly platform?: MachineOptions['platform']
  readonly scanner?: MachineOptions['scanner']
}

export class SimCluster {
  readonly world: World
  readonly trace: TraceView
  readonly seed: number
  readonly random: Random
  readonly loop: EventLoop
  readonly admin: Admin
  readonly tcp: SimTcp
  /** Receives the brokers' notifications. */
  sendHttp: (brokerId: number, request: Parameters<SendHttp>[0]) => ReturnType<SendHttp> = () =>
    Promise.reject(new Error('there is no receiver'))
  /** The object store behind `remote.storage.url`. */
  readonly store: SimStore
  /** The members of the cluster, running or not, by id. */
  readonly machines = new Map<number, Machine>()
  /** The machines of decommissioned brokers, whose disks can still hold saved copies of records. */
  readonly removedMachines: Machine[] = []
  /** The maximum fsync latency. A script may change it. */
  diskMsMax: number
  readonly #options: SimClusterOptions
  readonly #timeline: Timeline
  readonly #session: ClientProcess
  readonly #port: number
  /** Each machine's subsystems after the previous event. */
  readonly #lastRunning = new WeakMap<Machine, RunningSubsystems | null>()
  #lastId = 0
  #latestMetadata: {
    readonly index: number
    readonly image: MetadataImage
    readonly quorum: RunningSubsystems['quorum']
  } | null = null

  constructor(options: SimClusterOptions, world = new World(options)) {
    const { seed = 1, delayMsMax = 1, diskMsMax = 1, name } = options
    const { timeline, trace } = world
    this.world = world
    this.#options = options
    this.seed = seed
    this.random = name === undefined ? new Random(seed) : new Random(seed).fork(name)
    this.diskMsMax = diskMsMax
    this.#timeline = timeline
    this.trace = name === undefined ? trace : trace.prefixed(name)
    this.tcp = new SimTcp(
      new SimNetwork({ timeline, random: this.random.fork('network'), faults: uniformLatency(delayMsMax) })
    )
    this.store = new SimStore(new ProcessClock(timeline))
    this.#port = world.addNetwork(this.tcp)
    this.loop = world.loop
    this.loop.afterEach(() => this.#afterEvent())
    for (let count = 0; count < options.brokers; count++) this.addMachine()
    this.#session = this.session()
    this.admin = new Admin(this.#session)
  }

  get nowMs(): number {
    return this.#timeline.nowMs
  }

  get network(): SimNetwork {
    return this.tcp.network
  }

  /** The settings with which each broker starts. */
  get settings(): SimClusterOptions['settings'] {
    return this.#options.settings
  }

  get ids(): number[] {
    return [...this.machines.keys()]
  }

  /** The addresses of the brokers that are not leaving. */
  get bootstrap(): string[] {
    return this.ids.filter(id => !this.machine(id).isLeaving).map(id => this.addressOf(id))
  }

  /** The most recent metadata that any broker has had. */
  get image(): MetadataImage {
    if (this.#latestMetadata === null) throw new Error('no broker has started')
    return this.#latestMetadata.image
  }

  /** The index in the metadata log that `image` has reached. */
  get metadataIndex(): number {
    return this.#latestMetadata?.index ?? -1
  }

  /** The running broker that is the active controller in the highest term. */
  get controllerId(): number | null {
    const active = [...this.machines.values()].filter(({ running }) => running?.isActiveController() === true)
    const termOf = ({ running }: Machine): number => running?.quorum.status.term ?? -1
    const [latest] = active.toSorted((a, b) => termOf(b) - termOf(a))
    return latest?.life?.isPaused === false ? latest.id : null
  }

  /** The voters of the metadata quorum, according to the broker with the most recent metadata. */
  get voterIds(): number[] {
    return this.#latestMetadata?.quorum.status.voters.map(({ nodeId }) => nodeId) ?? []
  }

  /** Every broker runs, and has the whole metadata log in the same term. */
  get isQuorumSettled(): boolean {
    const states = [...this.machines.values()].map(({ running }) => running?.quorum.status)
    const [first] = states
    return states.every(
      each =>
        each?.leader != null &&
        each.term === first?.term &&
        each.commitIndex === Math.max(...states.map(other => other?.lastIndex ?? 0))
    )
  }

  /** Starts all brokers, waits until they form a cluster, and runs `script`. Rejects with the first violation. */
  run<T>(script: (cluster: SimCluster) => Promise<T>): Promise<T> {
    return this.loop.run(async () => {
      this.start(...this.ids)
      await this.healed()
      return script(this)
    })
  }

  addressOf(id: number): string {
    return addressOf(id, this.#port)
  }

  /** Call after a restore, which starts a new metadata log. */
  forgetImage(): void {
    this.#latestMetadata = null
  }

  machine(id: number): Machine {
    const machine = this.machines.get(id)
    if (machine === undefined) throw new Error(`there is no broker ${id}`)
    return machine
  }

  partition({ topic, index }: PartitionRef): PartitionImage | undefined {
    return this.image.topicById(topic.id)?.partitions[index]
  }

  /** Adds a machine with an empty disk, and returns its id. Its broker joins the cluster when started. */
  addMachine(): number {
    const id = ++this.#lastId
    const machine = new Machine({
      id,
      rack: this.#options.racks?.[id - 1],
      timeline: this.#timeline,
      trace: this.trace,
      world: this.world,
      port: this.#port,
      random: this.random.fork(`machine ${id}`),
      tcp: this.tcp,
      store: this.store,
      platform: this.#options.platform,
      scanner: this.#options.scanner,
      diskMsMax: () => this.diskMsMax,
      seeds: () => (this.machines.size === 1 ? [] : this.ids),
      settings: this.#options.settings ?? {},
      sendHttp: request => this.sendHttp(id, request),
      onAlarm: what => this.loop.fail(new Violation('EXIT', what))
    })
    this.machines.set(id, machine)
    return id
  }

  /** Starts or resumes brokers, and does not wait for them. */
  start(...ids: readonly number[]): void {
    for (const machine of ids.map(id => this.machine(id))) {
      if (machine.life === null) machine.start()
      else if (machine.life.isPaused) {
        this.trace.add(`${nameOf(machine.id)} resumes`)
        machine.life.resume()
      }
    }
  }

  /** Stops the brokers at once, and resolves when they have exited. A broker that is still starting is killed. */
  async stop(how: StopKind, ...ids: readonly number[]): Promise<void> {
    const machines = ids.map(id => this.machine(id))
    for (const machine of machines) {
      const isResponsive = machine.isServing && machine.life?.isPaused === false && !machine.isHanging
      if (how === 'graceful' && isResponsive) machine.stop()
      else machine.end(how === 'power' ? 'power' : 'kill')
    }
    await this.until(() => {
      for (const machine of machines) machine.isRestartDue = false
      return machines.some(({ life }) => life !== null) ? 'a graceful shutdown hangs' : null
    })
  }

  /** Pauses the broker as SIGSTOP does. `start` resumes it. */
  pause(id: number): void {
    this.trace.add(`${nameOf(id)} is paused`)
    this.machine(id).life?.pause()
  }

  /** Partitions the network between this broker and the others. Clients still reach it. */
  isolate(id: number): void {
    this.trace.add(`${nameOf(id)} is isolated`)
    for (const other of this.ids) this.tcp.network.cuts.add(`n${id}>n${other}`).add(`n${other}>n${id}`)
    this.tcp.network.cuts.delete(`n${id}>n${id}`)
  }

  /** Clears all network partitions, firewall rules and stalls. With `among`, only reconnects those brokers. */
  reconnect(among?: readonly number[]): void {
    const { network, blocked } = this.tcp
    if (among === undefined) {
      if (network.cuts.size + blocked.size > 0) this.trace.add('the network partition ends')
      network.cuts.clear()
      return this.tcp.unblock()
    }
    for (const link of among.flatMap(from => among.map(to => `n${from}>n${to}`))) {
      network.cuts.delete(link)
      blocked.delete(link)
    }
  }

  /** Undoes a change of `diskMsMax`. */
  resetDiskLatency(): void {
    this.diskMsMax = this.#options.diskMsMax ?? 1
  }

  /** Each of the two brokers can open a connection to the other. */
  isConnected(one: number, other: number): boolean {
    const links = [`n${one}>n${other}`, `n${other}>n${one}`]
    return !links.some(link => this.network.cuts.has(link) || this.tcp.blocked.has(link))
  }

  isDisconnected(id: number): boolean {
    return this.ids.some(other => !this.isConnected(id, other))
  }

  /** All files and directories of a broker. */
  files(id: number): Target[] {
    return this.machine(id).files
  }

  damage(id: number, damage: Damage): void {
    if (this.machine(id).life !== null) throw new Error(`stop broker ${id} before its files are damaged`)
    this.trace.add(`DAMAGE on ${nameOf(id)}: ${describeDamage(damage)}`)
    const { disk } = this.machine(id)
    disk.releaseHolds()
    disk.forOracle(() => applyDamage(disk, damage))
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => void this.#timeline.after(ms, resolve))
  }

  /** Waits until `problem` returns null. Throws the last problem as a Violation after `timeoutMs`. */
  async until(problem: () => Promise<string | null> | string | null, timeoutMs = HEAL_MS_MAX): Promise<void> {
    const untilMs = this.nowMs + timeoutMs
    for (let found = await problem(); found !== null; found = await problem()) {
      holds(this.nowMs < untilMs, 'NOT_HEALED', () => `after ${timeoutMs} ms, ${found}`)
      await this.sleep(POLL_MS)
    }
  }

  healthProblem(options?: HealthOptions): string | null {
    return healthProblem([...this.machines.values()], options)
  }

  /** Waits until all brokers are live, all ISRs are full and all replicas have the same log end. */
  healed(options?: HealthOptions): Promise<void> {
    return this.until(() => this.healthProblem(options))
  }

  /** The clock of a client process, which a script can pause. */
  newProcess(): ProcessClock {
    return new ProcessClock(this.#timeline)
  }

  /** A client with connections of its own. */
  session(login: Login | null = null): ClientProcess {
    const id = this.world.clientCount++
    const clock = this.newProcess()
    const name = `client ${id}`
    const sockets = this.tcp.socketsOf(name, clock)
    const { ids } = this
    // Also lists the next brokers to join as bootstrap servers, because all current brokers may leave.
    const future = [1, 2, 3].map(count => this.#lastId + count)
    const brokers = [...ids.map((_, i) => ids[(i + id) % ids.length] as number), ...future]
    const end: ClientProcess['end'] = how => {
      clock.isOver = true
      this.tcp.ended(name, clock, how)
    }
    const bootstrap = brokers.map(each => this.addressOf(each))
    const client = openClient({ id, clock, sockets, bootstrap, login })
    const random = this.random.fork(name)
    return { name, cluster: this, client, clock, random, login, dial: dialerOf(id, sockets), end }
  }

  /** Sends one request on a new connection, by default to the first broker that serves clients. Does not retry. */
  async send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>, id?: number): Promise<Res> {
    const serves = (each: number): boolean =>
      this.machine(each).isServing && this.machine(each).life?.isPaused === false
    const address = { host: nameOf(id ?? this.ids.find(serves) ?? 1), port: this.#port }
    const { clock, dial } = this.#session
    const connection = await Connection.open({ address, clock, clientId: 'script', dial: () => dial(address) })
    return connection.send(api, body).finally(() => connection.destroy())
  }

  /** Writes one idempotent batch with acks=all, retrying until it is acknowledged. Resolves with its base offset. */
  async produce(to: PartitionRef, records: readonly ScriptRecord[]): Promise<number> {
    const session = this.#session
    const builder = new RecordBatchBuilder()
    for (const record of records) {
      const { key, value } = typeof record === 'string' ? { key: null, value: record } : record
      builder.append({ key: bytesOf(key), value: bytesOf(value), timestamp: session.clock.wallMs() })
    }
    const batch = builder.build({ ...(await initProducerId(session, null)), baseSequence: 0 })
    const attempt = (): ReturnType<typeof produce> => produce(session, to, { records: batch, transactionalId: null })
    const { error, baseOffset } = await retrying(session, attempt)
    holds(error === 'NONE', 'REJECTED', () => `a batch is rejected with ${error}`)
    return baseOffset
  }

  /** The read_committed view of the replica on broker `id`, by default of the leader. */
  read(from: PartitionRef, id = this.partition(from)?.leader ?? -1): Promise<ReplicaView> {
    const session = this.#session
    return retrying(session, async () => readReplica(await session.client.node(id), from))
  }

  /** Runs a CLI command with `--yes`, and resolves with whether it has succeeded. */
  async runCommand<Options>(
    command: Body<Options>,
    args: readonly string[],
    own: Options,
    clock = this.newProcess()
  ): Promise<boolean> {
    const client = this.world.clientCount++
    const write = (line: Buffer, _: unknown, done: () => void): void => {
      this.trace.add(`${command.name}: ${line.toString().trim()}`)
      done()
    }
    const output = new Sink(new Writable({ write }))
    const dial = withWireErrors(dialerOf(client, this.world.socketsOf(`client ${client}`, clock)), clock)
    const streams = { stdin: new Readable(), stdout: output, stderr: output }
    const io = { ...streams, env: {}, clock, dial, onInterrupt: () => () => {} }
    const options = { bootstrap: this.bootstrap.join(), timeout: 2_000, yes: true, json: true, ...own }
    const exitCode = await command({ io, args, options }).catch((error: Error) => {
      if (error instanceof TypeError) throw error
      this.trace.add(`${command.name} fails: ${error.message}`)
    })
    return exitCode === 0
  }

  /** Runs `streambus cluster leave` once. On success, removes the machine and resolves with true. */
  async leave(id: number, clock = this.newProcess(), unclean = false): Promise<boolean> {
    this.machine(id).isLeaving = true
    if (!(await this.runCommand(clusterLeave, [String(id)], { unclean }, clock))) return false
    // A broker that starts after it was unregistered joins again.
    const hasRejoined = (): boolean => this.machine(id).life !== null && this.image.brokers.has(id)
    await this.until(() => (hasRejoined() || this.machine(id).life === null ? null : `${nameOf(id)} does not exit`))
    if (hasRejoined()) return false
    await this.forget(id)
    return true
  }

  /** Waits until a decommissioned broker has exited, and removes its machine. */
  async forget(id: number): Promise<void> {
    const machine = this.machine(id)
    await this.until(() => (machine.life === null ? null : `${nameOf(id)} has left and does not exit`))
    machine.isRestartDue = false
    this.machines.delete(id)
    this.removedMachines.push(machine)
  }

  #afterEvent(): void {
    for (const machine of this.machines.values()) {
      machine.afterEvent()
      // A broker can apply metadata in the same event that ends its shutdown.
      const { metadata, quorum } = machine.running ?? this.#lastRunning.get(machine) ?? {}
      this.#lastRunning.set(machine, machine.running)
      if (metadata !== undefined && quorum !== undefined && metadata.knownIndex > this.metadataIndex)
        this.#latestMetadata = { index: metadata.knownIndex, image: metadata.image, quorum }
    }
  }
}

function bytesOf(text: string | null): Buffer | null {
  return text === null ? null : Buffer.from(text)
}
