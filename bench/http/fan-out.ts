// Measures how soon many event streams receive a record, and how much memory they cost the server.
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { quantile } from '../../tools/quantile.ts'
import { withTimeout } from '../../tools/wait.ts'
import { rssMib } from '../broker-process.ts'
import { type Figures, record } from '../figures.ts'
import { bodyOf, connect, isOk, postEach, postRequest, STREAM_REQUEST } from './raw-http.ts'
import type { Server } from './servers.ts'

const RECORD_BYTES = 100
/** Below the listen backlog of Node. */
const CONCURRENT_CONNECTS = 100
const PAUSE_MS = 100
const WAIT_MS_MAX = 120_000
const KEPT_LENGTH = 1000
const MB_PER_MIB = 2 ** 20 / 1e6

export const DELIVERY_P99 = 'delivery to the readers, p99'
export const MEMORY_GROWTH = 'growth of resident memory'

export interface FanOutLoad {
  readonly readers: number
  readonly records: number
}

/** The server must be newly started, because earlier load leaves free memory in its heap. */
export async function measureFanOut(server: Server, load: FanOutLoad, figures: Figures): Promise<void> {
  using readers = new Readers(server.port)
  // The baseline includes the code that serves a stream.
  await readers.add(1)
  await readers.deliverRecord()
  const baselineMib = rssMib(server.pid)
  await readers.add(load.readers - 1)
  const deliveriesMs: number[][] = []
  let peakMib = 0
  for (let index = 0; index < load.records; index++) {
    await sleep(PAUSE_MS)
    deliveriesMs.push(await readers.deliverRecord())
    peakMib = Math.max(peakMib, rssMib(server.pid))
  }
  const samples = deliveriesMs.flat()
  const system = server.name
  record(figures, { name: 'delivery to the readers, p50', system, unit: 'ms' }, quantile(samples, 0.5))
  record(figures, { name: DELIVERY_P99, system, unit: 'ms' }, quantile(samples, 0.99))
  record(figures, { name: 'delivery to the readers, max', system, unit: 'ms' }, quantile(samples, 1))
  record(figures, { name: MEMORY_GROWTH, system, unit: 'MB' }, (peakMib - baselineMib) * MB_PER_MIB)
}

/** Event streams of one topic, which wait for one record at a time. */
export class Readers implements Disposable {
  readonly #port: number
  readonly #sockets: Socket[] = []
  readonly #failure = Promise.withResolvers<never>()
  #recordNumber = 0
  #marker = ''
  #onRecord: () => void = () => {}

  constructor(port: number) {
    this.#port = port
    // A failure between two waits is reported by the next one.
    this.#failure.promise.catch(() => {})
  }

  async add(count: number): Promise<void> {
    for (let left = count; left > 0; left -= CONCURRENT_CONNECTS) {
      const opened = Array.from({ length: Math.min(left, CONCURRENT_CONNECTS) }, () => this.#open())
      await this.#wait(Promise.all(opened), 'the streams to open')
    }
  }

  /** Posts a record. Resolves with the milliseconds from sending the POST until each reader had the record. */
  async deliverRecord(bytes = RECORD_BYTES): Promise<number[]> {
    const { promise: delivered, resolve } = Promise.withResolvers<void>()
    const latenciesMs: number[] = []
    this.#marker = `record ${++this.#recordNumber}.`
    const requests = [postRequest(bodyOf(this.#marker, bytes))]
    const sentMs = performance.now()
    this.#onRecord = () => {
      if (latenciesMs.push(performance.now() - sentMs) === this.#sockets.length) resolve()
    }
    const posted = postEach(this.#port, () => requests.pop() ?? null)
    await this.#wait(Promise.all([posted, delivered]), 'all readers to receive a record')
    return latenciesMs
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #open(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    let isOpen = false
    let receivedNumber = this.#recordNumber
    let events = ''
    const onText = (text: string): void => {
      events += text
      // Of a large record, only the start with its marker and the end are kept.
      if (events.length > 2 * KEPT_LENGTH)
        events = Buffer.from(events.slice(0, KEPT_LENGTH) + text.slice(-2)).toString()
      if (!isOpen && !isOk(events)) return this.#failure.reject(new Error(`a stream has failed:\n${events}`))
      if (!events.endsWith('\n\n')) return
      if (!isOpen) resolve()
      else if (receivedNumber < this.#recordNumber && events.includes(this.#marker)) {
        receivedNumber = this.#recordNumber
        this.#onRecord()
      }
      isOpen = true
      events = ''
    }
    const socket = connect(this.#port, onText, this.#failure.reject)
    socket.write(STREAM_REQUEST)
    this.#sockets.push(socket)
    return promise
  }

  #wait(work: Promise<unknown>, what: string): Promise<unknown> {
    return withTimeout(Promise.race([work, this.#failure.promise]), what, WAIT_MS_MAX)
  }
}
