// The TCP transport: a server for inbound messages, and an outbound connection (link) to each member.
import type { Clock, Timer } from '@streambus/base'
import type { Member, NodeId } from '../core/entry.ts'
import type { ApplicationMessage, NodeMessage } from '../node/interfaces.ts'
import { FrameReader, frame } from './frames.ts'
import {
  connectToPeer,
  HANDSHAKE_BYTES_MAX,
  type HandshakeRequest,
  type HandshakeResponse,
  handshake,
  IDLE_TIMEOUT_MS,
  parseHandshakeRequest,
  rejectionReason,
  WIRE_VERSION
} from './handshake.ts'
import { Link, type LinkListener } from './link.ts'
import { MessageCodec } from './message-codec.ts'
import { isRemote, type ListeningServer, type Socket, type Sockets } from './sockets.ts'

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

export interface TcpTransportOptions extends LinkListener {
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
  visited?(from: NodeId, socket: Socket, service?: string): void
  /** Whether the operator has removed a node from the quorum as permanently lost. Its connections are rejected. */
  isLost?(id: NodeId): boolean
  /** Called when a peer connects to this address but expects a different node or cluster. */
  misdialed?(caller: Caller): void
}

/** A peer that connected to this node's address but expected a different node or cluster. */
export interface Caller {
  readonly cluster: string
  /** The caller's advertised address. */
  readonly address: string
  /** The id of the member that the caller expects. */
  readonly to: NodeId
}

/** The interval between keepalives. */
const KEEPALIVE_MS = 250

export class TcpTransport {
  readonly #options: TcpTransportOptions
  readonly #limits: TransportLimits
  readonly #codec = new MessageCodec()
  readonly #links = new Map<NodeId, Link>()
  readonly #inboundSockets = new Set<Socket>()
  #members: readonly Member[] = []
  /** The peers of inbound connections. A joining node needs their addresses to respond to a leader it does not know. */
  readonly #inboundPeers = new Map<Socket, Member>()
  #address = ''
  #server: ListeningServer | null = null
  #keepaliveTimer: Timer | null = null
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
    this.#server = await this.#options.sockets.listen(address, socket => this.#accept(socket))
    const { advertised = this.#server.address } = this.#options
    const portSuffix = this.#server.address.slice(this.#server.address.lastIndexOf(':'))
    this.#address = advertised.replace(/:0$/, portSuffix)
    // Reconnect, because earlier handshakes did not include the advertised address.
    for (const link of this.#links.values()) link.close()
    this.#links.clear()
    this.setMembers(this.#members)
    return this.#address
  }

  /** Keeps a link to each member that has an address, and to each peer with an inbound connection. */
  setMembers(members: readonly Member[]): void {
    this.#members = members
    for (const [socket, { id }] of this.#inboundPeers) if (this.#options.isLost?.(id) === true) socket.destroy()
    // The address in a peer's handshake overrides the one in the membership, which may be outdated. Invalid addresses
    // are skipped: a peer that is not listening yet has none, and bad input must not crash this process.
    const addressablePeers = [...members, ...this.#inboundPeers.values()].filter(({ address }) => isRemote(address))
    const addresses = new Map(addressablePeers.map(({ id, address }) => [id, address]))
    addresses.delete(this.#options.id)
    for (const [id, link] of this.#links) {
      if (addresses.get(id) === link.address) continue
      link.close()
      this.#links.delete(id)
    }
    for (const [id, address] of addresses) if (!this.#links.has(id)) this.#links.set(id, this.#createLink(id, address))
  }

  /** Whether the first attempt to connect to some member is still in progress. */
  get isDialing(): boolean {
    return [...this.#links.values()].some(link => link.isFirstAttempt)
  }

  send(message: NodeMessage): void {
    this.#send(message)
  }

  /** Sends bytes to a peer's host application. Returns false if they were dropped. A disconnect can still lose them. */
  sendToApplication(to: NodeId, bytes: Uint8Array): boolean {
    return this.#send({ from: this.#options.id, to, body: { kind: 'program', bytes } })
  }

  #send(message: NodeMessage | ApplicationMessage): boolean {
    const isSent = this.#links.get(message.to)?.send(frame(this.#codec.encode(message))) === true
    if (!isSent) this.lostCount++
    return isSent
  }

  /** The address that a peer advertised on its inbound connection, or null if there is none. */
  addressOf(id: NodeId): string | null {
    return [...this.#inboundPeers.values()].findLast(peer => peer.id === id && isRemote(peer.address))?.address ?? null
  }

  /** Opens a connection to a peer's host application, which gets it and `service` in `visited`. Does not retry. */
  async connectToApplication(to: NodeId, service?: string): Promise<Socket> {
    const address = this.#links.get(to)?.address
    if (address === undefined) throw new Error(`node ${to} is unknown`)
    const request = { ...this.#handshakeRequest(to), isForProgram: true, ...(service !== undefined && { service }) }
    const { socket } = await connectToPeer(address, request, this.#options.sockets)
    return socket
  }

  /** Identifies the node at an address. Rejects if it is unreachable or rejects the handshake. */
  handshake(address: string): Promise<HandshakeResponse> {
    return handshake(address, this.#handshakeRequest(null), this.#options.sockets)
  }

  /** Stops accepting connections, and keeps the existing ones. */
  stopListening(): void {
    this.#server?.close()
    this.#server = null
  }

  close(): void {
    this.#keepaliveTimer?.cancel()
    this.#server?.close()
    for (const link of this.#links.values()) link.close()
    for (const socket of this.#inboundSockets) socket.destroy()
  }

  #handshakeRequest(to: NodeId | null): HandshakeRequest {
    const { cluster, id: from, incarnation } = this.#options
    return { protocol: 'streambus-raft', version: WIRE_VERSION, cluster, from, address: this.#address, to, incarnation }
  }

  #createLink(id: NodeId, address: string): Link {
    const { clock, sockets } = this.#options
    const { queuedBytesMax } = this.#limits
    const request = this.#handshakeRequest(id)
    return new Link({ clock, sockets, peer: { id, address }, request, queuedBytesMax, listener: this.#options })
  }

  #accept(socket: Socket): void {
    if (this.#inboundSockets.size >= this.#limits.connectionsMax) {
      socket.destroy()
      return
    }
    const reader = new FrameReader(HANDSHAKE_BYTES_MAX)
    let from: NodeId | null = null
    this.#inboundSockets.add(socket)
    socket.on('error', () => {})
    const onClose = (): void => {
      this.#inboundSockets.delete(socket)
      if (this.#inboundPeers.delete(socket)) this.setMembers(this.#members)
    }
    const onData = (chunk: Buffer): void => {
      // Ignore data that follows a rejected handshake.
      if (socket.writableEnded) return
      try {
        reader.push(chunk)
        for (let body = reader.next(); body !== null; body = reader.next()) {
          if (from !== null) {
            this.#receive(from, body)
            continue
          }
          const request = this.#respondToHandshake(socket, body)
          if (request === null) return
          from = request.from
          reader.bytesMax = this.#limits.frameBytesMax
          if (request.isForProgram !== true) continue
          socket.off('data', onData).off('close', onClose).setTimeout(0)
          this.#inboundSockets.delete(socket)
          const { visited = () => socket.destroy() } = this.#options
          visited(from, socket, request.service)
          return
        }
      } catch (error) {
        if (!isBadInput(error)) throw error
        socket.destroy()
      }
    }
    // The timeout applies only to the handshake. An idle member keeps its connection.
    socket.setTimeout(IDLE_TIMEOUT_MS, () => from === null && socket.destroy())
    socket.on('close', onClose).on('data', onData)
  }

  /** Responds to a handshake request. Returns the request, or null if it was rejected. */
  #respondToHandshake(socket: Socket, body: Buffer): HandshakeRequest | null {
    const request = parseHandshakeRequest(body)
    if (request === null) throw new BadHello('the peer is not a cluster node')
    const { id, cluster, incarnation, greeting = () => '' } = this.#options
    const refusal = this.#rejectionReason(request)
    const response = {
      id,
      cluster,
      incarnation,
      isNew: this.#options.isNew(),
      refusal,
      greeting: greeting(request.question ?? '')
    } satisfies HandshakeResponse
    socket.write(frame(Buffer.from(JSON.stringify(response))))
    if (refusal !== null) {
      socket.end()
      const { to, address } = request
      const isMisaddressed = refusal === 'another cluster' || refusal === 'another node'
      if (isMisaddressed && to !== null && isRemote(address))
        this.#options.misdialed?.({ cluster: request.cluster, address, to })
      return null
    }
    // Connect back to the peer, unless it only wants to identify this node or to reach the host application.
    if (request.to !== null && request.isForProgram !== true) {
      this.#inboundPeers.set(socket, { id: request.from, address: request.address })
      this.#scheduleKeepalives()
      // The link may reach the peer at another address than it advertises. If that link were replaced, a peer that does
      // not know this node yet would close its own connection, which would change the address back, and so on.
      if (isRemote(request.address)) this.#links.get(request.from)?.changeAddressIfOpen(request.address)
      this.setMembers(this.#members)
      this.#links.get(request.from)?.reconnectNow()
    }
    return request
  }

  #rejectionReason(request: HandshakeRequest): HandshakeResponse['refusal'] {
    if (request.cluster === this.#options.cluster && this.#options.isLost?.(request.from) === true)
      return 'another quorum'
    return rejectionReason(request, this.#options) ?? (this.#isDuplicateProcess(request) ? 'another process' : null)
  }

  /**
   * Whether another process with the sender's node id is connected. An exited process loses its connections at once,
   * but after a machine failure they remain until the idle timeout.
   */
  #isDuplicateProcess({ from, to, incarnation }: HandshakeRequest): boolean {
    return to !== null && incarnation !== undefined && this.#links.get(from)?.hasOtherIncarnation(incarnation) === true
  }

  #receive(from: NodeId, body: Buffer): void {
    const message = this.#codec.decode(body)
    if (message.from !== from || message.to !== this.#options.id)
      throw new BadHello('the sender of a message does not match the handshake')
    if (isApplicationMessage(message)) this.#options.told?.(from, message.body.bytes)
    else this.#options.receive(message)
  }

  /** The timer runs only while a peer is connected. */
  #scheduleKeepalives(): void {
    if (this.#inboundPeers.size > 0)
      this.#keepaliveTimer ??= this.#options.clock.after(KEEPALIVE_MS, () => this.#sendKeepalives())
  }

  #sendKeepalives(): void {
    const keepaliveFrame = frame(new Uint8Array(0))
    // Only peers that completed the handshake get keepalives, because the first frame must be the handshake response.
    for (const socket of this.#inboundPeers.keys()) if (socket.writableLength === 0) socket.write(keepaliveFrame)
    this.#keepaliveTimer = null
    this.#scheduleKeepalives()
  }

  /** @deprecated Use `setMembers`. */
  follow(members: readonly Member[]): void {
    this.setMembers(members)
  }

  /** @deprecated Use `sendToApplication`. */
  tell(to: NodeId, bytes: Uint8Array): boolean {
    return this.sendToApplication(to, bytes)
  }

  /** @deprecated Use `connectToApplication`. */
  visit(to: NodeId): Promise<Socket> {
    return this.connectToApplication(to)
  }

  /** @deprecated Use `handshake`. */
  meet(address: string): Promise<HandshakeResponse> {
    return this.handshake(address)
  }
}

function isApplicationMessage(message: NodeMessage | ApplicationMessage): message is ApplicationMessage {
  return message.body.kind === 'program'
}

class BadHello extends Error {
  override readonly name = 'BadHello'
}

/** Whether the peer sent invalid data, which only closes the connection. Other errors are bugs and crash the node. */
function isBadInput(error: unknown): boolean {
  return error instanceof Error && ['BadHello', 'BadMessage', 'FrameTooLarge'].includes(error.name)
}
