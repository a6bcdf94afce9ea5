// Attributes the requests of one connection to its client's account, and reports the connection's symptoms.

import { type Clock, ownText } from '@streambus/base'
import { CLIENT_INTERVAL_MS, type ClientIdentity, type SymptomKind } from '@streambus/diagnosis'
import { addPartitionsToTxnApi, errorByCode, metadataApi } from '@streambus/protocol'
import { readRecordCount } from '@streambus/protocol/records'
import { examples } from '../../cluster-view/clients-view.ts'
import type { ClientReporter, RequestTimes } from '../../security/client-reporter.ts'
import type { QuotaKey, QuotaLimit } from '../../security/quota/quota-table.ts'
import type { ClientSoftware, Session } from '../../security/session.ts'
import { clientText } from '../logs/log.ts'
import { GROUP_PROTOCOL_ERRORS } from '../metrics/response-errors.ts'
import { activeMsOf } from '../request-phases.ts'
import { type Account, type Accounts, Counts, Traffic } from './accounts.ts'
import { type ApiTraits, traitsOf } from './api-traits.ts'
import {
  locateError,
  meaningOfError,
  symptomOfClose,
  type Target,
  type TopicResult,
  type TopicResults
} from './failures.ts'
import type { KeySampler } from './key-sampler.ts'
import { RequestLatency, ROUTINE_MS } from './latency.ts'
import { quotaLimit, type Rejection, reasonOf } from './limits.ts'
import { NAME_LENGTH_MAX, PROBE_CLIENT_ID, patternOf } from './names.ts'
import type { SymptomEvent, Symptoms } from './symptoms.ts'

/** A connection that its client closes sooner counts as short. */
const SHORT_CONNECTION_MS = 10_000
/** A connection that has moved data and is this old counts as lasting. */
const LASTING_CONNECTION_MS = 30_000
/** A connection with this many requests in an interval may use the reserved part of the account table. */
const ESTABLISHED_REQUESTS = 8
const SOFTWARE_LENGTH_MAX = 64

interface Identity extends ClientIdentity {
  readonly host: string
}

interface LookupResults extends TopicResults {
  readonly nodeId?: number
  readonly coordinators?: readonly { readonly nodeId?: number }[]
}

/** What all connections of a broker share. */
export interface ClientTables {
  readonly accounts: Accounts
  readonly symptoms: Symptoms
  readonly keys: KeySampler
  readonly connections: Set<ClientConnection>
  readonly clock: Clock
  /** The minimum latencies of a slow request. */
  floorsMs: { readonly write: number; readonly other: number }
  readonly topicNameOf: (topicId: string) => string | undefined
  readonly settingsOf: (topic: string | null) => Pick<Rejection, 'settings' | 'topicConfigs'>
}

export class ClientConnection implements ClientReporter {
  readonly #session: Session
  readonly #tables: ClientTables
  /** The values for which the account was chosen. */
  #sentClientId: string | null = null
  #principal: string | null = null
  #software: ClientSoftware | null = null
  /** Null before the first request that follows authentication. */
  #account: Account | null = null
  /** The current counts of the account and of the last topic, cached because a lookup would miss the CPU cache. */
  #counts = new Counts()
  #traffic = new Traffic()
  #topic: string | null = null
  #isFetching = false
  /** The requests with the current client id in the current interval. */
  #requestCount = 0
  /** The latest request other than a long poll: its API, and whether it is a lookup. */
  #api: ApiTraits | null = null
  #isLookup = false
  /** The number of those requests without a response, and of intervals that have ended since the last response. */
  #pendingCount = 0
  #stalledIntervals = 0
  /** The group of the latest request that had one. */
  #groupId: string | null = null
  #hasMovedData = false
  #hasFailed = false
  #hasProducerId = false
  /** The transactional id of the latest request that had one. */
  #transactionalId: string | null = null
  #identity: Identity
  #pattern: string | null = null
  #denial: SymptomEvent['denial']
  /** The latest timeout that a request asked for, and the latest quota that was exceeded. */
  #timeoutMs = 0
  #quota: { readonly key: QuotaKey; readonly quota: QuotaLimit } | null = null
  #throttledUntilMs = 0
  /** The throttle time that has not been counted as a symptom yet. One throttle can last several intervals. */
  #uncountedThrottleMs = 0
  readonly #openedMs: number
  isOpen = true

  constructor(session: Session, tables: ClientTables) {
    this.#session = session
    this.#tables = tables
    this.#identity = { clientId: '', user: null, host: session.host.replace(/^::ffff:(?=[\d.]+$)/i, '') }
    this.#openedMs = tables.clock.monotonicMs()
    tables.connections.add(this)
  }

  get identity(): Identity {
    return this.#identity
  }

  get isIdle(): boolean {
    return this.#requestCount === 0
  }

  requested(apiKey: number, clientId: string, request: object): void {
    const { principal, software } = this.#session
    if (clientId !== this.#sentClientId || principal !== this.#principal || software !== this.#software)
      this.#identify(clientId)
    if (++this.#requestCount === ESTABLISHED_REQUESTS && this.#account === this.#tables.accounts.other)
      this.#chooseAccount(true)
    const api = traitsOf(apiKey)
    if (!api.isFetch) {
      this.#api = api
      this.#pendingCount++
      // A Metadata request for all topics only lists them. It does not show that the client seeks a leader.
      this.#isLookup = api.isLookup && (apiKey !== metadataApi.key || !!(request as TopicResults).topics?.length)
    }
    const account = this.#account
    if (account === null) return
    this.#counts.requests++
    if (!api.isBootstrap) account.unservedIntervals = 0
    const ids = request as { transactionalId?: string | null; v3AndBelowTransactionalId?: string }
    const transactionalId = apiKey === addPartitionsToTxnApi.key ? ids.v3AndBelowTransactionalId : ids.transactionalId
    this.#transactionalId = transactionalId ?? this.#transactionalId
    if (api.timeoutField !== undefined) this.#timeoutMs = (request as Record<string, number>)[api.timeoutField] ?? 0
    if (!api.hasGroupId) return
    const groupId = (this.#groupId = (request as { readonly groupId: string | null }).groupId)
    if (groupId !== null && api.isFromMember) this.#tables.accounts.useGroup(account, groupId)
  }

  responded(apiKey: number, response: TopicResults, errorCode: number, times: RequestTimes): void {
    const api = traitsOf(apiKey)
    const account = this.#account
    if (!api.isFetch) {
      this.#pendingCount--
      this.#stalledIntervals = 0
    }
    // A response to a closed connection is no success for the client.
    if (account?.failures.isEmpty === false && this.isOpen)
      account.failures.responded(api, (api.hasGroupId && this.#groupId) || null, response, errorCode)
    if (errorCode !== 0) this.#countError(api, response, errorCode)
    if (api.isFetch) for (const topic of response.responses ?? []) this.#fetched(topic)
    if (account === null) return
    if (this.#isLookup && api === this.#api) this.#countLookups(account, response)
    const latency = this.#latencyOf(account, api)
    if (errorCode === 0 && this.isOpen) latency.successIntervals = 0
    this.#measure(latency, api, times)
  }

  produced(topic: string, partition: number, batch: Buffer, baseOffset: number): void {
    const recordCount = readRecordCount(batch, 0)
    const traffic = this.#trafficOf(topic, false)
    traffic.producedRecords += recordCount
    traffic.producedBytes += batch.length
    this.#counts.producedRecords += recordCount
    this.#counts.producedBytes += batch.length
    this.#tables.keys.count(topic, partition, recordCount)?.offer(batch, baseOffset, this.#identity)
  }

  receivedProducerId(): void {
    if (this.#hasProducerId) this.#count(this.event('discarded-producer-ids'))
    this.#hasProducerId = true
    if (this.#account !== null) this.#account.role = 'producer'
  }

  exceeded(key: QuotaKey, quota: QuotaLimit): void {
    this.#quota = { key, quota }
  }

  throttled(durationMs: number): void {
    // The throttle times of pipelined requests overlap.
    const nowMs = this.#tables.clock.monotonicMs()
    const addedMs = Math.round(nowMs + durationMs - Math.max(nowMs, this.#throttledUntilMs))
    if (addedMs <= 0 || this.#account === null) return
    this.#throttledUntilMs = nowMs + durationMs
    this.#uncountedThrottleMs += addedMs
    this.#account.current.throttleMs += addedMs
  }

  denied(operation: string, type: string, name: string): void {
    this.#denial = { operation, type, name }
  }

  authenticationFailed(user: string | null, reason: string): void {
    this.#hasFailed = true
    this.#count({ ...this.event('authentication-failing', reason), user: user && clientText(user) })
  }

  closed(reason: string, detail: string, clientId: string | undefined): void {
    const { accounts, clock, connections } = this.#tables
    const kind = symptomOfClose(reason, detail, this.#account !== null)
    if (clientId !== undefined && this.#sentClientId === null) this.#identify(clientId)
    if (kind !== null) {
      const event = this.event(kind, clientText(`${detail} (listener ${this.#session.listener})`))
      this.#count(
        kind === 'records-rejected' ? this.#withReason(event, { error: reason, api: '', message: detail }) : event
      )
    }
    this.isOpen = false
    connections.delete(this)
    if (this.#account === null) return
    this.#account.connections--
    if (this.#pendingCount > 0 && this.#api !== null && reason !== 'shutdown') {
      const event = this.event('requests-failing', clientText(`a closed connection before the response: ${detail}`))
      this.#countFailure({ api: this.#api, topic: null, partition: null }, event, true)
    }
    // Many clients reconnect after an error, for example in a failover.
    const isVoluntary = (reason === 'client' || reason === 'reset') && !this.#hasFailed
    const nowMs = clock.monotonicMs()
    const wasSteady = nowMs - this.#account.shortCloseMs >= LASTING_CONNECTION_MS
    if (wasSteady && this.#isLasting() && this.#account !== accounts.other) this.#account.lastingCloseMs = nowMs
    if (!isVoluntary || nowMs - this.#openedMs >= SHORT_CONNECTION_MS) return
    this.#account.shortCloseMs = nowMs
    if (nowMs - this.#account.lastingCloseMs < ROUTINE_MS) this.#count(this.event('reconnects'))
    this.#count(this.event(this.#hasMovedData ? 'short-data-connections' : 'short-connections'))
    if (this.#hasProducerId) this.#count(this.event('discarded-producer-ids'))
  }

  /** Call after the account table has ended the interval. */
  endInterval(): void {
    this.#measurePending()
    const throttleMs = Math.min(this.#uncountedThrottleMs, CLIENT_INTERVAL_MS)
    if (throttleMs > 0) {
      const limit = this.#quota === null ? undefined : quotaLimit(this.#quota.key, this.#quota.quota)
      this.#count({ ...this.event('throttle-ms'), limit }, throttleMs)
    }
    this.#uncountedThrottleMs -= throttleMs
    this.#requestCount = 0
    if (this.#account !== null && this.#isLasting()) this.#account.lastingCloseMs = -Infinity
    if (this.#account === this.#tables.accounts.other) this.#chooseAccount(false)
    else if (this.#account !== null) this.#useAccount(this.#account)
  }

  /** Call when accounts have been evicted. */
  replaceRemovedAccount(): void {
    if (this.#account?.isRemoved === true) this.#chooseAccount(false)
  }

  event(kind: SymptomKind, detail = '', topic: string | null = null): SymptomEvent {
    const { clientId, user, host } = this.#identity
    const transactionalId =
      kind === 'producer-fenced' && this.#transactionalId ? clientText(this.#transactionalId) : null
    return {
      kind,
      clientId,
      user,
      host,
      pattern: (this.#pattern ??= patternOf(clientId)),
      detail,
      topic,
      transactionalId
    }
  }

  #isLasting(): boolean {
    return this.#hasMovedData && this.#tables.clock.monotonicMs() - this.#openedMs >= LASTING_CONNECTION_MS
  }

  #count(event: SymptomEvent, amount = 1): void {
    // The end-to-end probe has its own findings.
    if (event.clientId !== PROBE_CLIENT_ID) this.#tables.symptoms.count(event, amount)
  }

  #identify(clientId: string): void {
    const { principal, software, authentication } = this.#session
    const user = authentication?.isPending === true ? null : clientText(principal.replace(/^User:/, ''))
    this.#sentClientId = ownText(clientId)
    this.#principal = user === null ? null : principal
    this.#software = software
    this.#identity = { clientId: clientText(clientId), user, host: this.#identity.host }
    this.#pattern = null
    this.#requestCount = 0
    this.#chooseAccount(false)
  }

  #chooseAccount(isEstablished: boolean): void {
    const { clientId, user, host } = this.#identity
    if (user === null || !this.isOpen) return
    const { accounts } = this.#tables
    const account = accounts.accountOf({ clientId, user }, isEstablished)
    if (this.#account === null) account.current.newConnections++
    else this.#account.connections--
    account.connections++
    this.#useAccount(account)
    if (account === accounts.other) return
    account.hosts = examples([host, ...account.hosts])
    if (this.#software === null) return
    const { name, version } = this.#software
    account.software = examples([clientText(`${name} ${version}`, SOFTWARE_LENGTH_MAX), ...account.software])
  }

  #fetched(topic: TopicResult): void {
    let bytes = 0
    let isReadable = false
    for (const { errorCode = 0, records } of topic.partitions ?? []) {
      bytes += records?.length ?? 0
      isReadable ||= errorCode === 0
    }
    const name = isReadable ? this.#nameOf(topic) : null
    if (name === null) return
    this.#trafficOf(name, true).fetchedBytes += bytes
    this.#counts.fetchedBytes += bytes
  }

  #trafficOf(topic: string, isFetching: boolean): Traffic {
    if ((topic === this.#topic && isFetching === this.#isFetching) || this.#account === null) return this.#traffic
    const usage = this.#tables.accounts.useTopic(this.#account, topic)
    usage.isProducer ||= !isFetching
    usage.isConsumer ||= isFetching
    if (isFetching) usage.consumer = this
    if (this.#account.role !== 'producer') this.#account.role = isFetching ? 'consumer' : 'producer'
    this.#hasMovedData = true
    this.#topic = topic
    this.#isFetching = isFetching
    return (this.#traffic = usage.current)
  }

  #useAccount(account: Account): void {
    this.#account = account
    this.#counts = account.current
    this.#topic = null
  }

  #countError(api: ApiTraits, response: TopicResults, code: number): void {
    const { name } = errorByCode(code)
    if (GROUP_PROTOCOL_ERRORS.has(name)) return
    this.#hasFailed = true
    // After an error, a producer may need a new id to reset its sequence numbers.
    this.#hasProducerId = false
    if (this.#account !== null) {
      this.#account.current.errors++
      this.#account.lastError = name
    }
    const { kind, needsRetry } = meaningOfError(api, name)
    if (kind === 'answer') return
    const where = locateError(response, code)
    if (where === null) return
    const { message, ...target } = where
    const denied = kind === 'authorization-denied' ? this.#denial : undefined
    const denial = denied && { ...denied, name: clientText(denied.name) }
    const topic = denial === undefined ? this.#nameOf(target.topic ?? {}) : denial.type === 'TOPIC' ? denial.name : null
    const event = { ...this.event(kind, name, topic && clientText(topic)), denial }
    this.#countFailure({ api, ...target }, this.#withReason(event, { error: name, api: api.name, message }), needsRetry)
  }

  #withReason(event: SymptomEvent, rejection: Pick<Rejection, 'error' | 'api' | 'message'>): SymptomEvent {
    const { settingsOf, clock } = this.#tables
    const context = { ...settingsOf(event.topic), timeoutMs: this.#timeoutMs, wallMs: clock.wallMs() }
    return { ...event, ...reasonOf({ ...rejection, ...context }) }
  }

  #countFailure(target: Omit<Target, 'groupId'>, bare: SymptomEvent, needsRetry: boolean): void {
    const id = target.api.hasGroupId ? this.#groupId : null
    // A long id is omitted, because the ACLs could not be applied to a truncated one.
    const groupId = id && id.length <= NAME_LENGTH_MAX ? ownText(id) : null
    const isAboutGroup = groupId !== null && (bare.kind === 'requests-rejected' || bare.kind === 'requests-failing')
    const event = { ...bare, api: target.api.name, ...(isAboutGroup && { groupId }) }
    const nowMs = this.#tables.clock.monotonicMs()
    if (this.#account?.failures.failed({ ...target, groupId }, { event, needsRetry }, nowMs) ?? true) this.#count(event)
  }

  #measure(latency: RequestLatency, api: ApiTraits, times: RequestTimes): void {
    const { arrivedMs, receivedMs, handledMs } = times
    const activeMs = activeMsOf(times, api.completionPhase)
    // Queue time counts only for writes. Other requests may wait behind their own connection's long poll by design.
    const queueMs = api.isWrite ? receivedMs - arrivedMs : 0
    if (!latency.add(activeMs + queueMs, this.#floorMsOf(api))) return
    const throttle = Math.min(queueMs, Math.max(0, this.#throttledUntilMs - arrivedMs))
    const local = api.completionPhase === 'commit' ? handledMs - receivedMs : activeMs
    latency.addSlow({ throttle, queue: queueMs - throttle, local, commit: activeMs - local })
  }

  /** A request without a response is slow too, although it cannot be measured yet. */
  #measurePending(): void {
    const api = this.#api
    const account = this.#account
    if (this.#pendingCount === 0 || api === null || account === null) return
    const waitedMs = CLIENT_INTERVAL_MS * this.#stalledIntervals++
    if (api.completionPhase === 'remote' || waitedMs === 0) return
    const latency = this.#latencyOf(account, api)
    if (latency.add(waitedMs, this.#floorMsOf(api)))
      latency.addSlow({ throttle: 0, queue: 0, local: 0, commit: waitedMs })
  }

  #latencyOf({ latencies }: Account, api: ApiTraits): RequestLatency {
    let latency = latencies.get(api)
    if (latency === undefined) latencies.set(api, (latency = new RequestLatency()))
    return latency
  }

  #floorMsOf({ isWrite }: ApiTraits): number {
    const { floorsMs } = this.#tables
    return isWrite ? floorsMs.write : floorsMs.other
  }

  /** Counts the brokers to which a Metadata or FindCoordinator response refers the client. */
  #countLookups({ clientId, hash: clientHash }: Account, response: LookupResults): void {
    // The overflow account has another client id, and its hash identifies no client.
    if (clientId === PROBE_CLIENT_ID || clientId !== this.#identity.clientId) return
    const topicByBroker = new Map<number | undefined, string | null>()
    for (const { nodeId } of response.coordinators ?? [response]) topicByBroker.set(nodeId, null)
    for (const { name = null, partitions = [] } of response.topics ?? [])
      for (const { leaderId } of partitions) topicByBroker.set(leaderId, name)
    for (const [id = -1, topic] of topicByBroker)
      if (id >= 0) this.#tables.symptoms.add({ ...this.event('lookups', String(id), topic), clientHash }, 1)
  }

  #nameOf({ name, topic, topicId = '' }: TopicResult): string | null {
    return topic || name || (this.#tables.topicNameOf(topicId) ?? null)
  }
}
