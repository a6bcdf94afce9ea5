// Runs the rounds of notifications on one broker, and serves the status and the tests of all.

import type { Clock } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import { type Diagnosis, finding, type Observation } from '@streambus/diagnosis'
import { CLUSTER } from '@streambus/diagnosis/history'
import { BrokerCalls } from '../cluster-view/broker-calls.ts'
import type { EventHistory } from '../cluster-view/history/event-history.ts'
import { type Destination, parseDestination, parseHeartbeat } from '../config/destinations.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { OtherBrokers } from '../rpc/other-brokers.ts'
import { Channel } from './channel.ts'
import { Ledger, type Silence } from './ledger.ts'
import { Outbox, type OutboxOptions, type TestResult } from './outbox.ts'
import { plan } from './planner.ts'
import type { SendHttp } from './send-http.ts'
import { type DestinationStatus, type NotifierReport, plannerOf, withSenders } from './senders.ts'
import { findingsOf, hasQuorum, Sightings, silences } from './sightings.ts'

const ROUND_MS = 5_000
const RPC_TIMEOUT_MS = 3_000
/** After a longer gap between two rounds, the broker was paused or had no diagnosis. */
const GAP_MS_MAX = 20_000
/** A round sends nothing this long after it chose the senders, because another broker may have taken over. */
const CHOICE_MS_MAX = 7_000
/** A failure that may end by itself is a finding after this time. */
const TEMPORARY_HOLD_MS = 60_000

/** A response is null while the broker is starting or stopping. */
export interface NotifierServices {
  describeNotifier(): Promise<NotifierReport | null>
  testDestination(destinationId: string, testId: string): Promise<TestResult | null>
}

export interface NotifierStatus {
  readonly plannerId: number | undefined
  readonly destinations: readonly DestinationStatus[]
  readonly missingBrokers: readonly number[]
}

export interface NotifierOptions extends Pick<OutboxOptions, 'onAttempt'> {
  readonly nodeId: number
  /** The cluster's clock, which corrects this broker's clock skew. */
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly values: Pick<ConfigValues, 'notify.urls' | 'notify.heartbeat.url'>
  readonly events: Pick<EventHistory, 'table' | 'catchUp' | 'flush' | 'publicEvents'>
  readonly others: Pick<OtherBrokers, 'call'>
  readonly brokerIds: () => readonly number[]
  /** Null if there is no recent diagnosis. */
  readonly diagnosis: () => Promise<Diagnosis | null>
  readonly sendHttp: SendHttp
  readonly onError: (error: Error) => void
}

interface Running {
  readonly clusterId: string
  readonly sightings: Sightings
  readonly outboxes: readonly Outbox[]
}

export class Notifier {
  readonly services: NotifierServices
  readonly ledger: Ledger
  readonly clock: Clock
  readonly #options: NotifierOptions
  readonly #calls: BrokerCalls<NotifierServices>
  /** Null unless the broker is running. */
  #running: Running | null = null
  #task: PeriodicTask | null = null
  #stableSinceMs: number | null = null
  #observedMs = Number.NEGATIVE_INFINITY

  constructor(options: NotifierOptions) {
    this.#options = options
    this.clock = options.clock
    this.ledger = new Ledger(options.events.table, options.clock)
    this.services = {
      describeNotifier: async () => this.#report(),
      testDestination: async (destinationId, testId) => this.#outboxOf(destinationId)?.test(testId) ?? null
    }
    this.#calls = new BrokerCalls({ ...options, local: this.services, timeoutMs: RPC_TIMEOUT_MS })
  }

  start({ clusterId, consoleUrl }: { readonly clusterId: string; readonly consoleUrl: string | null }): void {
    const { clock, onAttempt } = this.#options
    const sightings = new Sightings(clock, clusterId)
    const options: OutboxOptions = {
      clock,
      sightings,
      ledger: this.ledger,
      sender: () => ({ clusterId, consoleUrl, nowMs: clock.wallMs() }),
      onAttempt: (...attempt) => {
        if (this.#running === null) return
        onAttempt(...attempt)
        // Share the delivery at once. If this broker failed before the others knew of it, they would repeat it.
        void this.share().catch(this.#options.onError)
      }
    }
    const outboxes = channelsOf(this.#options).map(channel => new Outbox(channel, options))
    this.#running = { clusterId, sightings, outboxes }
    if (outboxes.length === 0) return
    this.#task = this.#options.tasks.repeat({ name: 'notifier', isCritical: false, intervalMs: ROUND_MS }, () =>
      this.#round()
    )
  }

  /** Cancels the requests in flight. Another broker, or this one after its restart, sends them again. */
  stop(): void {
    for (const { channel } of this.#running?.outboxes ?? []) channel.close()
    this.#running = null
    this.#task?.stop()
  }

  findings(): Observation[] {
    return (this.#running?.outboxes ?? []).flatMap(({ channel: { name }, failure }) => {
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
    const reports = responses.filter(report => report !== null)
    return {
      plannerId: plannerOf(reports),
      destinations: withSenders(reports),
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

  /** The number of current findings that a silence applies to; null without a diagnosis. */
  async countMatches(silence: Silence): Promise<number | null> {
    const diagnosis = await this.#options.diagnosis()
    return diagnosis && findingsOf(diagnosis).filter(each => silences(silence, each)).length
  }

  /** Stores the ledger and exchanges it with the other brokers. Returns the ids of those that did not respond. */
  share(): Promise<number[]> {
    this.#options.events.flush()
    return this.#options.events.catchUp()
  }

  async #round(): Promise<void> {
    const { clock, nodeId, events, onError } = this.#options
    const diagnosis = await this.#options.diagnosis()
    if (diagnosis === null || this.#running === null) return
    const running = this.#running
    const wasStable = this.#isStable
    this.#observe(running, diagnosis)
    // In its first stable round, a broker leaves the sending to others, because one may have just chosen itself.
    const mayCompete = !wasStable && this.#isStable
    const { destinations, plannerId } = await this.status()
    const chosenMs = clock.monotonicMs()
    const isCurrent = (): boolean => this.#running !== null && clock.monotonicMs() - chosenMs < CHOICE_MS_MAX
    await events.catchUp()
    const receivers = destinations.filter(({ type }) => type !== 'heartbeat')
    if (plannerId === nodeId && isCurrent()) await this.#plan(running, diagnosis, receivers)
    // The heartbeat means that the cluster works and can report incidents, so it stops if all destinations are stuck.
    // PagerDuty is stuck even without pending messages, because a rejected event is dropped although it paged no one.
    const isStuck = ({ type, problem, pendingCount }: DestinationStatus): boolean =>
      problem !== null && (pendingCount > 0 || type === 'pagerduty')
    const isAlive = hasQuorum(diagnosis) && (receivers.length === 0 || !receivers.every(isStuck))
    for (const { id, type, senderId, isBusy, sentMs, testedMs = 0, brokerIds } of destinations) {
      const outbox = this.#outboxOf(id)
      outbox?.channel.recoverIfBefore(sentMs)
      outbox?.forgetLostPages(testedMs)
      if (mayCompete && brokerIds.length > 1) continue
      if (senderId === nodeId && !isBusy && isCurrent() && (isAlive || type !== 'heartbeat'))
        outbox?.sendNext().catch(onError)
    }
  }

  #observe({ sightings, outboxes }: Running, diagnosis: Diagnosis): void {
    const { clock } = this.#options
    const wasStable = this.#isStable
    sightings.observe(
      diagnosis,
      { announcements: this.ledger.announcements(), silences: this.ledger.silences() },
      wasStable
    )
    this.#observedMs = clock.monotonicMs()
    if (!hasQuorum(diagnosis)) this.#stableSinceMs = null
    else if (!wasStable) {
      this.#stableSinceMs = clock.wallMs()
      // The failures of a broker that was cut off say nothing about the destinations.
      for (const { channel } of outboxes) if (channel.failure?.isTemporary) channel.recoverIfBefore(Infinity)
    }
  }

  /** The other brokers learn of an announcement before it is sent, so that one of them can close it. */
  async #plan(running: Running, diagnosis: Diagnosis, receivers: readonly DestinationStatus[]): Promise<void> {
    const { ledger } = this
    const { clock, events: history } = this.#options
    const announcements = ledger.announcements()
    const destinationIds = receivers.map(({ id }) => id)
    const changes = plan({
      ...running,
      clock,
      diagnosis,
      announcements,
      destinationIds,
      isDelivered: each => destinationIds.some(id => ledger.deliveredStage(each, id) !== null),
      events: () => history.publicEvents()
    })
    for (const announcement of changes) ledger.announce(announcement)
    ledger.refresh(destinationIds)
    if (changes.length > 0) await this.share()
  }

  #outboxOf(destinationId: string): Outbox | undefined {
    return this.#running?.outboxes.find(({ channel }) => channel.destination.id === destinationId)
  }

  get #isStable(): boolean {
    return this.#stableSinceMs !== null && this.#options.clock.monotonicMs() - this.#observedMs <= GAP_MS_MAX
  }

  #report(): NotifierReport | null {
    if (this.#running === null) return null
    const destinations = this.#running.outboxes.map(outbox => {
      const { destination, name, isBusy, failureCount, sentMs } = outbox.channel
      const { id, type } = destination
      return {
        id,
        name,
        type,
        isBusy,
        failureCount,
        sentMs,
        testedMs: outbox.testedMs,
        pendingCount: outbox.pending().length,
        problem: outbox.failure?.text ?? null
      }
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
