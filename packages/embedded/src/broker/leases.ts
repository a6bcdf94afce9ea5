// The broker's side of its leases: how long it runs, and which application receives its log.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import { keepsBroker } from '../application.ts'
import { HEARTBEAT_MS, onMessages, receiveSecret, send, type ToBroker } from '../lease.ts'
import { type Application, type LeaseAddress, LOOPBACK } from '../protocol.ts'

const SECRET_BYTES = 16
/** A reader with this many unsent bytes gets no more log lines for now. */
const UNSENT_BYTES_MAX = 64 * 1024

export class Leases {
  readonly #unused = new AbortController()
  /** Oldest first. An application is null until it has described itself, which those of 0.3.0 never do. */
  readonly #holders = new Map<net.Socket, Application | null>()
  /** Released leases that stay open until the process exits, so that their applications can wait for the shutdown. */
  readonly #released = new Set<net.Socket>()
  #owner: Application | null = null
  #hasSpawner = true

  /** Aborted when the broker must shut down. */
  get unused(): AbortSignal {
    return this.#unused.signal
  }

  /** The IPC channel to the spawning application is the first lease. */
  spawnerLeft(): void {
    this.#hasSpawner = false
    this.#review()
  }

  /** Grants leases on a free loopback port, until the broker shuts down. `owner` has spawned the broker. */
  async listen(owner: Application | null): Promise<LeaseAddress> {
    this.#owner = owner
    const applicationSecret = newSecret()
    const brokerSecret = newSecret()
    const accept = async (socket: net.Socket): Promise<void> => {
      const isTrusted = (await receiveSecret(socket, applicationSecret)) === 'received'
      if (!isTrusted || this.unused.aborted) return void socket.destroy()
      this.#grant(socket)
      socket.write(brokerSecret)
    }
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, socket => void accept(socket))
    await once(server.listen(0, LOOPBACK), 'listening')
    // A failed accept, as without file descriptors, must not crash the broker. The application retries.
    server.on('error', () => {})
    const heartbeats = setInterval(() => {
      for (const socket of this.#readers()) send(socket, { kind: 'heartbeat' })
      this.#review()
    }, HEARTBEAT_MS)
    server.once('close', () => clearInterval(heartbeats))
    return { port: (server.address() as net.AddressInfo).port, applicationSecret, brokerSecret }
  }

  /**
   * Sends a line to the application that has used the broker longest, so that a short script does not take over a
   * service's log. Before the first lease, stderr leads to the spawning application. Throws if the reader is behind.
   */
  writeLog(line: Buffer): number {
    const [reader] = this.#readers()
    if ((reader ?? process.stderr).writableLength > UNSENT_BYTES_MAX) throw new Error('the log is not being read')
    if (reader === undefined) process.stderr.write(line)
    else send(reader, { kind: 'log', text: line.toString().replace(/\n$/, '') })
    return line.length
  }

  #grant(socket: net.Socket): void {
    this.#holders.set(socket, null)
    onMessages<ToBroker>(socket, message => {
      if (message.kind === 'hand-over') this.#shutDown('handed-over')
      if (message.kind !== 'hello') return
      this.#holders.set(socket, message.application)
      // The channel closes a little later, and a `stop` before that must wait for the shutdown too.
      if (isDeepStrictEqual(message.application, this.#owner)) this.#hasSpawner = false
      if (this.unused.aborted) socket.destroy()
      else send(socket, { kind: 'heartbeat' })
    })
    socket.once('end', () => {
      const isReader = this.#holders.get(socket) !== null
      this.#remove(socket)
      if (!this.unused.aborted) socket.end()
      else if (isReader) this.#released.add(socket)
    })
    socket.once('close', () => this.#remove(socket))
  }

  #remove(socket: net.Socket): void {
    this.#released.delete(socket)
    if (this.#holders.delete(socket)) this.#review()
  }

  #review(): void {
    if (this.#hasSpawner || [...this.#holders.values()].some(holder => keepsBroker(holder, this.#owner))) return
    this.#shutDown('retired')
  }

  #shutDown(kind: 'handed-over' | 'retired'): void {
    if (this.unused.aborted) return
    for (const socket of this.#readers()) send(socket, { kind })
    this.#unused.abort()
  }

  #readers(): net.Socket[] {
    const described = [...this.#holders].filter(([, application]) => application !== null).map(([socket]) => socket)
    return [...described, ...this.#released]
  }
}

function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('hex')
}
