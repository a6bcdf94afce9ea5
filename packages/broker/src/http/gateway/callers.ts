// Applies the ACLs, quotas and client accounting of the Kafka port to HTTP requests, as Produce and Fetch requests.
import { type Clock, ownText } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import type { Call, CallRequest, Identity } from '@streambus/gateway'
import { type ErrorName, Errors, errorByCode, fetchApi, metadataApi, produceApi, ZERO_UUID } from '@streambus/protocol'
import type { LocalConnector } from '../../net/pipeline/local-connection.ts'
import type { Access } from '../../security/access.ts'
import type { ClientReporter } from '../../security/client-reporter.ts'
import type { Quotas } from '../../security/quota/quotas.ts'
import type { Session } from '../../security/session.ts'

/** The gateway's name in `listener.name.…` settings, metrics and the audit log. */
export const LISTENER = 'HTTP'

/** A caller without requests is forgotten after one to two intervals. */
const FORGET_IDLE = { name: 'idle_http_callers', isCritical: false, intervalMs: 30_000 }
/** Clients choose their ids freely. Beyond this number, a new caller lasts only for its request. */
const CALLERS_MAX = 10_000
const NO_FIELDS = {}

export interface CallOptions {
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly accessOf: (session: Session) => Access
  readonly quotas: Quotas
  /** Starts the client accounting of a session, if that is enabled. */
  readonly track: (session: Session) => ClientReporter | null
  readonly broker: { readonly connector: LocalConnector }
}

/** The caller must close the session's `client`. */
export function openSession(
  { track }: Pick<CallOptions, 'track'>,
  { principal, host }: Pick<Identity, 'principal' | 'host'>
): Session {
  const advertised = { host: '', port: 0 }
  const session: Session = { principal, host, listener: LISTENER, connectionId: 0, port: 0, software: null, advertised }
  session.client = track(session)
  return session
}

interface Caller {
  readonly session: Session
  readonly clientId: string
  readonly access: Access
  callCount: number
  wasUsed: boolean
}

/**
 * Gives all requests of one principal, address and client id one session. A session for each connection would make the
 * diagnosis report every use of curl as a client that reconnects.
 */
export class Callers {
  readonly #options: CallOptions
  readonly #callers = new Map<string, Caller>()
  #task: PeriodicTask | null = null

  constructor(options: CallOptions) {
    this.#options = options
  }

  call(request: CallRequest): Call {
    const { identity } = request
    const clientId = ownText(request.clientId)
    const key = `${identity.host} ${clientId.length} ${clientId}${identity.principal}`
    let caller = this.#callers.get(key)
    const isKept = caller !== undefined || this.#callers.size < CALLERS_MAX
    if (caller === undefined) {
      const session = openSession(this.#options, identity)
      caller = { session, clientId, access: this.#options.accessOf(session), callCount: 0, wasUsed: false }
      if (isKept) this.#callers.set(key, caller)
      this.#task ??= this.#options.tasks.repeat(FORGET_IDLE, () => this.#forgetIdle())
    }
    return new SessionCall(this.#options, caller, request, isKept)
  }

  close(): void {
    this.#task?.stop()
    for (const caller of this.#callers.values()) close(caller)
    this.#callers.clear()
  }

  #forgetIdle(): void {
    for (const [key, caller] of this.#callers) {
      if (!caller.wasUsed && caller.callCount === 0 && this.#callers.delete(key)) close(caller)
      caller.wasUsed = false
    }
  }
}

function close({ session }: Caller): void {
  session.client?.closed('shutdown', '', undefined)
}

class SessionCall implements Call {
  readonly #options: CallOptions
  readonly #caller: Caller
  readonly #request: CallRequest
  readonly #isCallerKept: boolean
  /** The upload of a write's body is the client's time, so its latency counts from the last charge. */
  #chargedMs: number

  constructor(options: CallOptions, caller: Caller, request: CallRequest, isCallerKept: boolean) {
    this.#options = options
    this.#caller = caller
    this.#request = request
    this.#isCallerKept = isCallerKept
    this.#chargedMs = options.clock.monotonicMs()
    caller.callCount++
    caller.wasUsed = true
    caller.session.client?.requested(this.#isWrite ? produceApi.key : fetchApi.key, caller.clientId, NO_FIELDS)
  }

  get #isWrite(): boolean {
    return this.#request.operation === 'WRITE'
  }

  isAllowed(): boolean {
    return this.#caller.access.isAllowed(this.#request.operation, 'TOPIC', this.#request.topic)
  }

  isStillAllowed(): boolean {
    return this.#caller.access.wouldAllow(this.#request.operation, 'TOPIC', this.#request.topic) || this.isAllowed()
  }

  /** Sends the Metadata request of a Kafka producer, with its rules, limits and audit event. */
  async createTopic(): Promise<ErrorName | null> {
    const { session, clientId } = this.#caller
    const { principal, host, listener } = session
    const connection = this.#options.broker.connector.connect({ principal, host, listener }, clientId)
    const topics = [{ name: this.#request.topic, topicId: ZERO_UUID }]
    const response = await connection.send(metadataApi, { topics, allowAutoTopicCreation: true })
    const errorCode = response.topics[0]?.errorCode ?? 0
    return errorCode === 0 ? null : errorByCode(errorCode).name
  }

  charge(bytes: number, busyMs: number): number {
    const { quotas, clock } = this.#options
    if (this.#isWrite) this.#chargedMs = clock.monotonicMs()
    if (!quotas.isActive) return 0
    const nowMs = clock.monotonicMs()
    const throttleMs = Math.max(
      quotas.charge(this.#isWrite ? 'produce' : 'fetch', this.#caller, bytes, nowMs),
      quotas.charge('request', this.#caller, busyMs / 10, nowMs)
    )
    if (throttleMs > 0) this.#caller.session.client?.throttled(throttleMs)
    return throttleMs
  }

  stored(partition: number, batch: Buffer, baseOffset: number): void {
    this.#caller.session.client?.produced(this.#request.topic, partition, batch, baseOffset)
  }

  sent(bytes: number): void {
    this.#respond(Errors.NONE.code, bytes)
  }

  end(error: ErrorName | null): void {
    if (this.#isWrite || error !== null) this.#respond(Errors[error ?? 'NONE'].code, 0)
    this.#caller.callCount--
    if (!this.#isCallerKept) close(this.#caller)
  }

  #respond(errorCode: number, length: number): void {
    const { client } = this.#caller.session
    if (!client) return
    const { topic } = this.#request
    const nowMs = this.#options.clock.monotonicMs()
    const atMs = this.#isWrite ? this.#chargedMs : nowMs
    const times = { arrivedMs: atMs, receivedMs: atMs, handledMs: atMs, parkedMs: 0, readyMs: nowMs }
    const response = this.#isWrite
      ? { responses: [{ name: topic, errorCode }] }
      : { responses: [{ topic, errorCode, partitions: [{ errorCode, records: { length } }] }] }
    client.responded(this.#isWrite ? produceApi.key : fetchApi.key, response, errorCode, times)
  }
}
