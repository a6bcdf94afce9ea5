// Sends fuzz frames one at a time, and checks that the broker responds or closes the connection in time.
import { once } from 'node:events'
import net from 'node:net'
import { apiVersionsApi, encodeRequestFrame, Framer } from '@streambus/protocol'
import { withTimeout } from '../../../tools/wait.ts'

export type Outcome = 'answered' | 'closed' | 'hung' | 'refused'

const FRAME_BYTES_MAX = 64 << 20
const PONG = 0x7ffffffe

/** A valid request that follows each fuzz frame. Its response shows that the broker has handled that frame. */
const PING = Buffer.concat(
  encodeRequestFrame({ api: apiVersionsApi, version: 0, correlationId: PONG, clientId: 'ping', body: {} })
)

/** The ids of the responses that `chunk` completes. Bytes that are not a Kafka frame are ignored. */
function correlationIds(framer: Framer, chunk: Buffer): number[] {
  try {
    return framer.push(chunk).map(frame => (frame.length >= 4 ? frame.readInt32BE(0) : Number.NaN))
  } catch {
    return []
  }
}

/** A connection that sends one frame at a time, and reconnects after it is closed. */
export class Lane {
  readonly #address: { readonly host: string; readonly port: number }
  readonly #waitMs: number
  #socket: net.Socket | null = null
  #framer = new Framer(FRAME_BYTES_MAX)
  #responseIds: number[] = []
  /** Called with 'answered' on the response to PING, or 'closed' when the peer closes the connection. */
  #settle: ((outcome: Outcome) => void) | null = null

  constructor(address: { readonly host: string; readonly port: number }, waitMs: number) {
    this.#address = address
    this.#waitMs = waitMs
  }

  /** The correlation ids of the responses to the last frame, without that of PING. */
  get answered(): readonly number[] {
    return this.#responseIds
  }

  /** Returns 'hung' if the broker neither responds nor closes in time, and 'refused' if connecting fails. */
  async send(bytes: Buffer, isOpenEnded: boolean): Promise<Outcome> {
    const socket = this.#socket ?? (await this.#connect())
    if (socket === null) return 'refused'
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    this.#settle = resolve
    this.#responseIds = []
    socket.write(bytes)
    if (isOpenEnded) socket.end()
    else socket.write(PING)
    const outcome = await withTimeout(promise, 'a response', this.#waitMs).catch((): Outcome => 'hung')
    this.#settle = null
    if (outcome !== 'answered' || isOpenEnded) this.close()
    return outcome
  }

  close(): void {
    this.#socket?.destroy()
    this.#socket = null
  }

  async #connect(): Promise<net.Socket | null> {
    const socket = net.connect(this.#address)
    try {
      await withTimeout(once(socket, 'connect'), 'a connection', this.#waitMs)
    } catch {
      socket.destroy()
      return null
    }
    socket.setNoDelay(true)
    this.#framer = new Framer(FRAME_BYTES_MAX)
    socket.on('error', () => undefined)
    socket.on('data', (chunk: Buffer) => {
      const ids = correlationIds(this.#framer, chunk)
      this.#responseIds.push(...ids.filter(id => id !== PONG))
      if (ids.includes(PONG)) this.#settle?.('answered')
    })
    socket.on('end', () => this.#settle?.('closed'))
    socket.on('close', () => {
      if (this.#socket === socket) this.#socket = null
      this.#settle?.('closed')
    })
    this.#socket = socket
    return socket
  }
}
