// The TCP transport: a server for inbound messages, and an outbound connection (link) to each member.
import type { Clock, Timer } from '@streambus/base'
import type { Member, NodeId } from '../core/entry.ts'
import type { NodeMessage, ProgramMessage } from '../node/interfaces.ts'
import { FrameReader, frame } from './frames.ts'
import {
  greet,
  HELLO_BYTES_MAX,
  type Hello,
  meet,
  readHello,
  refusalOf,
  SILENCE_MS_MAX,
  type Welcome,
  WIRE_VERSION
} from './handshake.ts'
import { Link } from './link.ts'
import { MessageCodec } from './message-codec.ts'
import { isRemote, type Listening, type Socket, type Sockets } from './sockets.ts'

export interface TransportLimits {
  /** Maximum size of one message; larger than the largest command. */
  readonly frameBytesMax: number
  /** Maximum size of the send buffer per peer. Further messages are dropped, and the leader resends them. */
  readonly queuedBytesMax: number
  readonly connectionsMax: number
}

export const TRANSPORT_LIMITS: TransportLimits = {
  frameBytesMax: 64 * 1024 * 1024,
  queuedBytesMax: 64 * 1024 * 1024,
  connectionsMax: 100
}

export interface TcpTransportOptions {
  readonly cluster: string
  readonly id: NodeId
  readonly incarnation: string
  /** The address that peers connect to, if it differs from the listen address. Port 0 stands for the bound port. */
  readonly advertised?: string | undefined
  readonly clock: Clock
  readonly sockets: Sockets
  readonly limits?: Partial<TransportLimits>
  /** Returns the application's response to the `question` of a handshake request. */
  greeting?(question: string): string
  /** Whether this node has never belonged to a cluster. */
  isNew(): boolean
  receive(message: NodeMessage): void
  /** Receives a message that a peer sent with `sendToApplication`. */
  told?(from: NodeId, bytes: Uint8Array): void
  /** Receives a connection that a peer opened with `connectToApplication`. Default: the connection is closed. */
  visited?(from: NodeId, socket: Socket): void
  connected(id: NodeId): void
  /** Called for each keepalive, which a peer sends several times a second. */
  alive?(id: NodeId): void
  /** Called when the connection to a peer closes. `gone` follows if its process has exited, otherwise `connected`. */
  lost?(id: NodeId): void
  gone(id: NodeId): void
  /** Called when a peer is connected to another process with this node's id, which implies a copied data directory. */
  refusedAsCopy?(id: NodeId): void
  /** Whether the operator has declared a node lost. Its connections are rejected. */
  isLost?(id: NodeId): boolean
  /** A member has rejected this node as lost. */
  refusedAsLost?(member: Member): void
  /** A node has dialed this address for a member of its cluster, and this node is not that member. */
  misdialed?(caller: Caller): void
}

/** A node that expects a member of its cluster at this address. */
export interface Caller {
  readonly cluster: string
  /** The caller's advertised address. */
  readonly address: string
  /** The id of the member that the caller expects. */
  readonly to: NodeId
}

/** The interval between keepalives. */
const ALIVE_MS = 250

export class TcpTransport {
  readonly #options: TcpTransportOptions
  readonly #limits: TransportLimits
  readonly #codec = new MessageCodec()
  readonly #links = new Map<NodeId, Link>()
  readonly #accepted = new Set<Socket>()
  #members: readonly Member[] = []
  /** The peers of inbound connections. A joining node needs their addresses to respond to a leader it does not know. */
  readonly #guests = new Map<Socket, Member>()
  #address = ''
  #listening: Listening | null = null
  #alive: Timer | null = null
  /** The number of messages that could not be sent. */
  lostCount = 0

  constructor(options: TcpTransportOptions) {
    this.#options = options
    this.#limits = { ...TRANSPORT_LIMITS, ...options.limits }
  }

  /**
   * Listens on `address`, or on all interfaces if its host is empty. Returns the advertised address. Rejects if the
   * address is in use.
   */
  async listen(address: string): Promise<string> {
    this.#listening = await this.#options.sockets.listen(address, socket => this.#accept(socket))
    this.#sayAlive()
    const { advertised = this.#listening.address } = this.#options
    const bound = this.#listening.address.slice(this.#listening.address.lastIndexOf(':'))
    this.#address = advertised.replace(/:0$/, bound)
    // Reconnect, because earlier handshakes did not include the advertised address.
    for (const link of this.#links.values()) link.close()
    this.#links.clear()
    this.follow(this.#members)
    return this.#address
  }

  /** Keeps a link to each member that has an address, and to each peer with an inbound connection. */
  follow(members: readonly Member[]): void {
    this.#members = members
    for (const [socket, { id }] of this.#guests) if (this.#options.isLost?.(id) === true) socket.destroy()
    // The address in a peer's handshake overrides the one in the membership, which may be outdated. Invalid addresses
    // are skipped: a peer that is not listening yet has none, and bad input must not crash this process.
    const reached = [...members, ...this.#guests.values()].filter(({ address }) => isRemote(address))
    const wanted = new Map(reached.map(({ id, address }) => [id, address]))
    wanted.delete(this.#options.id)
    for (const [id, link] of this.#links) {
      if (wanted.get(id) === link.address) continue
      link.close()
      this.#links.delete(id)
    }
    for (const [id, address] of wanted) if (!this.#links.has(id)) this.#links.set(id, this.#link(id, address))
  }

  /** Whether the first attempt to connect to some member is still in progress. */
  get isDialing(): boolean {
    return [...this.#links.values()].some(link => link.isFirstAttempt)
  }

  send(message: NodeMessage): void {
    this.#send(message)
  }

  /** Sends bytes to a peer's host application. Returns false if they were dropped. A disconnect can still lose them. */
  tell(to: NodeId, bytes: Uint8Array): boolean {
    return this.#send({ from: this.#options.id, to, body: { kind: 'program', bytes } })
  }

  #send(message: NodeMessage | ProgramMessage): boolean {
    const isSent = this.#links.get(message.to)?.send(frame(this.#codec.encode(message))) === true
    if (!isSent) this.lostCount++
    return isSent
  }

  /** The address that a peer advertised on its inbound connection, or null if there is none. */
  addressOf(id: NodeId): string | null {
    return [...this.#guests.values()].findLast(guest => guest.id === id && isRemote(guest.address))?.address ?? null
  }

  /** Opens a connection to a peer's host application, which receives it in `visited`. Does not retry. */
  async visit(to: NodeId): Promise<Socket> {
    const address = this.#links.get(to)?.address
    if (address === undefined) throw new Error(`node ${to} is unknown`)
    const hello = { ...this.#hello(to), isForProgram: true }
    const { socket } = await greet(address, hello, this.#options.sockets)
    return socket
  }

  /** Identifies the node at an address. Rejects if it is unreachable or rejects the handshake. */
  meet(address: string): Promise<Welcome> {
    return meet(address, this.#hello(null), this.#options.sockets)
  }

  /** Stops accepting connections, and keeps the existing ones. */
  stopListening(): void {
    this.#listening?.close()
    this.#listening = null
  }

  close(): void {
    this.#alive?.cancel()
    this.#listening?.close()
    for (const link of this.#links.values()) link.close()
    for (const socket of this.#accepted) socket.destroy()
  }

  #hello(to: NodeId | null): Hello {
    const { cluster, id: from, incarnation } = this.#options
    return { protocol: 'streambus-raft', version: WIRE_VERSION, cluster, from, address: this.#address, to, incarnation }
  }

  #link(id: NodeId, address: string): Link {
    const { clock, sockets, connected, gone } = this.#options
    return new Link({
      clock,
      address,
      hello: { ...this.#hello(id), to: id },
      queuedBytesMax: this.#limits.queuedBytesMax,
      dial: sockets.dial,
      connected: () => connected(id),
      alive: () => this.#options.alive?.(id),
      lost: () => this.#options.lost?.(id),
      gone: () => gone(id),
      refusedAsCopy: () => this.#options.refusedAsCopy?.(id),
      refusedAsLost: () => this.#options.refusedAsLost?.({ id, address })
    })
  }

  #accept(socket: Socket): void {
    if (this.#accepted.size >= this.#limits.connectionsMax) {
      socket.destroy()
      return
    }
    const reader = new FrameReader(HELLO_BYTES_MAX)
    let from: NodeId | null = null
    this.#accepted.add(socket)
    socket.setNoDelay(true)
    socket.on('error', () => {})
    const left = (): void => {
      this.#accepted.delete(socket)
      if (this.#guests.delete(socket)) this.follow(this.#members)
    }
    const received = (chunk: Buffer): void => {
      // Ignore data that follows a rejected handshake.
      if (socket.writableEnded) return
      try {
        reader.push(chunk)
        for (let body = reader.next(); body !== null; body = reader.next()) {
          if (from !== null) {
            this.#receive(from, body)
            continue
          }
          const hello = this.#welcome(socket, body)
          if (hello === null) return
          from = hello.from
          reader.bytesMax = this.#limits.frameBytesMax
          if (hello.isForProgram !== true) continue
          socket.off('data', received).off('close', left).setTimeout(0)
          this.#accepted.delete(socket)
          const { visited = () => socket.destroy() } = this.#options
          visited(from, socket)
          return
        }
      } catch (error) {
        if (!isBadInput(error)) throw error
        socket.destroy()
      }
    }
    // The timeout applies only to the handshake. An idle member keeps its connection.
    socket.setTimeout(SILENCE_MS_MAX, () => from === null && socket.destroy())
    socket.on('close', left).on('data', received)
  }

  /** Responds to a handshake request. Returns the request, or null if it was rejected. */
  #welcome(socket: Socket, body: Buffer): Hello | null {
    const hello = readHello(body)
    if (hello === null) throw new BadHello('the peer is not a cluster node')
    const { id, cluster, incarnation, greeting = () => '' } = this.#options
    const refusal = this.#refusalOf(hello)
    const welcome = {
      id,
      cluster,
      incarnation,
      isNew: this.#options.isNew(),
      refusal,
      greeting: greeting(hello.question ?? '')
    } satisfies Welcome
    socket.write(frame(Buffer.from(JSON.stringify(welcome))))
    if (refusal !== null) {
      socket.end()
      const { to, address } = hello
      const isForOther = refusal === 'another cluster' || refusal === 'another node'
      if (isForOther && to !== null && isRemote(address))
        this.#options.misdialed?.({ cluster: hello.cluster, address, to })
      return null
    }
    // Discovery handshakes and application connections need no link in return.
    if (hello.to !== null && hello.isForProgram !== true) {
      this.#guests.set(socket, { id: hello.from, address: hello.address })
      this.follow(this.#members)
      this.#links.get(hello.from)?.wake()
    }
    return hello
  }

  #refusalOf(hello: Hello): Welcome['refusal'] {
    if (hello.cluster === this.#options.cluster && this.#options.isLost?.(hello.from) === true) return 'another quorum'
    return refusalOf(hello, this.#options) ?? (this.#isCopy(hello) ? 'another process' : null)
  }

  /**
   * Whether another process with the sender's node id is connected. An exited process loses its connections at once,
   * but after a machine failure they remain until the idle timeout.
   */
  #isCopy({ from, to, incarnation }: Hello): boolean {
    return to !== null && incarnation !== undefined && this.#links.get(from)?.isOtherThan(incarnation) === true
  }

  #receive(from: NodeId, body: Buffer): void {
    const message = this.#codec.decode(body)
    if (message.from !== from || message.to !== this.#options.id)
      throw new BadHello('the sender of a message does not match the handshake')
    if (isProgramMessage(message)) this.#options.told?.(from, message.body.bytes)
    else this.#options.receive(message)
  }

  #sayAlive(): void {
    const empty = frame(new Uint8Array(0))
    // Only peers that completed the handshake get keepalives, because the first frame must be the handshake response.
    for (const socket of this.#guests.keys()) if (socket.writableLength === 0) socket.write(empty)
    this.#alive = this.#options.clock.after(ALIVE_MS, () => this.#sayAlive())
  }
}

function isProgramMessage(message: NodeMessage | ProgramMessage): message is ProgramMessage {
  return message.body.kind === 'program'
}

class BadHello extends Error {
  override readonly name = 'BadHello'
}

/** Whether an error only closes the connection. Any other error is a bug, and crashes the process. */
function isBadInput(error: unknown): boolean {
  return error instanceof Error && ['BadHello', 'BadMessage', 'FrameTooLarge'].includes(error.name)
}
