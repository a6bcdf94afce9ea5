// The simulated broker, which can be stopped, killed or lose power, and restarts on the same disk.
import { DiskError } from '@streambus/base'
import { decodeResponse } from '@streambus/protocol'
import {
  type ConfigValues,
  type Exchange,
  type GroupShard,
  OFFSETS_TOPIC,
  withSyncsCompleted,
  yieldToEventLoop
} from './broker-parts.ts'
import { type Composition, compose } from './compose.ts'
import type { Arrival, Check } from './facts.ts'
import { TimedDisk } from './kit/disk.ts'
import { ProcessClock } from './kit/process-clock.ts'
import type { Random } from './kit/random.ts'
import type { Timeline } from './kit/timeline.ts'
import { Violation } from './kit/violation.ts'
import { Topics, TRANSIENT_TOPIC } from './topics.ts'
import type { Trace } from './trace.ts'

/** The main topic, which members of both protocols subscribe to. */
export const TOPIC = 't'
/** A topic that only some KIP-848 members subscribe to. */
export const OTHER_TOPIC = 'u'

/** A graceful shutdown, a kill (loses memory), or a power loss (also loses writes that were not fsynced). */
export type ExitKind = 'stop' | 'kill' | 'power-cut'

export interface SimBrokerOptions {
  readonly timeline: Timeline
  readonly random: Random
  readonly trace: Trace
  readonly check: Check
  /** Reports a violation, possibly from within a promise. The simulation throws it after the current event. */
  readonly onViolation: (error: unknown) => void
  readonly settings: Partial<ConfigValues>
  /** The partition count of each topic that is created at the first start. */
  readonly partitionCounts: Readonly<Record<string, number>>
  /** Returns the duration of the next fsync. */
  readonly syncMs: () => number
  /** Returns the simulated overload of the next broker process. */
  readonly slowness: () => ProcessClock['slow']
}

interface Incarnation {
  readonly boot: number
  readonly clock: ProcessClock
  /** The partitions of the offsets topic that the coordinator has loaded. */
  readonly loaded: Set<number>
  readonly shards: Map<number, GroupShard>
  readonly partitionOf: Map<string, number>
  readonly unanswered: Map<Arrival, () => void>
  composition: Composition | null
}

export class SimBroker {
  readonly disk: TimedDisk
  readonly topics = new Topics()
  readonly #options: SimBrokerOptions
  #incarnation: Incarnation | null = null
  #bootCount = 0
  #arrivalCount = 0
  #topicsVersion = -1
  #fatalError: string | null = null

  constructor(options: SimBrokerOptions) {
    this.#options = options
    this.disk = new TimedDisk(options.timeline, options.syncMs)
  }

  get isUp(): boolean {
    return this.#incarnation?.composition != null
  }

  get boot(): number {
    return this.#bootCount
  }

  /** The disk error for which the broker must exit, or null. */
  get fatal(): string | null {
    return this.#fatalError
  }

  /** The requests to which the current broker process has not responded. */
  get unanswered(): readonly Arrival[] {
    return [...(this.#incarnation?.unanswered.keys() ?? [])]
  }

  /** The shard that a group belongs to; null while it is not active. */
  shardOf(groupId: string): GroupShard | null {
    const life = this.#incarnation
    if (life?.composition == null) return null
    if (life.shards.size < life.loaded.size) {
      // The runtime lists only active shards, in partition order.
      const active = [...life.loaded].sort((a, b) => a - b).values()
      for (const shard of life.composition.groups.runtime.shards()) life.shards.set(active.next().value ?? -1, shard)
    }
    return life.shards.get(this.#partitionOf(life, groupId)) ?? null
  }

  /** Whether the current process has loaded the group's partition of the offsets topic. */
  isLoaded(groupId: string): boolean {
    const life = this.#incarnation
    return life !== null && life.loaded.has(this.#partitionOf(life, groupId))
  }

  async start(): Promise<void> {
    const { timeline, trace, random, settings } = this.#options
    const boot = ++this.#bootCount
    const clock = new ProcessClock(timeline, timeline.nowMs)
    const life: Incarnation = {
      boot,
      clock,
      loaded: new Set(),
      shards: new Map(),
      partitionOf: new Map(),
      unanswered: new Map(),
      composition: null
    }
    this.#incarnation = life
    this.#fatalError = null
    this.disk.forgetScheduledSyncs()
    const composition = await compose({
      disk: this.disk,
      clock,
      random: random.fork(`boot ${boot}`),
      settings,
      onFatal: error => {
        if (this.#incarnation === life) this.#fatalError = error.message
      },
      onBug: (what, error) => {
        if (this.#incarnation === life)
          this.#report('bug', `${what}: ${String((error as Error | null)?.stack ?? error)}`)
      },
      onLoaded: partition => {
        life.loaded.add(partition)
        life.shards.clear()
        trace.add(`broker ${boot} has read ${OFFSETS_TOPIC}-${partition}`)
      }
    })
    if (composition.groups.topic.partitionCount === 0) await this.#createTopics(composition)
    clock.slow = this.#options.slowness()
    composition.adopt()
    clock.slow = clock.slow === null ? null : { lookMs: 0, turnMs: clock.slow.turnMs }
    life.composition = composition
    this.#topicsVersion = -1
    trace.add(`broker ${boot} is up`)
  }

  async end(how: ExitKind): Promise<void> {
    const life = this.#incarnation
    if (life === null) return
    const { trace, random, check } = this.#options
    trace.add(`broker ${life.boot} ends: ${how}`)
    if (how === 'stop' && life.composition !== null) await this.#stop(life.composition)
    this.#incarnation = null
    life.clock.isOver = true
    if (how === 'power-cut') {
      this.disk.crash({ choice: { kind: 'random', index: random.fork(`cut ${life.boot}`).u32() } })
    } else this.disk.kill()
    this.disk.forgetScheduledSyncs()
    for (const [arrival, disconnect] of life.unanswered) {
      check.lost?.(arrival)
      disconnect()
    }
    await yieldToEventLoop()
  }

  /** `done` receives the response, or null if there will be none. */
  execute(frame: Buffer, request: Omit<Arrival, 'number' | 'boot'>, done: (answer: unknown) => void): void {
    const life = this.#incarnation
    const { trace, check } = this.#options
    if (life?.composition == null) {
      trace.add(`${request.from} finds no broker`)
      return done(null)
    }
    const arrival: Arrival = { ...request, number: ++this.#arrivalCount, boot: life.boot }
    trace.add(
      `${arrival.from} → #${arrival.number} ${arrival.api.name} v${arrival.version} ${formatForTrace(arrival.body)}`
    )
    check.arrived(arrival)
    life.unanswered.set(arrival, () => done(null))
    const onResponse = (response: unknown): void => {
      if (this.#incarnation !== life || !life.unanswered.delete(arrival)) return
      trace.add(`#${arrival.number} → ${arrival.from} ${arrival.api.name} ${formatForTrace(response)}`)
      try {
        check.answered(arrival, response)
        done(response)
      } catch (error) {
        this.#options.onViolation(error)
      }
    }
    const closed = (detail: string): void =>
      this.#report('bug', `${arrival.api.name} v${arrival.version} was answered by closing the connection: ${detail}`)
    const advertised = { host: 'broker', port: 9092 }
    const peer = {
      connectionId: 1,
      host: '10.0.0.9',
      port: 50_000,
      principal: 'User:ANONYMOUS',
      software: null,
      listener: 'PLAINTEXT',
      advertised
    }
    life.composition.pipeline.execute(Buffer.from(frame), peer, exchangeOf(arrival, onResponse, closed))
  }

  /** Creates the topic or adds partitions. If the broker exits meanwhile, the change may be lost. */
  grow(name: string, partitionCount: number): void {
    const composition = this.#incarnation?.composition
    if (composition == null) return
    this.#options.trace.add(`${name} shall have ${partitionCount} partitions`)
    const { controller } = composition
    const isKnown = controller.image.topicByName(name) !== undefined
    const request = { name, partitionCount, assignments: null }
    if (isKnown) void controller.createPartitions({ ...request, validateOnly: false })
    else {
      const topic = { ...request, replicationFactor: 1, configs: new Map<string, string>() }
      void controller.createTopics([topic], { validateOnly: false })
    }
  }

  /** Deletes the topic. If the broker exits meanwhile, the change may be lost. */
  drop(name: string): void {
    const controller = this.#incarnation?.composition?.controller
    const id = controller?.image.topicByName(name)?.id
    if (controller === undefined || id === undefined) return
    this.#options.trace.add(`${name} shall be deleted`)
    void controller.deleteTopic(id)
  }

  hasTopic(name: string): boolean {
    return this.#incarnation?.composition?.controller.image.topicByName(name) !== undefined
  }

  /** Updates the members' view of the topics. Called after each event. */
  lookAtTopics(): void {
    const image = this.#incarnation?.composition?.controller.image
    if (image === undefined || image.topicsVersion === this.#topicsVersion) return
    this.#topicsVersion = image.topicsVersion
    for (const { name, id, partitions } of image.topics()) {
      if (name !== OFFSETS_TOPIC && name !== TRANSIENT_TOPIC)
        this.topics.add({ name, id, partitionCount: partitions.length })
    }
  }

  /** Called after each event. */
  watchSyncs(): void {
    this.disk.scheduleSyncs()
  }

  #partitionOf(life: Incarnation, groupId: string): number {
    let partition = life.partitionOf.get(groupId)
    if (partition === undefined) {
      partition = life.composition?.groups.runtime.partitionOf(groupId) ?? -1
      if (partition >= 0) life.partitionOf.set(groupId, partition)
    }
    return partition
  }

  /** Shuts down gracefully. A disk error during the shutdown turns it into a crash. */
  async #stop({ groups, stop }: Composition): Promise<void> {
    groups.close('COORDINATOR_NOT_AVAILABLE')
    await yieldToEventLoop()
    try {
      this.disk.completeSyncs()
      await stop()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#options.trace.add(`the stop was cut short: ${error.message}`)
    }
  }

  #report(invariant: string, message: string): void {
    this.#options.onViolation(new Violation(invariant, message))
  }

  async #createTopics({ controller, groups }: Composition): Promise<void> {
    const topic = { replicationFactor: 1, assignments: null, configs: new Map<string, string>() }
    const requests = Object.entries(this.#options.partitionCounts).map(([name, partitionCount]) => {
      return { ...topic, name, partitionCount }
    })
    await withSyncsCompleted(
      this.disk,
      Promise.all([controller.createTopics(requests, { validateOnly: false }), groups.topic.ensure()])
    )
    this.lookAtTopics()
  }
}

function exchangeOf(
  { api, version }: Arrival,
  onResponse: (answer: unknown) => void,
  closed: (detail: string) => void
): Exchange {
  const exchange: Exchange = {
    throttle() {},
    holdsBack: false,
    arrivedMs: 0,
    bytesAtOnce: Number.POSITIVE_INFINITY,
    afterWrite: null,
    onSent: null,
    respond(chunks) {
      const bytes = Buffer.from(Buffer.concat(chunks as readonly Buffer[]).subarray(4))
      onResponse(decodeResponse(api, version, bytes).body)
      exchange.afterWrite?.()
    },
    close: (_reason, detail) => closed(detail)
  }
  return exchange
}

/** Formats a message as JSON for the trace, with bytes in hexadecimal and without empty fields. */
export function formatForTrace(value: unknown): string {
  return JSON.stringify(value, (key, each: unknown) => {
    if (each !== null && typeof each === 'object' && (each as { type?: unknown }).type === 'Buffer') {
      return Buffer.from((each as { data: number[] }).data).toString('hex')
    }
    if (typeof each === 'bigint') return Number(each)
    // In a heartbeat, an empty list means that no partitions are owned, and null means unchanged.
    if (key === 'topicPartitions') return each ?? undefined
    return each === '' || each === null || (Array.isArray(each) && each.length === 0) ? undefined : each
  })
}
