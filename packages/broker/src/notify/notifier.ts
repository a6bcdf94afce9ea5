// Runs the rounds of notifications on one broker, and chooses the broker that sends to each destination.
import { type Diagnosis, finding, type Observation } from '@streambus/admin/diagnosis'
import { CLUSTER } from '@streambus/admin/history'
import type { Clock, Timer } from '@streambus/base'
import { BrokerCalls } from '../cluster-view/broker-calls.ts'
import type { EventHistory } from '../cluster-view/history/event-history.ts'
import { type Destination, parseDestination, parseHeartbeat } from '../config/destinations.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { OtherBrokers } from '../rpc/other-brokers.ts'
import { Channel } from './channel.ts'
import { Ledger } from './ledger.ts'
import { Outbox, type OutboxOptions, type TestResult } from './outbox.ts'
import { hasQuorum, Planner } from './planner.ts'
import type { SendHttp } from './send-http.ts'

const ROUND_MS = 5_000
const RPC_TIMEOUT_MS = 3_000
/** After a longer gap between two rounds, the broker was paused or had no diagnosis. */
const GAP_MS_MAX = 20_000
/** A round sends nothing this long after it chose the senders, because another broker may have taken over. */
const CHOICE_MS_MAX = 7_000
/** A failure that may end by itself is a finding after this time. */
const TEMPORARY_HOLD_MS = 60_000

export interface DestinationReport {
  readonly id: string
  readonly name: string
  readonly type: string
  readonly isSending: boolean
  readonly pendingCount: number
  readonly problem: string | null
}

export interface NotifierReport {
  readonly brokerId: number
  /** The wall time since which the broker has had a diagnosis with a quorum; null if it has none. */
  readonly stableSinceMs: number | null
  readonly destinations: readonly DestinationReport[]
}

/** A response is null while the broker is starting or stopping. */
export interface NotifierServices {
  describeNotifier(): Promise<NotifierReport | null>
  testDestination(destinationId: string, testId: string): Promise<TestResult | null>
}

/** A destination as its sender sees it, and all brokers that have it. */
export interface DestinationStatus extends DestinationReport {
  readonly senderId: number
  readonly brokerIds: readonly number[]
}

export interface NotifierStatus {
  readonly destinations: readonly DestinationStatus[]
  readonly missingBrokers: readonly number[]
}

export interface NotifierOptions extends Pick<OutboxOptions, 'onAttempt'> {
  readonly nodeId: number
  readonly clock: Clock
  readonly values: Pick<ConfigValues, 'notify.urls' | 'notify.heartbeat.url'>
  readonly events: Pick<EventHistory, 'table' | 'catchUp' | 'flush' | 'publicEvents'>
  readonly others: Pick<OtherBrokers, 'call'>
  readonly brokerIds: () => readonly number[]
  /** Null if there is no recent diagnosis. */
  readonly diagnosis: () => Promise<Diagnosis | null>
  readonly sendHttp: SendHttp
  readonly onError: (error: Error) => void
}

export class Notifier {
  readonly services: NotifierServices
  readonly ledger: Ledger
  readonly #options: NotifierOptions
  readonly #calls: BrokerCalls<NotifierServices>
  /** Null unless the broker is running. */
  #running: { readonly planner: Planner; readonly outboxes: readonly Outbox[] } | null = null
  #timer: Timer | null = null
  #stableSinceMs: number | null = null
  #observedMs = Number.NEGATIVE_INFINITY

  constructor(options: NotifierOptions) {
    this.#options = options
    this.ledger = new Ledger(options.events.table, options.clock)
    this.services = {
      describeNotifier: async () => this.#report(),
      testDestination: async (destinationId, testId) =>
        this.#running?.outboxes.find(({ channel }) => channel.destination.id === destinationId)?.test(testId) ?? null
    }
    this.#calls = new BrokerCalls({ ...options, local: this.services, timeoutMs: RPC_TIMEOUT_MS })
  }

  start({ clusterId, consoleUrl }: { readonly clusterId: string; readonly consoleUrl: string | null }): void {
    const { clock, onAttempt } = this.#options
    const options: OutboxOptions = {
      clock,
      ledger: this.ledger,
      sender: () => ({ clusterId, consoleUrl, nowMs: clock.wallMs() }),
      onAttempt: (...attempt) => {
        if (this.#running === null) return
        onAttempt(...attempt)
        // A sender that fails before another broker knows of the delivery causes a repeat.
        void this.share().catch(this.#options.onError)
      }
    }
    const outboxes = channelsOf(this.#options).map(channel => new Outbox(channel, options))
    this.#running = { planner: new Planner(clock, clusterId), outboxes }
    if (outboxes.length > 0) this.#schedule()
  }

  /** Cancels the requests in flight. Another broker, or this one after its restart, sends them again. */
  stop(): void {
    for (const { channel } of this.#running?.outboxes ?? []) channel.close()
    this.#running = null
    this.#timer?.cancel()
  }

  findings(): Observation[] {
    return (this.#running?.outboxes ?? []).flatMap(({ channel: { name, failure } }) => {
      if (failure === null) return []
      return finding({
        cause: 'notification-failing',
        subject: CLUSTER,
        title: 'A destination of notifications is failing',
        evidence: [`Broker ${this.#options.nodeId} cannot send to ${name}: ${failure.text}.`],
        next: 'Repair or remove the destination, and then run `streambus notify test`.',
        ...(failure.isTemporary && { holdMs: TEMPORARY_HOLD_MS })
      })
    })
  }

  async status(): Promise<NotifierStatus> {
    const ids = this.#options.brokerIds()
    const responses = await Promise.all(ids.map(id => this.#calls.call(id, 'describeNotifier')))
    return {
      destinations: withSenders(responses.filter(report => report !== null)),
      missingBrokers: ids.filter((_, index) => responses[index] === null)
    }
  }

  /** Has the sender of each destination send a test message. Each `problem` is that of the test. */
  async test(testId: string): Promise<NotifierStatus> {
    const status = await this.status()
    const test = async (destination: DestinationStatus): Promise<DestinationStatus> => {
      const { id, senderId } = destination
      const result = await this.#calls.call(senderId, 'testDestination', id, testId)
      if (result?.isDone === false) return test(destination)
      return { ...destination, problem: result === null ? `broker ${senderId} did not respond` : result.problem }
    }
    return { ...status, destinations: await Promise.all(status.destinations.map(test)) }
  }

  /** Stores the ledger and exchanges it with the other brokers. Returns the ids of those that did not respond. */
  share(): Promise<number[]> {
    this.#options.events.flush()
    return this.#options.events.catchUp()
  }

  #schedule(): void {
    const { clock, onError } = this.#options
    this.#timer = clock.after(ROUND_MS, async () => {
      await this.#round().catch(onError)
      if (this.#running !== null) this.#schedule()
    })
  }

  async #round(): Promise<void> {
    const { clock, nodeId, events, onError } = this.#options
    const diagnosis = await this.#options.diagnosis()
    if (diagnosis === null || this.#running === null) return
    const { planner, outboxes } = this.#running
    planner.observe(diagnosis, this.ledger.announcements(), this.#isStable)
    this.#stableSinceMs = hasQuorum(diagnosis)
      ? ((this.#isStable ? this.#stableSinceMs : null) ?? clock.wallMs())
      : null
    this.#observedMs = clock.monotonicMs()
    const { destinations } = await this.status()
    const chosenMs = clock.monotonicMs()
    const isCurrent = (): boolean => this.#running !== null && clock.monotonicMs() - chosenMs < CHOICE_MS_MAX
    const ownIds = destinations.filter(({ senderId }) => senderId === nodeId).map(({ id }) => id)
    const own = outboxes.filter(({ channel }) => ownIds.includes(channel.destination.id))
    for (const outbox of outboxes) if (!own.includes(outbox)) outbox.channel.reset()
    await events.catchUp()
    const receivers = destinations.filter(({ type }) => type !== 'heartbeat')
    if (receivers[0]?.senderId === nodeId && isCurrent()) await this.#plan(planner, diagnosis, receivers)
    // The heartbeat says that the cluster works, and that it could report an incident.
    const isAlive =
      hasQuorum(diagnosis) && (receivers.length === 0 || receivers.some(({ problem }) => problem === null))
    for (const outbox of isCurrent() ? own : []) {
      if (isAlive || outbox.channel.destination.type !== 'heartbeat') outbox.sendNext().catch(onError)
    }
  }

  /** The other brokers learn of an announcement before it is sent, so that one of them can close it. */
  async #plan(planner: Planner, diagnosis: Diagnosis, receivers: readonly DestinationStatus[]): Promise<void> {
    const { ledger } = this
    const destinationIds = receivers.map(({ id }) => id)
    const records = { announcements: ledger.announcements(), silences: ledger.silences() }
    const events = (): ReturnType<EventHistory['publicEvents']> => this.#options.events.publicEvents()
    const changes = planner.plan({ diagnosis, ...records, events, destinationIds })
    for (const announcement of changes) ledger.announce(announcement)
    ledger.refresh(destinationIds)
    if (changes.length > 0) await this.share()
  }

  get #isStable(): boolean {
    return this.#stableSinceMs !== null && this.#options.clock.monotonicMs() - this.#observedMs <= GAP_MS_MAX
  }

  #report(): NotifierReport | null {
    if (this.#running === null) return null
    const destinations = this.#running.outboxes.map(outbox => {
      const { destination, name, isSending, failure } = outbox.channel
      const { id, type } = destination
      return { id, name, type, isSending, pendingCount: outbox.pending().length, problem: failure?.text ?? null }
    })
    return { brokerId: this.#options.nodeId, stableSinceMs: this.#isStable ? this.#stableSinceMs : null, destinations }
  }
}

function channelsOf(options: NotifierOptions): Channel[] {
  const { 'notify.urls': urls, 'notify.heartbeat.url': heartbeatUrl } = options.values
  // The settings have validated the URLs.
  const channels = urls.map((url, index) => {
    const destination = parseDestination(url) as Destination
    return new Channel(destination, `URL ${index + 1} of notify.urls (${destination.type})`, options)
  })
  if (heartbeatUrl !== '')
    channels.push(new Channel(parseHeartbeat(heartbeatUrl) as Destination, 'notify.heartbeat.url', options))
  return channels.filter(({ destination }, index) =>
    channels.slice(0, index).every(earlier => earlier.destination.id !== destination.id)
  )
}

/**
 * A destination's sender is the broker that has been stable for longest, so a returning broker never takes over. A
 * broker with a request in flight stays the sender. The sender of the first destination also plans.
 */
function withSenders(reports: readonly NotifierReport[]): DestinationStatus[] {
  const sinceMsOf = ({ stableSinceMs }: NotifierReport): number => stableSinceMs ?? Number.MAX_SAFE_INTEGER
  const candidates = reports
    .toSorted((a, b) => sinceMsOf(a) - sinceMsOf(b) || a.brokerId - b.brokerId)
    .flatMap(({ brokerId, destinations }) => destinations.map(each => ({ ...each, senderId: brokerId })))
  return Array.from(Map.groupBy(candidates, ({ id }) => id).values(), all => ({
    ...(all.find(({ isSending }) => isSending) ?? (all[0] as (typeof all)[number])),
    brokerIds: all.map(({ senderId }) => senderId).sort((a, b) => a - b)
  }))
}
