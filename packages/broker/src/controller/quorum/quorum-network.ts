// The connections to the other members of the metadata quorum, for Raft messages and RPCs.

import type { Clock, Prng } from '@streambus/base'
import type { Member, NodeMessage } from '@streambus/raft/embedded'
import { type Caller, type HandshakeResponse, type Socket, type Sockets, TcpTransport } from '@streambus/raft/network'
import type { QuorumTrafficReporter } from '../../replica/replication-reporter.ts'
import { PeerCalls, type PeerCallsOptions, type PeerId } from '../../rpc/peer-calls.ts'
import { describeCaller, expectedNodeId } from './discovery.ts'
import { isLost } from './lost-voters.ts'
import type { QuorumListener } from './metadata-quorum.ts'

/**
 * How long this process counts as a duplicate after a peer reports that another process has the same member id. Longer
 * than the reconnect backoff.
 */
const DUPLICATE_REJECTION_MS = 2_000
/** The maximum size of `callers`. A few addresses suffice, because they are used only to rejoin the cluster. */
const CALLERS_MAX = 16
/** For this long after creating its cluster, a single broker stops if another cluster expects it as a member. */
const NEW_CLUSTER_MS = 24 * 3_600_000

export interface QuorumNetworkOptions extends Pick<PeerCallsOptions, 'handle'> {
  readonly clusterId: string
  readonly id: PeerId
  readonly clock: Clock
  readonly prng: Prng
  readonly sockets: Sockets
  readonly reporter: { readonly quorum: QuorumTrafficReporter }
  /** The `host:port` to bind. An empty host binds all interfaces. `advertised` overrides it for other brokers. */
  readonly listen: string
  readonly advertised?: string | undefined
  /** Responds to the handshake of a broker that is not a member yet. */
  readonly onHandshake: (request: string) => string
  /**
   * The directory ids of the voters that `cluster.voters.lost` has declared lost. These voters are ignored and, once
   * out of the quorum, rejected.
   */
  readonly lostVoters: ReadonlySet<string>
  /** Called on split brain, when this broker runs apart from its original cluster. `problem` includes the remedy. */
  readonly onSecondCluster: (problem: string) => void
  /** The wall time at which this broker created its cluster on an empty disk. Null or undefined if unknown. */
  readonly clusterCreatedMs?: number | null
  /** Called when another cluster expects its member at this address, but this broker keeps running on its own data. */
  readonly onForeignCaller?: (problem: string) => void
  /** Another broker has opened a connection with `connect`. */
  readonly onConnection: (brokerId: number, socket: Socket, service?: string) => void
  /** The peer's process has exited. */
  readonly onPeerExited: (id: PeerId) => void
}

export class QuorumNetwork {
  readonly calls: PeerCalls
  readonly #options: QuorumNetworkOptions
  readonly #transport: TcpTransport
  readonly #traffic: QuorumTraffic
  readonly #lastContact = new Map<PeerId, number | 'gone'>()
  /** When each disconnected peer lost its connection. */
  readonly #disconnectedSinceMs = new Map<PeerId, number>()
  /** When each peer first and last rejected this process as a duplicate of another process with the same member id. */
  readonly #duplicateRejections = new Map<PeerId, { readonly sinceMs: number; readonly lastMs: number }>()
  /** Addresses at which members have responded. They override the addresses stored in the quorum. */
  readonly #discoveredAddresses = new Map<PeerId, string>()
  /** The addresses of members that connect to this broker and expect a member id that it no longer has. */
  readonly callers = new Set<string>()
  #members: readonly Member[] = []
  #listener: QuorumListener | null = null
  #isMember = false
  #address = ''

  constructor(options: QuorumNetworkOptions) {
    const { clock } = options
    this.#options = options
    this.#traffic = new QuorumTraffic(clock, options.reporter.quorum)
    this.calls = new PeerCalls({
      clock,
      firstId: options.prng.u32(),
      send: (to, bytes) => this.#transport.sendToApplication(to, bytes),
      handle: options.handle
    })
    this.#transport = this.#createTransport()
  }

  #createTransport(): TcpTransport {
    const options = this.#options
    const { clock } = options
    return new TcpTransport({
      cluster: options.clusterId,
      id: options.id,
      incarnation: Buffer.from(options.prng.bytes(8)).toString('hex'),
      advertised: options.advertised,
      clock,
      sockets: options.sockets,
      isNew: () => !this.#isMember,
      greeting: options.onHandshake,
      receive: message => {
        if (isLost(options.lostVoters, message.from)) return
        // An exited process may have sent this message. Only a new connection shows that the peer has restarted.
        if (this.lastContactOf(message.from) !== 'gone') this.#lastContact.set(message.from, clock.monotonicMs())
        this.#traffic.onReceived(message)
        this.#listener?.receive(message)
      },
      told: (from, bytes) => {
        if (!isLost(options.lostVoters, from)) this.calls.receive(from, bytes)
      },
      visited: (from, socket, service) => options.onConnection(Number.parseInt(from, 10), socket, service),
      connected: id => {
        this.#lastContact.set(id, clock.monotonicMs())
        this.#disconnectedSinceMs.delete(id)
        this.#duplicateRejections.delete(id)
        this.#traffic.onConnected(id)
        this.#listener?.peerConnected(id)
      },
      alive: id => void this.#lastContact.set(id, clock.monotonicMs()),
      lost: id => void this.#disconnectedSinceMs.set(id, clock.monotonicMs()),
      gone: id => {
        this.#lastContact.set(id, 'gone')
        this.calls.onPeerExited(id)
        this.#listener?.peerGone(id)
        options.onPeerExited(id)
      },
      refusedAsCopy: id => {
        const lastMs = clock.monotonicMs()
        const previousRejection = this.#duplicateRejections.get(id)
        // Reset `sinceMs` if the last rejection is old: this process may have been paused while the duplicate exited.
        const isContinued =
          previousRejection !== undefined && lastMs - previousRejection.lastMs < DUPLICATE_REJECTION_MS
        this.#duplicateRejections.set(id, { sinceMs: isContinued ? previousRejection.sinceMs : lastMs, lastMs })
      },
      isLost: id =>
        isLost(options.lostVoters, id) && this.#members.length > 0 && !this.#members.some(each => each.id === id),
      refusedAsLost: ({ address }) => {
        const evidence = `this broker was named in cluster.voters.lost, and ${address} has continued without it`
        options.onSecondCluster(`${evidence}: move its data away, and start it with cluster.join=${address}`)
      },
      misdialed: caller => this.#onIdMismatch(caller)
    })
  }

  #onIdMismatch(caller: Caller): void {
    const { id, clusterId, clock, clusterCreatedMs = null, onSecondCluster, onForeignCaller } = this.#options
    if (expectedNodeId(caller) !== Number.parseInt(id, 10)) return
    if (this.#isMember && this.#members.length === 1) {
      const evidence = `${describeCaller(caller)}, but this broker is a cluster of its own, as after a disk loss`
      const remedy = `to rejoin, move its data away and start it with cluster.join=${caller.address}`
      // Stop this broker only if it created its cluster recently. A broker of an older or restored cluster may merely
      // have reused an address of the other cluster.
      const isNewCluster = clusterCreatedMs !== null && Math.abs(clock.wallMs() - clusterCreatedMs) < NEW_CLUSTER_MS
      const report = isNewCluster ? onSecondCluster : onForeignCaller
      report?.(`${evidence}: ${remedy}; to keep it separate, change cluster.listener`)
    } else if (caller.cluster === clusterId && this.callers.size < CALLERS_MAX) this.callers.add(caller.address)
  }

  /** Whether the first attempt to connect to some member is still in progress. */
  get isDialing(): boolean {
    return this.#transport.isDialing
  }

  /** The advertised address; '' before `listen`. */
  get address(): string {
    return this.#address
  }

  /** The address that a peer advertises, or null if the peer is not connected. */
  addressOf(id: PeerId): string | null {
    return id === this.#options.id ? this.#address : this.#transport.addressOf(id)
  }

  /** Rejects if the address is in use. */
  async listen(isAnyPort = false): Promise<void> {
    const { listen } = this.#options
    this.#address = await this.#transport.listen(isAnyPort ? listen.replace(/:\d+$/, ':0') : listen)
  }

  stopListening(): void {
    this.#transport.stopListening()
    this.#address = ''
  }

  attach(listener: QuorumListener): void {
    this.#listener = listener
  }

  send(message: NodeMessage): void {
    this.#traffic.onSent(message)
    this.#transport.send(message)
  }

  /** Keeps connections to `members` open. */
  follow(members: readonly Member[]): void {
    this.#members = members
    this.#isMember = members.some(({ id }) => id === this.#options.id)
    this.#transport.setMembers(
      members.map(({ id, address }) => ({ id, address: this.#discoveredAddresses.get(id) ?? address }))
    )
  }

  /** Records that a member responds at this address. */
  updateAddress({ id, address }: Member): void {
    if (this.#discoveredAddresses.get(id) === address) return
    this.#discoveredAddresses.set(id, address)
    this.follow(this.#members)
  }

  /** Opens a connection to another broker, by default for Kafka requests. Rejects if it is unreachable. */
  connect(id: PeerId, service?: string): Promise<Socket> {
    return this.#transport.connectToApplication(id, service)
  }

  /** The monotonic time of the last contact with a member, `gone` if it has exited since, or null if there was none. */
  lastContactOf(id: PeerId): number | 'gone' | null {
    return this.#lastContact.get(id) ?? null
  }

  /** The monotonic time at which a member disconnected. Null if it is connected, or never was. */
  lostSinceMs(id: PeerId): number | null {
    return this.#disconnectedSinceMs.get(id) ?? null
  }

  /**
   * How long a member has been connected to another process with this broker's id, or null if no member is. After a
   * restart, the previous process counts as a duplicate until its connections are detected as closed.
   */
  duplicateDetectedMs(): number | null {
    const nowMs = this.#options.clock.monotonicMs()
    const recentRejections = [...this.#duplicateRejections.values()].filter(
      ({ lastMs }) => nowMs - lastMs < DUPLICATE_REJECTION_MS
    )
    return recentRejections.length === 0
      ? null
      : Math.max(...recentRejections.map(({ sinceMs, lastMs }) => lastMs - sinceMs))
  }

  /** Performs a handshake with an address. Rejects if there is no response, or one from another cluster. */
  handshake(address: string): Promise<HandshakeResponse> {
    return this.#transport.handshake(address)
  }

  close(): void {
    this.calls.close()
    this.#transport.close()
  }
}

/** Counts Raft messages and measures the round-trip time of the leader's heartbeats. */
export class QuorumTraffic {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #reporter: QuorumTrafficReporter
  /** When the oldest heartbeat without a response was sent. */
  readonly #pendingSinceMs = new Map<PeerId, number>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, reporter: QuorumTrafficReporter) {
    this.#clock = clock
    this.#reporter = reporter
  }

  onSent({ to, body: { kind } }: NodeMessage): void {
    this.#reporter.message(kind, 'out')
    if (kind !== 'heartbeat') return
    if (this.#pendingSinceMs.has(to)) this.#reporter.peerSilent(nodeIdOf(to))
    else this.#pendingSinceMs.set(to, this.#clock.monotonicMs())
  }

  onReceived({ from, body: { kind } }: NodeMessage): void {
    this.#reporter.message(kind, 'in')
    // Another member is the leader, so this broker's heartbeats get no more responses.
    if (kind === 'heartbeat') this.#pendingSinceMs.clear()
    const sentMs = this.#pendingSinceMs.get(from)
    if (kind !== 'heartbeat-result' || sentMs === undefined) return
    this.#pendingSinceMs.delete(from)
    this.#reporter.peerResponded(nodeIdOf(from), this.#clock.monotonicMs() - sentMs)
  }

  /** Forgets the pending heartbeat, which may have been lost with the earlier connection. */
  onConnected(id: PeerId): void {
    this.#pendingSinceMs.delete(id)
  }
}

function nodeIdOf(id: PeerId): number {
  return Number.parseInt(id, 10)
}
