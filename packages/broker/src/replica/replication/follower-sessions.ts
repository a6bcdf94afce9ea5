// Dispatches the Fetch requests of follower brokers to their sessions.
import { isFaultAt, mark } from '@streambus/base'
import { Errors, type FetchRequest, type FetchResponse, type Input } from '@streambus/protocol'
import { FollowerSession, type ResponseContext, type SessionHost } from './follower-session.ts'
import type { PushConnection } from './push-connection.ts'
import type { SubscribeMessage } from './push-messages.ts'

const SESSION_ID_MAX = 2 ** 31 - 1

/** One session per follower. The caller must have verified the follower's identity. */
export class FollowerSessions {
  readonly #host: SessionHost
  readonly #byBroker = new Map<number, FollowerSession>()
  #nextId: number

  /**
   * `firstId`, the first session id, must change with each broker restart, or a follower's old id could match a new
   * session.
   */
  constructor(host: SessionHost, firstId: number) {
    this.#host = host
    this.#nextId = firstId
  }

  fetch(request: FetchRequest, context: ResponseContext): Input<FetchResponse> | Promise<Input<FetchResponse>> {
    const { replicaId: brokerId, replicaEpoch: brokerEpoch } = request.replicaState
    const existing = this.#byBroker.get(brokerId)
    if (existing !== undefined && brokerEpoch < existing.brokerEpoch) return errorResponse('STALE_BROKER_EPOCH')
    const connectionId = context.session?.connectionId ?? 0
    // A delayed request on a connection that the follower has abandoned may report records that it no longer has.
    if (brokerEpoch === existing?.brokerEpoch && connectionId < existing.connectionId) {
      mark('a fetch arrives on an abandoned connection')
      // Close the connection, so that a follower that does still use it reconnects.
      context.endConnection?.('the follower has a fetch session on a newer connection')
      return errorResponse('FETCH_SESSION_ID_NOT_FOUND')
    }
    if (request.sessionId === 0)
      return this.#createSession(brokerId, brokerEpoch, connectionId).request(request, context)
    if (existing?.id !== request.sessionId) return errorResponse('FETCH_SESSION_ID_NOT_FOUND')
    if (isFaultAt('a follower loses its fetch session')) return errorResponse('FETCH_SESSION_ID_NOT_FOUND')
    // The follower has registered again, and needs a session with its new broker epoch.
    if (brokerEpoch !== existing.brokerEpoch) return errorResponse('FETCH_SESSION_ID_NOT_FOUND')
    if (existing.nextEpoch !== request.sessionEpoch) return errorResponse('INVALID_FETCH_SESSION_EPOCH')
    existing.nextEpoch = existing.nextEpoch === SESSION_ID_MAX ? 1 : existing.nextEpoch + 1
    return existing.request(request, context)
  }

  /** See FollowerSession.subscribe. */
  subscribe(connection: PushConnection, message: SubscribeMessage): boolean {
    return this.#byBroker.get(connection.peerId)?.subscribe(connection, message) === true
  }

  /** The brokers that have been in contact since `sinceMs`. */
  followersSince(sinceMs: number): number[] {
    return [...this.#byBroker.values()].filter(each => each.lastContactMs >= sinceMs).map(each => each.brokerId)
  }

  /** Whether the broker has sent a request since `sinceMs`, or may still have been receiving a response then. */
  isActiveSince(brokerId: number, sinceMs: number): boolean {
    const session = this.#byBroker.get(brokerId)
    return session !== undefined && (session.lastContactMs >= sinceMs || session.busyUntilMs >= sinceMs)
  }

  /** Completes all delayed requests. */
  close(): void {
    for (const session of this.#byBroker.values()) session.close()
    this.#byBroker.clear()
  }

  #createSession(brokerId: number, brokerEpoch: number, connectionId: number): FollowerSession {
    this.#byBroker.get(brokerId)?.close()
    const id = this.#nextId
    this.#nextId = (id % SESSION_ID_MAX) + 1
    const session = new FollowerSession(this.#host, { id, brokerId, brokerEpoch, connectionId })
    this.#byBroker.set(brokerId, session)
    return session
  }
}

function errorResponse(error: 'STALE_BROKER_EPOCH' | 'FETCH_SESSION_ID_NOT_FOUND' | 'INVALID_FETCH_SESSION_EPOCH') {
  return { errorCode: Errors[error].code, sessionId: 0, responses: [] }
}
