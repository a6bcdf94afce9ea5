// The connections to the other members of the metadata's quorum: for its algorithm, and for questions between brokers.
import type { Clock, Prng } from '@streambus/base'
import type { Member, NodeMessage } from '@streambus/raft/embedded'
import { type Socket, type Sockets, TcpTransport, type Welcome } from '@streambus/raft/network'
import { isLost } from '../controller/lost-voters.ts'
import type { QuorumTrafficProbe } from '../partition/replication-probe.ts'
import { PeerCalls, type PeerCallsOptions, type PeerId } from './peer-calls.ts'
import { QuorumTraffic } from './quorum-traffic.ts'

/** Longer than a member is not asked again. */
const REFUSED_MS = 2_000

export interface QuorumNetworkOptions extends Pick<PeerCallsOptions, 'answer'> {
  readonly clusterId: string
  readonly id: PeerId
  readonly clock: Clock
  readonly prng: Prng
  readonly sockets: Sockets
  readonly probe: { readonly quorum: QuorumTrafficProbe }
  /** `host:port`, without a host on every interface, and what others are told instead. */
  readonly listen: string
  readonly advertised?: string | undefined
  /** Answers who does not belong to the cluster yet. */
  readonly greeting: (question: string) => string
  /** Whoever comes from one of these log directories was given up, and is not listened to. */
  readonly lostVoters: ReadonlySet<string>
  /** Another broker wants to send requests, as clients do. */
  readonly visited: (brokerId: number, socket: Socket) => void
  /** Its process has ended. */
  readonly gone: (id: PeerId) => void
}

/** What hears of the others; the driver of the algorithm is one. */
export interface QuorumListener {
  receive(message: NodeMessage): void
  peerConnected(id: PeerId): void
  peerGone(id: PeerId): void
}

export class QuorumNetwork {
  readonly calls: PeerCalls
  readonly #options: QuorumNetworkOptions
  readonly #transport: TcpTransport
  readonly #traffic: QuorumTraffic
  readonly #heard = new Map<PeerId, number | 'gone'>()
  /** When a connection ended that was not made again. */
  readonly #lost = new Map<PeerId, number>()
  /** Since when, and until when, a member has refused this process because it is connected to another one like it. */
  readonly #refused = new Map<PeerId, { readonly sinceMs: number; readonly lastMs: number }>()
  /** Addresses at which members have answered, whatever the others know. */
  readonly #found = new Map<PeerId, string>()
  #members: readonly Member[] = []
  #listener: QuorumListener | null = null
  #isMember = false
  #address = ''

  constructor(options: QuorumNetworkOptions) {
    const { clock } = options
    this.#options = options
    this.#traffic = new QuorumTraffic(clock, options.probe.quorum)
    this.calls = new PeerCalls({
      clock,
      firstId: options.prng.u32(),
      tell: (to, bytes) => this.#transport.tell(to, bytes),
      answer: options.answer
    })
    this.#transport = new TcpTransport({
      cluster: options.clusterId,
      id: options.id,
      incarnation: Buffer.from(options.prng.bytes(8)).toString('hex'),
      advertised: options.advertised,
      clock,
      sockets: options.sockets,
      isNew: () => !this.#isMember,
      greeting: options.greeting,
      receive: message => {
        if (isLost(options.lostVoters, message.from)) return
        this.#heard.set(message.from, clock.monotonicMs())
        this.#traffic.received(message)
        this.#listener?.receive(message)
      },
      told: (from, bytes) => {
        if (!isLost(options.lostVoters, from)) this.calls.told(from, bytes)
      },
      visited: (from, socket) => options.visited(Number.parseInt(from, 10), socket),
      connected: id => {
        this.#heard.set(id, clock.monotonicMs())
        this.#lost.delete(id)
        this.#refused.delete(id)
        this.#traffic.connected(id)
        this.#listener?.peerConnected(id)
      },
      alive: id => void this.#heard.set(id, clock.monotonicMs()),
      lost: id => void this.#lost.set(id, clock.monotonicMs()),
      gone: id => {
        this.#heard.set(id, 'gone')
        this.calls.gone(id)
        this.#listener?.peerGone(id)
        options.gone(id)
      },
      refusedAsCopy: id => {
        const lastMs = clock.monotonicMs()
        this.#refused.set(id, { sinceMs: this.#refused.get(id)?.sinceMs ?? lastMs, lastMs })
      }
    })
  }

  /** Where others reach this broker; '' before `listen`. */
  get address(): string {
    return this.#address
  }

  /** Where a broker that is connected here says that it is reached; null: it is not connected. */
  addressOf(id: PeerId): string | null {
    return id === this.#options.id ? this.#address : this.#transport.addressOf(id)
  }

  /** Rejects when the address is taken. */
  async listen(isAnyPort = false): Promise<void> {
    const { listen } = this.#options
    this.#address = await this.#transport.listen(isAnyPort ? listen.replace(/:\d+$/, ':0') : listen)
  }

  /** Others cannot reach this broker any more. */
  stopListening(): void {
    this.#transport.stopListening()
    this.#address = ''
  }

  attach(listener: QuorumListener): void {
    this.#listener = listener
  }

  send(message: NodeMessage): void {
    this.#traffic.sent(message)
    this.#transport.send(message)
  }

  /** Keeps connections to these. */
  follow(members: readonly Member[]): void {
    this.#members = members
    this.#isMember = members.some(({ id }) => id === this.#options.id)
    this.#transport.follow(members.map(({ id, address }) => ({ id, address: this.#found.get(id) ?? address })))
  }

  /** A broker answers at this address. */
  found({ id, address }: Member): void {
    if (this.#found.get(id) === address) return
    this.#found.set(id, address)
    this.follow(this.#members)
  }

  /** A connection to the requests of another broker. Rejects when there is none now. */
  visit(id: PeerId): Promise<Socket> {
    return this.#transport.visit(id)
  }

  /** Monotonic time of the last word from a member; `gone`: its process has ended since. Null: there was none yet. */
  lastWordOf(id: PeerId): number | 'gone' | null {
    return this.#heard.get(id) ?? null
  }

  /** Monotonic time at which the connection to a member ended; null: it has one, or never had. */
  lostSinceMs(id: PeerId): number | null {
    return this.#lost.get(id) ?? null
  }

  /**
   * So long a member has been connected to another process that is this broker, too. Null: none is. The process before
   * this one is taken for it until the end of its connections has been noticed.
   */
  takenForCopyMs(): number | null {
    const nowMs = this.#options.clock.monotonicMs()
    const now = [...this.#refused.values()].filter(({ lastMs }) => nowMs - lastMs < REFUSED_MS)
    return now.length === 0 ? null : Math.max(...now.map(({ sinceMs, lastMs }) => lastMs - sinceMs))
  }

  /** Who is at an address. Rejects when nobody answers, or a member of another cluster does. */
  meet(address: string): Promise<Welcome> {
    return this.#transport.meet(address)
  }

  close(): void {
    this.calls.close()
    this.#transport.close()
  }
}
