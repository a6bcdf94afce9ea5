// Selects the audit events: denials, administrative changes and, optionally, allowed operations.
import type { Clock } from '@streambus/base'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import { errorByCode } from '@streambus/protocol'
import type { MetadataImage } from '../../metadata/image.ts'
import type { ConnectionEnd } from '../../net/connection.ts'
import type { ConnectionLog } from '../../net/listener.ts'
import {
  type RequestReporter,
  SILENT_REQUEST_REPORTER,
  type TrackedRequest
} from '../../net/pipeline/request-reporter.ts'
import { isClientAuthFailure } from '../../net/tls-problems.ts'
import type { AccessReporter, AuthorizationResult } from '../../security/acl/session-access.ts'
import type { AuditFields } from '../../security/audit/chain.ts'
import { EventAggregator, type RepetitionLimits } from '../../security/audit/repetitions.ts'
import { ANONYMOUS, type Session } from '../../security/session.ts'
import { clientText } from '../logs/log.ts'
import { AUDITED_APIS, withErrorName } from './audited-changes.ts'
import {
  CHANGES_MAX,
  type ChangeContext,
  type ChangeDescriber,
  errorCodesOf,
  type RequestedChange,
  takeFirst
} from './change-describer.ts'
import type { OffsetReset } from './offset-resets.ts'

/**
 * Limits the events of unauthenticated clients, which can try thousands of usernames and addresses, to about 200 lines
 * a minute. An audit log of 1 GiB then lasts more than a week.
 */
const ANONYMOUS_LIMITS: RepetitionLimits = { distinctMax: 100, perGroupMax: 10 }
const AUTHENTICATED_LIMITS: RepetitionLimits = { distinctMax: 1_000, perGroupMax: 1_000 }
/** The limits for allowed operations, which `audit.log.allowed` enables. */
const ALLOWED_LIMITS: RepetitionLimits = { distinctMax: 10_000, perGroupMax: 10_000 }
/** Request fields that hold resource names. Config values and passwords are in other fields. */
const NAME_FIELDS =
  /^(name|topic|topicNames|groupId|groupsNames|resourceName|principal|entityName|feature|transactionalId)$/
/** The maximum number of change descriptions in one audit log line. */
const TEXTS_MAX = 100
const TEXT_LENGTH_MAX = 500
/** Maximum number of objects inspected per request or response, which takes about a millisecond. */
const OBJECTS_MAX = 1_000

export interface AuditEventsOptions {
  readonly write: (event: string, outcome: string, fields: AuditFields) => void
  readonly clock: Pick<Clock, 'after'>
  readonly tasks: PeriodicTasks
  /** Whether allowed operations are audited too. */
  readonly withAllowed: boolean
  /** Whether the value of a setting may be shown. */
  readonly isShown: ChangeContext['isShown']
}

export interface FailedAuthentication {
  readonly listener: string
  readonly host: string
  readonly connectionId: number
  readonly mechanism: string
  /** The username that the client sent, if any. */
  readonly user: string | null
  /** Whether that user exists. */
  readonly isUser: boolean
  readonly reason: string
}

/** The sender of an admin request: its address and, if it authenticated, its user or token. */
export type Caller = Readonly<{
  client_host: string
  user?: string
  /** Where the token is configured, such as `admin.tokens 1`. Never the token itself. */
  token?: string
}>

/** An admin request that was denied, changed something or read sensitive data. */
export interface AuditedRequest {
  readonly caller: Caller
  readonly method: string
  readonly path: string
  readonly status: number
  readonly correlationId: string
}

/** An administrative Kafka request that is in flight. */
interface PendingChange {
  readonly api: string
  readonly describer: ChangeDescriber
  readonly what: readonly string[]
  readonly requested: readonly RequestedChange[]
  readonly isValidateOnly: boolean
  /** A standby repeats the request for each cut, so its events are aggregated. */
  readonly isPeriodic: boolean
}

/** Audit events bypass the broker log, so neither its level nor its rate limits can drop them. */
export class AuditEvents implements AccessReporter {
  readonly #options: AuditEventsOptions
  readonly #anonymousEvents: EventAggregator
  readonly #authenticatedEvents: EventAggregator
  readonly #allowedEvents: EventAggregator

  constructor(options: AuditEventsOptions) {
    this.#options = options
    const { write, tasks } = options
    this.#anonymousEvents = new EventAggregator(write, tasks, ANONYMOUS_LIMITS)
    this.#authenticatedEvents = new EventAggregator(write, tasks, AUTHENTICATED_LIMITS)
    this.#allowedEvents = new EventAggregator(write, tasks, ALLOWED_LIMITS)
  }

  decided({ session, operation, type, name, decision }: AuthorizationResult): void {
    const { isAllowed, reason } = decision
    if (isAllowed && !this.#options.withAllowed) return
    const { principal, host } = session
    const occurrence = {
      common: { principal: clientText(principal), host, operation, resource_type: type, reason },
      own: { resource: clientText(name) },
      id: {}
    }
    if (isAllowed) this.#allowedEvents.record('access', 'allowed', occurrence)
    else this.#aggregatorFor(principal).record('access', 'denied', occurrence)
  }

  authenticationFailed({ listener, host, connectionId, mechanism, user, isUser, reason }: FailedAuthentication): void {
    const name = user === null ? null : clientText(user)
    this.#anonymousEvents.record('authentication_failed', 'denied', {
      common: { listener, client_host: host, mechanism, reason: clientText(reason) },
      own: name === null ? {} : { user: name },
      id: { connection_id: connectionId },
      user: isUser ? name : null
    })
  }

  /** Wraps `log` so that connections which are closed before they authenticate are audited too. */
  withConnectionAudit(log: ConnectionLog): ConnectionLog {
    return {
      ...log,
      closed: (session, end) => {
        log.closed(session, end)
        const mechanism = failedMechanism(session, end)
        if (mechanism === null) return
        const { listener, host, connectionId } = session
        const client = { listener, host, connectionId, mechanism, user: null, isUser: false }
        this.authenticationFailed({ ...client, reason: end.detail })
      }
    }
  }

  /** Audits a denied admin request. `isUser`: the username exists, even if the password was wrong. */
  adminDenied({ caller, method, path, status, correlationId }: AuditedRequest, isUser: boolean): void {
    const { client_host, ...identity } = caller
    this.#anonymousEvents.record('admin_refused', 'denied', {
      common: { client_host, status },
      own: { ...identity, method, path },
      id: { correlation_id: correlationId },
      user: isUser ? (caller.user ?? null) : null
    })
  }

  /** Audits a change, or a read of sensitive data. `details` must contain no secrets. */
  adminAction({ caller, method, path, status, correlationId }: AuditedRequest, details: AuditFields): void {
    const { client_host, ...identity } = caller
    const isSuccess = status < 400
    const isAuthenticated = caller.user !== undefined || caller.token !== undefined
    this.#writerFor(isAuthenticated && isSuccess)('admin_action', isSuccess ? 'done' : 'failed', {
      common: { client_host, ...identity },
      own: { method, path, ...details, status },
      id: { correlation_id: correlationId }
    })
  }

  /** Audits a change made in the console. `what` is a short description, such as 'offset moved'. */
  consoleChanged(what: string, fields: AuditFields): void {
    this.#options.write('console_change', 'done', { what, ...fields })
  }

  /** Audits a read of records in the console. Paging and live views repeat it, so repeats are aggregated per minute. */
  consoleRead(caller: AuditFields, topic: string): void {
    this.#allowedEvents.record('console_read', 'done', { common: caller, own: { topic: clientText(topic) }, id: {} })
  }

  /** Audits a Metadata request's attempt to create a topic. After an error such as a timeout, the topic may exist. */
  autoCreation(topic: string, errorCode: number, { principal, host, connectionId }: Session, clientId: string): void {
    const isSuccess = errorCode === 0
    const errors = isSuccess ? [] : [errorByCode(errorCode).name]
    this.#writerFor(isSuccess && principal !== ANONYMOUS)('change', isSuccess ? 'done' : 'refused', {
      common: { api: 'Metadata', principal: clientText(principal), host, client_id: clientText(clientId) },
      own: { what: [topic], changes: [withErrorName(`topic ${topic}: auto-created`, errorCode)], errors },
      id: { connection_id: connectionId }
    })
  }

  /** Audits an OffsetCommit request that was no consumer's commit. */
  offsetsReset({ groupId, moves, clientId, session, correlationId }: OffsetReset): void {
    const { principal, host, connectionId } = session
    const changes = takeFirst(moves).map(({ topic, partition, from, to }) =>
      clientText(`group ${groupId}: offset of ${topic}-${partition} reset from ${from} to ${to}`, TEXT_LENGTH_MAX)
    )
    const what = [clientText(groupId), ...takeFirst(new Set(moves.map(({ topic }) => topic)), TEXTS_MAX - 1)]
    const flags = moves.length > CHANGES_MAX && { incomplete: true }
    for (let start = 0; start < changes.length; start += TEXTS_MAX) {
      this.#writerFor(principal !== ANONYMOUS)('change', 'done', {
        common: { api: 'OffsetCommit', principal: clientText(principal), host, client_id: clientText(clientId) },
        own: { what, changes: changes.slice(start, start + TEXTS_MAX), errors: [], ...flags },
        id: { request_id: `${connectionId}-${correlationId}` }
      })
    }
  }

  /** Returns the request pipeline hooks that audit administrative Kafka requests. */
  requests(apis: readonly { readonly key: number; readonly name: string }[], image: MetadataImage): RequestReporter {
    const context = { image, isShown: this.#options.isShown }
    const auditedApis = new Map(
      apis.flatMap(({ key, name: api }) => {
        const describer = AUDITED_APIS.get(api)
        return describer === undefined ? [] : [[key, { api, describer }] as const]
      })
    )
    const pendingChanges = new WeakMap<TrackedRequest, PendingChange>()
    const onRequestEnded = (track: TrackedRequest, response: object | null): void => {
      const change = pendingChanges.get(track)
      if (change !== undefined) this.#requestEnded(track, change, response)
    }
    return {
      ...SILENT_REQUEST_REPORTER,
      started(track, request) {
        const auditedApi = auditedApis.get(track.apiKey)
        if (auditedApi === undefined || ('isAdministrative' in request && request.isAdministrative === false)) return
        const requested = takeFirst(auditedApi.describer.requested(request, context))
        const isValidateOnly = 'validateOnly' in request && request.validateOnly === true
        const hasSecrets = 'includeRecords' in request && request.includeRecords === true
        const isPeriodic = 'isPeriodic' in request && request.isPeriodic === true && !hasSecrets
        const what = textsIn(request, nameOf)
        pendingChanges.set(track, { ...auditedApi, what, requested, isValidateOnly, isPeriodic })
      },
      finished: onRequestEnded,
      failed: track => onRequestEnded(track, null)
    }
  }

  /** Writes the pending counts of repeated events. */
  stop(): void {
    for (const aggregator of [this.#anonymousEvents, this.#authenticatedEvents, this.#allowedEvents]) aggregator.flush()
  }

  /**
   * Audits a completed request. A long list of changes is split across lines instead of being cut off after the first
   * line, so that a client cannot hide one change among many.
   */
  #requestEnded(
    track: TrackedRequest,
    { api, describer, what, requested, isValidateOnly, isPeriodic }: PendingChange,
    response: object | null
  ): void {
    const { session, clientId, correlationId } = track
    const { principal, host, connectionId } = session
    const errors = response === null ? ['UNKNOWN_SERVER_ERROR'] : textsIn(response, errorOf)
    const errorCodeOf = response === null ? () => 0 : errorCodesOf(describer, response)
    const results = response === null ? [] : takeFirst(describer.results(response)).map(([text]) => text)
    const descriptions = requested.map(([key, text]) => withErrorName(text, errorCodeOf(key)))
    const changes = [...descriptions, ...results].map(text => clientText(text, TEXT_LENGTH_MAX))
    const flags = {
      ...(isValidateOnly && { validate_only: true }),
      ...(Math.max(requested.length, results.length) === CHANGES_MAX && { incomplete: true })
    }
    const isSuccess = errors.length === 0
    // If the whole request was rejected, the first line is enough.
    const isWhollyRejected =
      !isSuccess &&
      response !== null &&
      takeFirst(describer.errorCodes(response), 2 * CHANGES_MAX).every(([, code]) => code !== 0)
    const end = isWhollyRejected ? 1 : changes.length
    const write = this.#writerFor(principal !== ANONYMOUS && !isWhollyRejected && !isValidateOnly && !isPeriodic)
    for (let start = 0; start === 0 || start < end; start += TEXTS_MAX) {
      write('change', isSuccess ? 'done' : 'refused', {
        common: { api, principal: clientText(principal), host, client_id: clientText(clientId) },
        own: { what, changes: changes.slice(start, start + TEXTS_MAX), errors, ...flags },
        id: { request_id: `${connectionId}-${correlationId}` }
      })
    }
  }

  /**
   * Every change by an authenticated principal is written. Other events are aggregated, since clients can flood them.
   */
  #writerFor(isAlwaysWritten: boolean): EventAggregator['record'] {
    if (!isAlwaysWritten) return this.#authenticatedEvents.record.bind(this.#authenticatedEvents)
    return (event, outcome, { common, own, id }) => this.#options.write(event, outcome, { ...common, ...own, ...id })
  }

  #aggregatorFor(principal: string): EventAggregator {
    return principal === ANONYMOUS ? this.#anonymousEvents : this.#authenticatedEvents
  }
}

/** The mechanism with which the client failed to authenticate. Null if the connection closed for another reason. */
function failedMechanism({ authentication = null }: Session, { reason, detail }: ConnectionEnd): string | null {
  if (reason === 'tls') return isClientAuthFailure(detail) ? 'TLS' : null
  // If the client had chosen a mechanism, its failure has already been audited.
  const hasNotTried = authentication?.isPending === true && authentication.mechanism === null
  return reason === 'policy' && hasNotTried ? 'none' : null
}

function nameOf(key: string, value: unknown): string | null {
  return typeof value === 'string' && NAME_FIELDS.test(key) ? clientText(value) : null
}

function errorOf(key: string, value: unknown): string | null {
  return key === 'errorCode' && value !== 0 ? errorByCode(Number(value)).name : null
}

/** The distinct strings that `read` extracts from a message. Only the start of a very large message is scanned. */
function textsIn(message: object, read: (key: string, value: unknown) => string | null): readonly string[] {
  const texts = new Set<string>()
  const queue: unknown[] = [message]
  for (let index = 0; index < queue.length && index < OBJECTS_MAX && texts.size < TEXTS_MAX; index++) {
    for (const [key, value] of Object.entries(queue[index] as object)) {
      const values: readonly unknown[] = Array.isArray(value) ? value.slice(0, OBJECTS_MAX) : [value]
      for (const each of values) {
        const text = read(key, each)
        if (text !== null) texts.add(text)
        else if (typeof each === 'object' && each !== null && !Buffer.isBuffer(each)) queue.push(each)
      }
    }
  }
  return [...texts]
}
