// Sends HTTP requests to the gateways of simulated brokers, without sockets.
import { EventEmitter } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { type ClientBudget, createClientBudget } from '@streambus/base/budget'
import type { Config } from '@streambus/broker'
import { type Call, Gateway, type GatewayHost, type GatewayReporter } from '@streambus/gateway'
import type { ProcessClock } from '../../../kit/process-clock.ts'
import type { Random } from '../../../kit/random.ts'
import { Violation } from '../../../kit/violation.ts'
import type { Machine } from '../../machine.ts'
import { ClusterPartitions } from '../../parts.ts'
import type { SimCluster } from '../../sim-cluster.ts'

const POLL_MS_MAX = 60
const FULL_BUFFER_CHANCE = 0.1
const DRAIN_MS_MAX = 300
/** Every second broker has so little memory that it rejects writes, and makes readers wait. */
const SMALL_BUDGET = { requestBytes: 20_000, responseBytes: 2_000 }

/** ClusterPartitions only compares the broker's settings by identity, and no seed changes one that it depends on. */
const SETTINGS = {} as Config['values']

/** ACLs and quotas are not simulated. */
const OPEN_CALL: Call = {
  isAllowed: () => true,
  isStillAllowed: () => true,
  createTopic: async () => 'UNKNOWN_TOPIC_OR_PARTITION',
  charge: () => 0,
  stored() {},
  sent() {},
  end() {}
}

export interface HttpRequest {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  /** A request with a body is a POST. */
  readonly body?: string
}

/** One request and its response. It ends with the process of its broker. */
export class Exchange {
  readonly brokerId: number
  readonly #cluster: SimCluster
  readonly #random: Random
  /** Null if the broker has refused the connection. */
  readonly #life: ProcessClock | null
  readonly #socket = Object.assign(new EventEmitter(), {
    destroyed: false,
    destroy: () => this.close(),
    cork() {},
    uncork() {}
  })
  readonly #decoder = new StringDecoder()
  readonly #response = new EventEmitter()
  #unreadText = ''
  #isComplete = false
  #isClosed = false
  /** 0 until the response begins. */
  status = 0

  /** Sends the request to a random broker. */
  constructor(cluster: SimCluster, random: Random, request: HttpRequest) {
    const machine = cluster.machine(random.pick(cluster.ids))
    this.brokerId = machine.id
    this.#cluster = cluster
    this.#random = random
    const life = machine.isServing ? machine.life : null
    this.#life = life
    life?.after(random.below(5), () => {
      const gateway = gatewayOf(cluster, machine)
      if (gateway === null) this.close()
      else void this.#handle(gateway, this.#standIns(life, request))
    })
  }

  async #handle(hosted: HostedGateway, standIns: [IncomingMessage, ServerResponse]): Promise<void> {
    hosted.requestCount++
    await hosted.gateway.handle(...standIns)
    const bytes = hosted.clientBudget.requests.usedBytes + hosted.clientBudget.responses.usedBytes
    if (--hosted.requestCount === 0 && bytes !== 0)
      this.#cluster.loop.fail(
        new Violation('HTTP_FAILED', `broker ${this.brokerId} holds ${bytes} bytes for no request`)
      )
  }

  /** The whole events or the whole body that have arrived since the last call, or null if no more will. */
  async read(): Promise<string | null> {
    await this.#cluster.sleep(this.#random.between(1, POLL_MS_MAX))
    if (this.#isClosed || this.#life?.isOver !== false) return null
    // A broker in a blocking fsync is ahead of the simulation's time, so its response has not left yet.
    if (this.#life.blockedMs > 0) return ''
    const text = this.#isComplete ? this.#unreadText : (/^.*\n\n/s.exec(this.#unreadText)?.[0] ?? '')
    this.#unreadText = this.#unreadText.slice(text.length)
    return text === '' && this.#isComplete ? null : text
  }

  /** The whole JSON response. Null if it is lost or late, in which case the client disconnects. */
  async json<Body>(timeoutMs = Number.POSITIVE_INFINITY): Promise<Body | null> {
    const deadlineMs = this.#cluster.nowMs + timeoutMs
    let text = await this.read()
    while (text === '' && this.#cluster.nowMs < deadlineMs) text = await this.read()
    this.close()
    return text === null || text === '' ? null : (JSON.parse(text) as Body)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#life?.after(this.#random.below(5), () => {
      this.#socket.destroyed = true
      this.#socket.emit('close')
      this.#response.emit('close')
    })
  }

  /** These have only the members that the gateway uses. */
  #standIns(life: ProcessClock, { url, headers, body }: HttpRequest): [IncomingMessage, ServerResponse] {
    const method = body === undefined ? 'GET' : 'POST'
    const stream = Readable.from([Buffer.from(body ?? '')])
    const request = Object.assign(stream, { method, url, headers, socket: this.#socket, complete: true })
    const response = Object.assign(this.#response, {
      req: request,
      headersSent: false,
      writableLength: 0,
      writeHead: (status: number): void => {
        this.status = status
        response.headersSent = true
      },
      write: (bytes: Buffer, onWritten?: () => void): void => {
        this.#unreadText += this.#decoder.write(bytes)
        if (onWritten === undefined) return
        const isFull = this.#random.chance(FULL_BUFFER_CHANCE)
        response.writableLength = isFull ? bytes.length : 0
        life.after(isFull ? this.#random.below(DRAIN_MS_MAX) : 0, onWritten)
      },
      end: (text = ''): void => {
        this.#unreadText += text
        this.#isComplete = true
      }
    })
    return [request as unknown as IncomingMessage, response as unknown as ServerResponse]
  }
}

interface HostedGateway {
  readonly gateway: Gateway
  readonly clientBudget: ClientBudget
  requestCount: number
}

/** By broker process. */
const GATEWAYS = new WeakMap<ProcessClock, HostedGateway>()

/** Null while the broker is shutting down. */
function gatewayOf(cluster: SimCluster, { id, life, isServing, broker, running }: Machine): HostedGateway | null {
  if (life === null || broker === null || running === null || !isServing) return null
  const existing = GATEWAYS.get(life)
  if (existing !== undefined) return existing
  const { peers } = running
  const schemas = broker.schemas.checks
  const partitions = new ClusterPartitions({ clock: life, settings: () => SETTINGS, schemas, broker: running })
  const reporter: GatewayReporter = {
    responded() {},
    transferred() {},
    denied() {},
    readersChanged() {},
    slowReaderDisconnected() {},
    failed(error) {
      if (!life.isOver) cluster.loop.fail(new Violation('HTTP_FAILED', `broker ${id}: ${(error as Error).stack}`))
    }
  }
  const host: GatewayHost = {
    clock: peers.clock,
    version: '0.0.0-sim',
    partitions,
    reporter,
    ownHosts: [],
    unavailableReason: () => null,
    isIsolated: () => peers.mayBeFenced(),
    isUpToDate: () => peers.isUpToDate(),
    topic: name => partitions.topic(name),
    isLoginRequired: () => false,
    canStillLogIn: () => true,
    logIn: () => ({ principal: 'User:ANONYMOUS', host: 'client', expiresMs: null }),
    call: () => OPEN_CALL,
    allowedOrigins: () => [],
    signingKeys: () => [],
    createSigningKey: async () => 'signed URLs are not simulated'
  }
  const clientBudget = createClientBudget(id % 2 === 0 ? SMALL_BUDGET : {})
  const hosted = { gateway: new Gateway(host, { needsTls: false, clientBudget }), clientBudget, requestCount: 0 }
  GATEWAYS.set(life, hosted)
  return hosted
}
