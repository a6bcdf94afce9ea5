// Sends Kafka requests through the pipeline without a socket, so that ACLs, quotas, metrics and the audit log treat
// the caller like any Kafka client.

import { assert } from '@streambus/base'
import { type ApiSchema, decodeResponse, encodeRequestFrame, type Input, type MessagePart } from '@streambus/protocol'
import type { Access } from '../../security/access.ts'
import type { Session } from '../../security/session.ts'
import type { Exchange } from './exchange.ts'
import type { Pipeline } from './pipeline.ts'

const LENGTH_BYTES = 4

/** The pipeline gave no response, because the handler failed. The broker's log has the cause. */
export class LocalRequestFailed extends Error {}

type ForwardedRequest = Pick<Session, 'principal' | 'host'> & { readonly frame: Uint8Array }

/** Opens local connections, once the pipeline exists. */
export class LocalConnector {
  #pipeline: Pipeline | null = null
  #correlationId = 0

  attach(pipeline: Pipeline): void {
    this.#pipeline = pipeline
  }

  /** Runs a request that another broker's console makes for its user. The frame has the client id. */
  async executeForwarded({ principal, host, frame }: ForwardedRequest): Promise<Buffer> {
    if (this.#pipeline === null) throw new LocalRequestFailed('the broker is starting')
    return this.connect({ principal, host, listener: 'ADMIN' }, '').execute(Buffer.from(frame))
  }

  /** Opens a connection with id 0. No socket has that id, so the request ids in logs stay unique. */
  connect(
    client: Pick<Session, 'principal' | 'host' | 'listener' | 'isUnrestricted'>,
    clientId: string
  ): LocalConnection {
    const pipeline = this.#pipeline
    assert(pipeline !== null, 'a running broker has a pipeline')
    const session = { ...client, connectionId: 0, port: 0, software: null, advertised: { host: '', port: 0 } }
    return new LocalConnection({ pipeline, session, clientId, nextCorrelationId: () => ++this.#correlationId })
  }
}

interface LocalConnectionOptions {
  readonly pipeline: Pipeline
  readonly session: Session
  readonly clientId: string
  readonly nextCorrelationId: () => number
}

/** An in-process connection. It supports only admin APIs, whose responses contain no records. */
export class LocalConnection {
  readonly #options: LocalConnectionOptions

  constructor(options: LocalConnectionOptions) {
    this.#options = options
  }

  /** The authorizer, as the handlers see it for this session. */
  get access(): Access {
    return this.#options.pipeline.accessOf(this.#options.session)
  }

  /** Uses the API's latest version. `execute` can run the request elsewhere. Rejects with EncodeError or its error. */
  async send<Req, Res>(
    api: ApiSchema<Req, Res>,
    body: Input<Req>,
    execute = (frame: Buffer): Promise<Buffer> => this.execute(frame)
  ): Promise<Res> {
    const { clientId, nextCorrelationId } = this.#options
    const version = api.accepted.max
    const frame = frameBody(encodeRequestFrame({ api, version, correlationId: nextCorrelationId(), clientId, body }))
    return decodeResponse(api as ApiSchema<unknown, Res>, version, await execute(frame)).body
  }

  /** Both frames are without their length. Rejects with LocalRequestFailed. */
  execute(frame: Buffer): Promise<Buffer> {
    const { pipeline, session } = this.#options
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
    const exchange: Exchange = {
      arrivedMs: pipeline.refreshClock(),
      bytesAtOnce: Number.POSITIVE_INFINITY,
      holdsBack: false,
      afterWrite: null,
      onSent: null,
      // There is no socket to pause. The controller mutation quota still rejects requests.
      throttle() {},
      respond(parts) {
        resolve(frameBody(parts))
        const nowMs = pipeline.refreshClock()
        exchange.onSent?.sent(nowMs, nowMs)
        exchange.afterWrite?.()
      },
      close: (_reason, detail) => reject(new LocalRequestFailed(detail))
    }
    pipeline.execute(frame, session, exchange)
    return promise
  }
}

function frameBody(parts: readonly MessagePart[]): Buffer {
  const buffers = parts.filter(part => Buffer.isBuffer(part))
  assert(buffers.length === parts.length, 'an admin response is in memory')
  return Buffer.concat(buffers).subarray(LENGTH_BYTES)
}
