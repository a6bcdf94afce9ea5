// Relays one producer's connections to a single broker, and injects faults at chosen requests.
import { once } from 'node:events'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { Errors, endTxnApi, errorByCode, Framer, produceApi } from '@streambus/protocol'
import { describeInjection, type Fault, type Injection } from './faults.ts'
import {
  advertising,
  describeRequest,
  describeResponse,
  errorResponse,
  parseRequest,
  type RelayedRequest,
  withLength
} from './frames.ts'
import { RejectedBatches } from './parts.ts'

const HOST = '127.0.0.1'
const FRAME_BYTES_MAX = 1 << 24
/** A faulty request waits this long, so that the client pipelines its next batches behind it. */
const PIPELINE_MS = 80
/** Longer than the clients' delivery timeout. */
const OUTAGE_MS = 4_500
const UNKNOWN_PRODUCER = { firstOffset: -1, admission: -1, producerEpoch: -1, nextSequence: 0, coordinatorEpoch: -1 }

export interface RelayOptions {
  readonly broker: { readonly host: string; readonly port: number }
  readonly injections: readonly Injection[]
  /**
   * The broker does not see a batch that the relay rejects. With this option, the relay treats that batch's successors
   * as StreamBus does; without it, they reach the log, as in Kafka.
   */
  readonly rejectsSuccessors: boolean
  readonly trace: string[]
}

/** A client's connection. */
interface Link {
  readonly client: net.Socket
  readonly upstream: Upstream
  readonly queue: RelayedRequest[]
  readonly rejected: RejectedBatches
}

export class Relay {
  /** The number of requests so far, by API key. */
  readonly counts = new Map<number, number>()
  injectedCount = 0
  /** Called when the client can notice a fault. */
  onFault: () => void = () => {}
  readonly #options: RelayOptions
  readonly #server = net.createServer({ noDelay: true }, socket => this.#accept(socket))
  readonly #clients = new Set<net.Socket>()
  #outageEndsMs = 0
  #late: { readonly request: RelayedRequest; hasTransactionEnded: boolean } | null = null

  constructor(options: RelayOptions) {
    this.#options = options
  }

  /** Resolves with the bootstrap address. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, HOST), 'listening')
    return `${HOST}:${this.#port}`
  }

  /** Resolves when no outage is in progress. */
  whenAvailable(): Promise<void> {
    return sleep(Math.max(0, this.#outageEndsMs - performance.now()))
  }

  close(): void {
    this.#server.close()
    for (const client of this.#clients) client.destroy()
  }

  get #port(): number {
    return (this.#server.address() as net.AddressInfo | null)?.port ?? -1
  }

  #accept(client: net.Socket): void {
    const upstream = new Upstream(this.#options.broker)
    const link: Link = { client, upstream, queue: [], rejected: new RejectedBatches() }
    const framer = new Framer(FRAME_BYTES_MAX)
    let work = Promise.resolve()
    this.#clients.add(client)
    client.on('error', () => {})
    client.on('close', () => void work.then(() => upstream.close()))
    client.on('data', (chunk: Buffer) => {
      link.queue.push(...framer.push(chunk).map(parseRequest))
      work = work
        .then(() => this.#drain(link))
        .catch((error: Error) => {
          this.#options.trace.push(`relay: ${error.message}`)
          client.destroy()
        })
    })
  }

  async #drain(link: Link): Promise<void> {
    while (link.queue.length > 0 && !link.client.destroyed) {
      const request = link.queue.shift() as RelayedRequest
      const apiKey = request.api.key
      const nth = (this.counts.get(apiKey) ?? 0) + 1
      this.counts.set(apiKey, nth)
      await this.#deliverLate(request)
      const injection = this.#options.injections.find(each => each.apiKey === apiKey && each.nth === nth)
      if (injection === undefined) {
        link.client.write(await this.#responseTo(link, request))
        continue
      }
      await sleep(PIPELINE_MS)
      this.#options.trace.push(`FAULT at ${describeRequest(request)} (${describeInjection(injection)})`)
      await this.#inject(link, request, injection.fault)
      this.injectedCount++
      this.onFault()
    }
  }

  async #responseTo(link: Link, request: RelayedRequest): Promise<Buffer> {
    const errorCodes = request.batches.map(batch => {
      if (performance.now() < this.#outageEndsMs) return Errors.NOT_ENOUGH_REPLICAS.code
      return link.rejected.check(batch, { transactionOf: () => UNKNOWN_PRODUCER })?.errorCode
    })
    const errorCode = errorCodes.find(code => code !== undefined)
    if (errorCode !== undefined) return this.#reject(link, request, errorCode)
    return advertising({ host: HOST, port: this.#port }, request, await this.#forward(link.upstream, request))
  }

  async #inject(link: Link, request: RelayedRequest, fault: Fault): Promise<void> {
    const { client, upstream, queue } = link
    if (fault.kind === 'rejected') return void client.write(this.#reject(link, request, Errors[fault.error].code))
    if (fault.kind === 'failed') {
      await this.#forward(upstream, request)
      return void client.write(errorResponse(request, Errors[fault.error].code))
    }
    if (fault.kind === 'lost response' || fault.kind === 'outage')
      for (const each of [request, ...queue.splice(0)]) await this.#responseTo(link, each)
    if (fault.kind === 'outage') this.#outageEndsMs = performance.now() + OUTAGE_MS
    if (fault.kind === 'late request') this.#late = { request, hasTransactionEnded: false }
    client.destroy()
  }

  #reject({ rejected }: Link, request: RelayedRequest, errorCode: number): Buffer {
    if (this.#options.rejectsSuccessors) for (const batch of request.batches) rejected.add(batch, errorCode)
    this.#options.trace.push(`  ${describeRequest(request)}: ${errorByCode(errorCode).name} from the relay`)
    return errorResponse(request, errorCode)
  }

  /** Sends the late request just before the next transaction's first batch for the same partition. */
  async #deliverLate(next: RelayedRequest): Promise<void> {
    const late = this.#late
    if (late === null) return
    if (next.api.key === endTxnApi.key) late.hasTransactionEnded = true
    if (next.api.key !== produceApi.key || !late.hasTransactionEnded) return
    if (!next.batches.some(({ index }) => index === late.request.batches[0]?.index)) return
    this.#late = null
    this.#options.trace.push('the late request arrives')
    const upstream = new Upstream(this.#options.broker)
    await this.#forward(upstream, late.request).finally(() => upstream.close())
  }

  async #forward(upstream: Upstream, request: RelayedRequest): Promise<Buffer> {
    const response = await upstream.send(request.frame)
    if (request.body !== null)
      this.#options.trace.push(`  ${describeRequest(request)}: ${describeResponse(request, response)}`)
    return response
  }
}

/** A connection to the broker, with one request in flight. */
class Upstream {
  readonly #socket: net.Socket
  #pending = Promise.withResolvers<Buffer>()

  constructor(broker: RelayOptions['broker']) {
    const framer = new Framer(FRAME_BYTES_MAX)
    this.#pending.promise.catch(() => {})
    this.#socket = net.connect({ ...broker, noDelay: true })
    this.#socket.on('error', () => {})
    this.#socket.on('close', () => this.#pending.reject(new Error('the broker has closed the connection')))
    this.#socket.on('data', (chunk: Buffer) => {
      for (const frame of framer.push(chunk)) this.#pending.resolve(frame)
    })
  }

  send(frame: Buffer): Promise<Buffer> {
    if (this.#socket.destroyed) return Promise.reject(new Error('the broker has closed the connection'))
    this.#pending = Promise.withResolvers()
    this.#socket.write(withLength(frame))
    return this.#pending.promise
  }

  close(): void {
    this.#socket.destroy()
  }
}
