// Client accounting on one broker: tracks the connections, ends each counting interval, and reports the results.

import { PERIODIC_SLICE_MS, type PeriodicTask, runSliced } from '@streambus/base/scheduling'
import {
  type BrokerReach,
  CLIENT_INTERVAL_MS,
  type ClientIdentity,
  type ClientSymptom,
  type Contributors,
  FAILURE_KINDS,
  failing
} from '@streambus/diagnosis'
import type { BrokerMetrics } from '@streambus/metrics'
import { type ClientsReport, withinOneMessage } from '../../cluster-view/clients-view.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { ClientReporter } from '../../security/client-reporter.ts'
import type { Session } from '../../security/session.ts'
import { ClientSeries } from '../metrics/clients.ts'
import { type Account, Accounts, RATE_INTERVALS } from './accounts.ts'
import { ClientConnection, type ClientTables } from './client-connection.ts'
import { type CommitWaitOptions, CommitWaits } from './commit-waits.ts'
import { ConnectionGroups } from './connection-groups.ts'
import { contributorsOf } from './contributors.ts'
import { KeySampler } from './key-sampler.ts'
import { PROBE_CLIENT_ID, patternOf } from './names.ts'
import { NO_COUNTS, type SymptomEvent, Symptoms } from './symptoms.ts'

/** A write is slow from this multiple of its SLO. Smaller misses only count against the error budget. */
const SLO_FACTOR = 2

/** A request for a group that its coordinator keeps rejecting. */
export interface GroupFailure {
  readonly api: string
  readonly error: string
  readonly client: ClientIdentity
  /** In epoch milliseconds. The failures may have begun earlier. */
  readonly sinceMs: number
}

export interface ClientAccountingOptions extends CommitWaitOptions {
  readonly metrics: BrokerMetrics
  readonly settings: () => Pick<
    ConfigValues,
    'metrics.clients.enabled' | 'metrics.clients.max' | 'slo.produce.latency.ms' | 'slow.request.ms'
  > &
    Partial<ConfigValues>
  /** The cluster's metadata; undefined during startup. */
  readonly image: () => TopicMetadata | undefined
}

interface TopicMetadata {
  topicById(id: string): { readonly name: string } | undefined
  topicByName(
    name: string
  ): { readonly partitions: { readonly length: number }; readonly configs?: ReadonlyMap<string, string> } | undefined
}

export class ClientAccounting {
  readonly #options: ClientAccountingOptions
  readonly #tables: ClientTables
  readonly #series: ClientSeries
  readonly #commitWaits: CommitWaits
  #groupFailures = new Map<string, GroupFailure>()
  #advertisedProblem: string | null = null
  /** When the current interval and the RATE_INTERVALS before it began, the newest first. */
  #startTimesMs: readonly number[] = []
  #task: PeriodicTask | null = null
  #isStopped = false

  constructor(options: ClientAccountingOptions) {
    this.#options = options
    this.#tables = {
      accounts: new Accounts(),
      symptoms: new Symptoms(),
      keys: new KeySampler(),
      connections: new Set(),
      clock: options.clock,
      floorsMs: { write: Infinity, other: Infinity },
      topicNameOf: id => options.image()?.topicById(id)?.name,
      settingsOf: topic => ({
        settings: options.settings(),
        topicConfigs: topic === null ? undefined : options.image()?.topicByName(topic)?.configs
      })
    }
    this.#series = new ClientSeries(options.metrics, this.#tables.accounts)
    this.#commitWaits = new CommitWaits(options)
  }

  /** Starts to track a new connection. The first connection starts the periodic task. */
  track(session: Session): ClientReporter | null {
    if (!this.#options.settings()['metrics.clients.enabled']) return null
    if (this.#task === null && !this.#isStopped) this.#start()
    return new ClientConnection(session, this.#tables)
  }

  stop(): void {
    this.#isStopped = true
    this.#task?.stop()
    this.#commitWaits.stop()
  }

  advertisedAddressFailed(problem: string): void {
    this.#advertisedProblem = problem
  }

  groupFailure(groupId: string): GroupFailure | null {
    return this.#groupFailures.get(groupId) ?? null
  }

  /** The clients that have an account. Unlike `report`, this computes no rates. */
  clients(): readonly Pick<Account, 'clientId' | 'user' | 'hosts' | 'software'>[] {
    return this.#options.settings()['metrics.clients.enabled'] ? this.#tables.accounts.all() : []
  }

  report(withUsage: boolean): ClientsReport | null {
    const { brokerId, settings } = this.#options
    if (!settings()['metrics.clients.enabled']) return null
    const { accounts, symptoms, keys } = this.#tables
    const clients = (withUsage ? accounts.all() : [])
      .filter(account => account !== accounts.other || (account.score > 0 && account.idleIntervals < RATE_INTERVALS))
      .sort((a, b) => b.score - a.score)
      .map(account => account.usage(brokerId, this.#rateSeconds))
    return {
      clients: withinOneMessage(clients),
      symptoms: symptoms.report(brokerId).map(symptom => this.#withLastSuccess(symptom)),
      writes: keys.report(brokerId),
      reach: this.#reach()
    }
  }

  /** Null if client accounting is disabled. */
  contributors(): Contributors | null {
    if (!this.#options.settings()['metrics.clients.enabled']) return null
    return contributorsOf(this.#tables, this.#rateSeconds)
  }

  get #rateSeconds(): number {
    return ((this.#startTimesMs[0] ?? 0) - (this.#startTimesMs.at(-1) ?? 0)) / 1000
  }

  #withLastSuccess(symptom: ClientSymptom): ClientSymptom {
    const { kind, clientId, user, api } = symptom
    // A client with the wrong protocol still succeeds with its first request, so its last success means nothing.
    if (user === null || kind === 'wrong-protocol' || !FAILURE_KINDS.test(kind)) return symptom
    const latencies = this.#tables.accounts.find({ clientId, user })?.latencies
    if (latencies === undefined) return symptom
    const matches = [...latencies].filter(([{ name }]) => api === undefined || name === api)
    const intervals = Math.min(...matches.map(([, { successIntervals }]) => successIntervals ?? Infinity))
    return { ...symptom, successIntervals: intervals === Infinity ? null : intervals }
  }

  #reach(): BrokerReach {
    const { accounts } = this.#tables
    const clients = accounts.all().filter(({ clientId }) => clientId !== PROBE_CLIENT_ID)
    if (clients.some(({ topics }) => topics.size > 0)) this.#advertisedProblem = null
    const contacts = clients
      .filter(({ unservedIntervals, role }) => unservedIntervals !== null || role !== null)
      .map(({ hash, unservedIntervals, activeIntervals, connections, role }) => ({
        hash,
        unservedIntervals,
        activeIntervals,
        connections,
        role
      }))
    return {
      id: this.#options.brokerId,
      // If a client without an account has used this broker within the window of the counts, the list is incomplete.
      contacts: (accounts.other.unservedIntervals ?? Infinity) <= NO_COUNTS.length ? null : contacts,
      advertisedProblem: this.#advertisedProblem,
      ...this.#commitWaits.report()
    }
  }

  #start(): void {
    this.#startInterval()
    this.#task = this.#options.tasks.repeat(
      { name: 'client_accounting', isCritical: false, intervalMs: CLIENT_INTERVAL_MS },
      () => runSliced(this.#options.clock, this.#nextIntervalSteps(), PERIODIC_SLICE_MS) ?? undefined
    )
  }

  #startInterval(): void {
    const { clock, settings } = this.#options
    const write = SLO_FACTOR * settings()['slo.produce.latency.ms']
    // `slow.request.ms=0` logs every request, but must not make every request a symptom.
    this.#tables.floorsMs = { write, other: Math.max(write, settings()['slow.request.ms']) }
    this.#startTimesMs = [clock.monotonicMs(), ...this.#startTimesMs.slice(0, RATE_INTERVALS)]
  }

  /** Requests are served between the steps, so the intervals of two clients may end a few milliseconds apart. */
  *#nextIntervalSteps(): Generator<void, void> {
    const { accounts, symptoms, keys, connections } = this.#tables
    let hasSlowRequests = false
    // Start the interval first. Otherwise a report between two steps could divide the first counts by 0 seconds.
    this.#startInterval()
    for (const account of accounts.all()) {
      this.#series.endInterval(account)
      if (this.#countSuffering(account)) hasSlowRequests = true
      account.endInterval()
      yield
    }
    if (this.#isStopped) return
    this.#commitWaits.startInterval(hasSlowRequests, this.#tables.floorsMs.write / 2)
    const removed = accounts.evict()
    for (const account of removed) this.#series.endInterval(account)
    if (removed.length > 0) for (const connection of connections) connection.replaceRemovedAccount()
    yield
    const settings = this.#options.settings()
    this.#series.startInterval(settings['metrics.clients.enabled'] ? settings['metrics.clients.max'] : 0)
    yield* this.#endConnectionIntervals()
    symptoms.endInterval()
    this.#groupFailures = new Map(this.#rejectedGroups())
    keys.endInterval(topic => this.#options.image()?.topicByName(topic)?.partitions.length ?? 0)
  }

  /** Counts a client's slow requests and rare failures. Returns whether it had slow requests. */
  #countSuffering({ clientId, user, hosts, failures, latencies, current }: Account): boolean {
    const { symptoms, clock } = this.#tables
    const events = failures.endInterval(clock.monotonicMs()).map((event): [SymptomEvent, number] => [event, 0])
    for (const [{ name: api, isWrite }, latency] of latencies) {
      const { count = 0, slow } = latency.endInterval(isWrite ? current.producedBytes : 0) ?? {}
      if (count === 0) continue
      const client = { clientId, user, host: hosts[0] ?? null, pattern: patternOf(clientId) }
      events.push([
        { ...client, kind: 'requests-slow', api, slow, topic: null, transactionalId: null, detail: '' },
        count
      ])
    }
    if (clientId === PROBE_CLIENT_ID) return false
    for (const [event, count] of events) symptoms.count(event, count)
    return events.some(([, count]) => count > 0)
  }

  *#rejectedGroups(): Generator<[string, GroupFailure]> {
    const { brokerId, clock } = this.#options
    for (const symptom of this.#tables.symptoms.report(brokerId)) {
      const { kind, groupId, api = '', detail: error, clientId, user, host } = symptom
      const intervals = kind === 'requests-rejected' ? failing(symptom) : 0
      if (groupId === undefined || intervals === 0) continue
      const sinceMs = this.groupFailure(groupId)?.sinceMs ?? clock.wallMs() - intervals * CLIENT_INTERVAL_MS
      yield [groupId, { api, error, client: { clientId, user, host }, sinceMs }]
    }
  }

  *#endConnectionIntervals(): Generator<void, void> {
    const { connections, symptoms } = this.#tables
    const open = new ConnectionGroups()
    const idle = new ConnectionGroups()
    // A copy, because a flood of new connections could keep the loop from ending.
    const current = [...connections]
    for (const connection of current) {
      yield
      if (!connection.isOpen) continue
      open.add(connection.event('open-connections'))
      if (connection.isIdle) idle.add(connection.event('idle-connections'))
      connection.endInterval()
    }
    // The largest groups come first, because the symptom table is bounded.
    for (const groups of [open, idle]) {
      for (const [event, count] of groups.largestFirst()) {
        symptoms.add(event, count)
        yield
      }
    }
  }
}
