// Logs each client request, and applies the faults that match it.
import type { Clock } from '@streambus/base'
import { type HandlerResponse, type HookContext, type HookedHandler, NoResponse } from '@streambus/broker'
import { addJobsApi, type FetchRequest, fetchApi, type ProduceRequest, produceApi } from '@streambus/protocol'
import type { ApiName } from '../../faults/api-names.ts'
import { type FaultHost, type FaultRule, matches } from '../../faults/fault-state.ts'
import type { LoggedRequest, RequestFilter } from '../../faults/types.ts'
import { entriesAt, type Struct, shapeOf, type TopicNameResolver, topicOf } from './api-shapes.ts'
import { errorResponse } from './error-response.ts'
import { bodyOf, canInjectError, type HandleRequest, injectError } from './inject-error.ts'

/** The client id of the testkit's own connections. */
const TESTKIT_CLIENT_ID = 'streambus-testkit'
const NONE: readonly never[] = Object.freeze([])
export const LOGGED_REQUESTS_MAX = 10_000
/** Bounds the memory when requests name many topics. */
const LOGGED_TOPICS_MAX = 200_000

type Response = HandlerResponse<object>
type Entry = { -readonly [Field in keyof LoggedRequest]: LoggedRequest[Field] }

export interface RequestFaultsOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly host: FaultHost
  readonly names: TopicNameResolver
  /** Returns all topics of an incremental Fetch request's session, or null if the session is invalid. */
  readonly sessionTopics: (request: FetchRequest, context: HookContext) => readonly object[] | null
  readonly log: (entry: LoggedRequest) => void
}

interface HandlerCall {
  readonly handler: HookedHandler
  readonly request: Struct
  /** The request to use if an error is injected: a full fetch for Fetch, otherwise the same as `request`. */
  readonly failing: Struct
  readonly context: HookContext
}

export class RequestFaults {
  rules: readonly FaultRule[] = NONE
  isIntercepted = false
  readonly #options: RequestFaultsOptions
  /** The function that ends each running delay, with the id of its rule. */
  readonly #delays = new Map<() => void, number>()
  /** Rules with an id up to this value no longer delay responses, even for requests that are in flight. */
  #endedUpToRuleId = 0
  readonly #endedRuleIds = new Set<number>()

  constructor(options: RequestFaultsOptions) {
    this.#options = options
  }

  handle(handler: HookedHandler, request: Struct, context: HookContext): Response | Promise<Response> {
    // Connection 0 carries the broker's internal requests: those of the console, `apply` and the agent.
    if (context.session.connectionId === 0 || context.clientId === TESTKIT_CLIENT_ID) {
      return handler.handle(request, context)
    }
    const { api } = handler
    const fullRequest = api === fetchApi ? this.#withoutSession(request as FetchRequest, context) : request
    const entry = this.#describe(api.name as ApiName, fullRequest, context)
    this.#options.log(entry)
    if (this.rules.length === 0 && !this.isIntercepted) return handler.handle(request, context)
    const matchingRules = this.rules.filter(
      rule =>
        matches(rule, entry) &&
        (rule.kind !== 'error' || canInjectError(request, { api, version: entry.version, error: rule.error }))
    )
    if (matchingRules.length === 0 && !this.isIntercepted) return handler.handle(request, context)
    // Pause the connection's later requests while the test process selects the faults for this request.
    context.holdBack()
    const retainedRequest = api === produceApi || api === addJobsApi ? withCopiedRecords(request) : request
    return this.#handleWithFaults(
      { handler, request: retainedRequest, failing: api === fetchApi ? fullRequest : retainedRequest, context },
      entry,
      matchingRules
    )
  }

  /**
   * Converts a Fetch request to a full fetch that closes its session. An incremental fetch omits unchanged topics, and
   * the broker's session would diverge from the consumer's if the handler saw only part of a request.
   */
  #withoutSession(request: FetchRequest, context: HookContext): Struct {
    const topics = request.sessionEpoch > 0 ? this.#options.sessionTopics(request, context) : request.topics
    return topics === null ? request : { ...request, topics, sessionEpoch: -1, forgottenTopicsData: [] }
  }

  /** Sends the responses that one rule delays. */
  endDelay(ruleId: number): void {
    this.#endedRuleIds.add(ruleId)
    for (const [end, id] of this.#delays) if (id === ruleId) end()
  }

  /** Sends the responses that this rule and all older ones delay. */
  endDelaysUpTo(ruleId: number): void {
    this.#endedUpToRuleId = Math.max(this.#endedUpToRuleId, ruleId)
    this.#endedRuleIds.clear()
    for (const [end, id] of this.#delays) if (id <= ruleId) end()
  }

  #describe(api: ApiName, request: Struct, { apiVersion: version, clientId }: HookContext): Entry {
    const { nodeId, clock, names } = this.#options
    const topics: string[] = []
    for (const entry of entriesAt(request, shapeOf(api, version).topics)) {
      const topic = topicOf(entry, names)
      if (topic !== undefined) topics.push(topic)
    }
    const { groupId, groups, transactionalId, v3AndBelowTransactionalId } = request as RequestKeys
    return {
      api,
      version,
      clientId,
      nodeId,
      timestamp: clock.wallMs(),
      topics,
      group: groupId || (groups?.[0]?.groupId ?? null),
      transactionalId: transactionalId ?? v3AndBelowTransactionalId ?? null,
      faults: NONE
    }
  }

  async #handleWithFaults(call: HandlerCall, entry: Entry, matchingRules: readonly FaultRule[]): Promise<Response> {
    const { context } = call
    const ids = matchingRules.map(({ id }) => id)
    // The call rejects only if the test process has exited, and then no faults apply.
    const rules = await this.#options.host.claimFaults(ids, entry).catch(() => NONE)
    entry.faults = rules.map(({ kind }) => kind)
    const response = await this.#respond(call, rules)
    for (const rule of rules) {
      if (rule.kind === 'delay') await this.#delay(rule.id, rule.ms)
      if (rule.kind === 'throttle') context.throttledMs = Math.max(context.throttledMs, rule.ms)
    }
    if (!entry.faults.includes('disconnect') && !entry.faults.includes('dropResponse')) return response
    context.exchange.close('policy', 'a fault of the testkit closed the connection')
    return new NoResponse(bodyOf(response), false)
  }

  async #respond({ handler, request, failing, context }: HandlerCall, rules: readonly FaultRule[]): Promise<Response> {
    const baseOptions = { api: handler.api, version: context.apiVersion, names: this.#options.names }
    // This response is never sent, but the broker's metrics count it.
    if (rules.some(({ kind }) => kind === 'disconnect')) {
      return errorResponse(request, { ...baseOptions, error: 'NETWORK_EXCEPTION', isPerTopic: false })
    }
    // Upgrade acks=1 to acks=all, so that the write is committed before its response is dropped.
    const mustCommit = request['acks'] === 1 && rules.some(({ kind }) => kind === 'dropResponse')
    let serve: HandleRequest = async subrequest =>
      handler.handle(mustCommit ? { ...subrequest, acks: -1 } : subrequest, context)
    for (const rule of rules.toReversed()) {
      if (rule.kind !== 'error') continue
      const next = serve
      serve = subrequest => injectError(subrequest, { ...baseOptions, error: rule.error, topic: rule.topic }, next)
    }
    return serve(rules.some(({ kind }) => kind === 'error') ? failing : request)
  }

  async #delay(ruleId: number, ms: number): Promise<void> {
    if (ruleId <= this.#endedUpToRuleId || this.#endedRuleIds.has(ruleId)) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#options.clock.after(ms, resolve)
    this.#delays.set(resolve, ruleId)
    await promise
    timer.cancel()
    this.#delays.delete(resolve)
  }
}

interface RequestKeys {
  readonly groupId?: string
  readonly groups?: readonly { readonly groupId?: string }[]
  readonly transactionalId?: string | null
  readonly v3AndBelowTransactionalId?: string
}

/** Copies a Produce request's records out of the connection's read buffer, which is reused after the first await. */
function withCopiedRecords(request: Struct): Struct {
  if (Buffer.isBuffer(request['records'])) return { ...request, records: Buffer.from(request['records']) }
  const topicData = (request as ProduceRequest).topicData.map(topic => ({
    ...topic,
    partitionData: topic.partitionData.map(({ index, records }) => ({
      index,
      records: records && Buffer.from(records)
    }))
  }))
  return { ...request, topicData }
}

export interface BrokerRequests {
  readonly entries: readonly LoggedRequest[]
  readonly dropped: number
  /** Whether the broker has logged any request, even one that does not match the filter. */
  readonly isStarted: boolean
}

/** The latest client requests since the broker started. */
export class BrokerRequestLog {
  /** A ring buffer. */
  readonly #entries: (LoggedRequest | undefined)[] = []
  #addedCount = 0
  #droppedCount = 0
  #topicCount = 0

  get isStarted(): boolean {
    return this.#addedCount > 0
  }

  add(entry: LoggedRequest): void {
    this.#topicCount += entry.topics.length
    while (this.#droppedCount < this.#addedCount && this.#isFull()) {
      const slot = this.#droppedCount++ % LOGGED_REQUESTS_MAX
      this.#topicCount -= this.#entries[slot]?.topics.length ?? 0
      this.#entries[slot] = undefined
    }
    this.#entries[this.#addedCount++ % LOGGED_REQUESTS_MAX] = entry
  }

  read(filter: RequestFilter): BrokerRequests {
    const oldestSlot = this.#droppedCount % LOGGED_REQUESTS_MAX
    const orderedEntries = [...this.#entries.slice(oldestSlot), ...this.#entries.slice(0, oldestSlot)]
    const entries = orderedEntries.flatMap(entry =>
      entry !== undefined && matches(filter, entry) ? [{ ...entry }] : []
    )
    return { entries, dropped: this.#droppedCount, isStarted: this.isStarted }
  }

  #isFull(): boolean {
    return this.#addedCount - this.#droppedCount >= LOGGED_REQUESTS_MAX || this.#topicCount > LOGGED_TOPICS_MAX
  }
}
