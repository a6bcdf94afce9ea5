// This broker's member of the quorum that agrees on the metadata: its log, its vote and its snapshots.
import { type Clock, type Disk, DiskError, type Prng, type Timer } from '@streambus/base'
import {
  changeMembers,
  DiskStorage,
  Driver,
  type Founding,
  type Member,
  type Membership,
  type MembershipChange,
  type NodeId,
  type NodeMessage,
  type OpenedStorage,
  type Outcome,
  type Role,
  type SnapshotProbe,
  type StateMachine
} from '@streambus/raft/embedded'
import { LogCorrupt, type LogProbe } from '@streambus/storage-log'
import { type MetadataRecord, NewerMetadata, RecordCodec } from '../metadata/records.ts'
import { readFormerMetadata } from './former-metadata.ts'
import { withoutLostVoters } from './lost-voters.ts'
import type { MetadataHome } from './metadata-home.ts'
import { withTheWayOut } from './metadata-replay.ts'
import { type MetadataDecider, type MetadataFollower, type MetadataStream, ProposalRefused } from './metadata-stream.ts'
import { QuorumWatch, type QuorumWatchProbe } from './quorum-watch.ts'
import { SentSnapshots } from './sent-snapshots.ts'

/** The log behind the last snapshot is read at each start, and is in memory. */
const SNAPSHOT_AFTER_BYTES = 1024 * 1024
/** A broker's failover is one entry, with 230 to 300 bytes for each of up to 100,000 partitions. */
const ENTRY_BYTES_MAX = 48 * 1024 * 1024
/** A release of protocol version 0 exits on an entry whose batch exceeds a segment of its metadata log. */
const VERSION_0_ENTRY_BYTES_MAX = 16 * 1024 * 1024 - 1024
const RECORDS_PER_PIECE = 1_000
const TICK_MS = 50
const HAND_OVER_MS_MAX = 1_000
const HAND_OVER_LOOK_MS = 5

/** The way to the other members. */
export interface MemberNetwork {
  /** Where others reach this broker. */
  readonly address: string
  attach(listener: Pick<Driver<void>, 'receive' | 'peerConnected' | 'peerGone'>): void
  send(message: NodeMessage): void
  /** These are the members now. */
  follow(members: readonly Member[]): void
}

export interface MetadataQuorumOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly home: MetadataHome
  readonly nodeId: number
  readonly clusterId: string
  /** Of the log directory that holds the metadata: with a new disk, a broker is another member (KIP-853). */
  readonly directoryId: string
  readonly probe: LogProbe
  readonly quorumProbe?: QuorumProbe
  /** The disk is full: gives up room that was kept for the metadata. False when there is none. */
  readonly makeRoom?: () => boolean
  /** Something is damaged, and everything it had is elsewhere. */
  readonly onDamage?: (what: string) => void
  readonly onFatal: (error: DiskError) => void
  /** Default: nobody else can be a member. */
  readonly network?: MemberNetwork | null
  /** A new broker waits to become a member of a cluster that exists. Default: it begins one. */
  readonly isJoining?: boolean
  /** The current protocol version of the cluster. Default: 0. */
  readonly protocolVersion?: () => number
  /** Ids of log directories of members that are lost for good [cluster.voters.lost]. */
  readonly lostVoters?: ReadonlySet<string>
}

/** What the quorum reports; durations in milliseconds. */
export interface QuorumProbe extends QuorumWatchProbe {
  /** This broker leads the metadata. */
  elected(): void
  /** `send`: to another member. */
  snapshot(op: 'write' | 'send' | 'load', durationMs: number, bytes: number): void
  /** There was no room for one. The log grows until there is. */
  snapshotFailed(error: Error): void
}

/** The disk is part of who it is: a broker with a new one is another member (KIP-853). */
export interface QuorumMember {
  readonly nodeId: number
  readonly directoryId: string
}

export interface QuorumStatus {
  readonly role: Role
  readonly term: number
  /** Null: there is none, or this broker does not know it. */
  readonly leader: QuorumMember | null
  readonly voters: readonly QuorumMember[]
  /** They follow the log without a vote. */
  readonly learners: readonly QuorumMember[]
  readonly commitIndex: number
  /** Counts Raft's own entries too: the no-op of each election, and membership changes. */
  readonly appliedIndex: number
  readonly lastIndex: number
  /** Entries behind the last snapshot. */
  readonly entryCount: number
  readonly snapshotIndex: number
  /** Proposals that are not committed yet. */
  readonly pendingCount: number
}

const NOT_STARTED: QuorumStatus = {
  role: 'follower',
  term: 0,
  leader: null,
  voters: [],
  learners: [],
  commitIndex: 0,
  appliedIndex: 0,
  lastIndex: 0,
  entryCount: 0,
  snapshotIndex: 0,
  pendingCount: 0
}

interface Running {
  readonly storage: DiskStorage
  readonly driver: Driver<void>
}

/**
 * A broker by itself is a quorum of one: the same log, but nobody to talk to and nothing to wait for, so that it needs
 * neither a port nor timers.
 */
export class MetadataQuorum implements MetadataStream {
  readonly #options: MetadataQuorumOptions
  readonly #codec = new RecordCodec()
  #running: Running | null = null
  #ticking: Timer | null = null
  #pendingCount = 0
  #hasGivenUp = false

  constructor(options: MetadataQuorumOptions) {
    this.#options = options
  }

  /**
   * Resolves when `follower` has everything that was committed before; where there are other members, or will be, as
   * soon as they are listened to. Throws LogCorrupt, with the file and the way out, when something is missing that
   * nobody else has.
   */
  async start({ follower, decider }: { follower: MetadataFollower; decider: MetadataDecider }): Promise<void> {
    const { home, prng, quorumProbe, network = null, lostVoters: lost = new Set() } = this.#options
    const opened = await this.#open()
    this.#refuseIfLost(opened)
    const own = { id: opened.identity.id, address: network?.address ?? '' }
    const stored = await withoutLostVoters({ ...opened, own, lost })
    this.#hasGivenUp = stored !== opened.stored
    const started = Promise.withResolvers<void>()
    let isStarted = false
    const machine = this.#machine(follower, error => {
      this.#running?.driver.stop()
      if (isStarted) this.#fatal(error)
      else started.reject(error)
    })
    this.#load(opened.stored.snapshot.index, opened.pieces, follower)
    const watch = quorumProbe === undefined ? null : new QuorumWatch(this.#options.clock, quorumProbe)
    const sent = new SentSnapshots(this.#options.clock, (...of) => quorumProbe?.snapshot('send', ...of))
    const driver = new Driver<void>({
      id: opened.identity.id,
      stored,
      storage: opened.storage,
      machine,
      prng,
      snapshotAfterBytes: SNAPSHOT_AFTER_BYTES,
      keepEntries: 0,
      limits: { commandBytesMax: ENTRY_BYTES_MAX },
      send: message => network?.send(message),
      onLeading(term) {
        quorumProbe?.elected()
        decider.onLeading(term)
        started.resolve()
      },
      onDeposed: () => decider.onDeposed(),
      onStanding: standing => watch?.noticed(standing),
      onPieceSent: (to, piece) => sent.noticed(to, piece),
      ...(network !== null && {
        // One write for all that a packet has brought.
        defer: queueMicrotask,
        onMembership: ({ voters, learners }) => network.follow([...voters, ...learners])
      })
    })
    this.#running = { storage: opened.storage, driver }
    if (network === null) this.#refuseWithoutOthers()
    network?.attach(driver)
    if (network !== null) this.#tick(watch)
    const leadsAlone = isAlone(driver.raft.membership, opened.identity.id) && !driver.raft.isRecovering
    if (network === null || leadsAlone) await started.promise
    isStarted = true
    // Not before: until now it was the only copy.
    home.removeFormer()
  }

  /** Changes who belongs to the quorum; only where the metadata are led. Resolves when it is committed. */
  async changeMembers(change: MembershipChange): Promise<void> {
    if (this.#running === null) throw refusalFor('not-leader')
    const refusal = await changeMembers(this.#running.driver, change, this.#options.clock)
    if (refusal !== null) throw refusalFor(refusal)
  }

  /**
   * Resolves when everything is applied here that was committed before the call, by whoever leads. Rejects with
   * ProposalRefused where the metadata are not led.
   */
  async confirm(): Promise<void> {
    if (this.#running === null) throw refusalFor('not-leader')
    const { driver } = this.#running
    const outcome = await new Promise<Outcome<null>>(resolve => driver.read(resolve))
    if (!outcome.isDone) throw refusalFor(outcome.why)
  }

  /** Another voter leads the metadata when this resolves, if there is one and it answers in time. */
  async handOver(): Promise<void> {
    const { driver } = this.#running ?? {}
    if (driver?.raft.role !== 'leader' || driver.raft.handOver() !== null) return
    driver.work()
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + HAND_OVER_MS_MAX
    while (driver.raft.role === 'leader' && clock.monotonicMs() < untilMs) {
      await new Promise<void>(resolve => void clock.after(HAND_OVER_LOOK_MS, resolve))
    }
  }

  /** With and without a vote. */
  get members(): readonly Member[] {
    const { voters, learners } = this.#running?.driver.raft.membership ?? { voters: [], learners: [] }
    return [...voters, ...learners]
  }

  get status(): QuorumStatus {
    if (this.#running === null) return NOT_STARTED
    const { role, term, leader, membership, commitIndex, appliedIndex, log, snapshot } = this.#running.driver.raft
    return {
      role,
      term,
      leader: leader === null ? null : memberOf(leader),
      voters: membership.voters.map(({ id }) => memberOf(id)),
      learners: membership.learners.map(({ id }) => memberOf(id)),
      commitIndex,
      appliedIndex,
      lastIndex: log.lastIndex,
      entryCount: log.lastIndex - snapshot.index,
      snapshotIndex: snapshot.index,
      pendingCount: this.#pendingCount
    }
  }

  /** At this start, all others that voted were given up. */
  get hasGivenUp(): boolean {
    return this.#hasGivenUp
  }

  /** Of the last entry that a member is known to have; −1: not known, as of others where another broker leads. */
  lastIndexOf({ nodeId, directoryId }: QuorumMember): number {
    const { raft } = this.#running?.driver ?? {}
    const id = `${nodeId}-${directoryId}`
    return raft?.id === id ? raft.log.lastIndex : (raft?.progressOf(id)?.matchIndex ?? -1)
  }

  get directory(): string {
    return this.#options.home.directory
  }

  /** The log as one among others; null before the start. */
  get files(): DiskStorage['log'] | null {
    return this.#running?.storage.log ?? null
  }

  async propose(records: readonly MetadataRecord[]): Promise<void> {
    if (this.#running === null) throw new ProposalRefused('NOT_CONTROLLER', 'the metadata log is not open')
    const { driver } = this.#running
    const command = this.#codec.encodeAll(records)
    const isVersion0 = (this.#options.protocolVersion?.() ?? 0) === 0
    if (isVersion0 && command.length > VERSION_0_ENTRY_BYTES_MAX) throw refusalFor('too-large')
    this.#pendingCount++
    try {
      const outcome = await new Promise<Outcome<void>>(resolve => {
        driver.propose(command, resolve)
      })
      if (!outcome.isDone) throw refusalFor(outcome.why)
    } finally {
      this.#pendingCount--
    }
  }

  /** Unclean: as after a crash, nothing is written any more. */
  async close(isClean: boolean): Promise<void> {
    if (this.#running === null) return
    const { driver, storage } = this.#running
    this.#ticking?.cancel()
    driver.stop()
    if (isClean) await storage.close()
    else storage.closeUnclean()
  }

  #tick(watch: QuorumWatch | null): void {
    this.#ticking = this.#options.clock.after(TICK_MS, () => {
      this.#running?.driver.tick()
      watch?.tick()
      this.#tick(watch)
    })
  }

  async #open(): Promise<OpenedStorage> {
    const { home, nodeId, clusterId, directoryId, quorumProbe, isJoining = false } = this.#options
    const identity = { cluster: clusterId, id: `${nodeId}-${directoryId}` }
    try {
      const onFatal = (error: Error): void => this.#fatal(error)
      const snapshotProbe: SnapshotProbe = {
        saved: (bytes, durationMs) => quorumProbe?.snapshot('write', durationMs, bytes),
        failed: error => quorumProbe?.snapshotFailed(error)
      }
      const founding = isJoining ? undefined : (): Founding => this.#founding()
      const options = { ...this.#options, directory: home.directory, identity, founding, onFatal, snapshotProbe }
      return await DiskStorage.open(options)
    } catch (error) {
      throw withTheWayOut(home.directory, error)
    }
  }

  /** Nobody can be elected without them, and nothing replicated. */
  #refuseWithoutOthers(): void {
    const others = this.members.map(({ id }) => memberOf(id).nodeId).filter(id => id !== this.#options.nodeId)
    if (others.length === 0) return
    throw new Error(
      `it belongs to a cluster with broker ${others.join(', ')}, and has no port for other brokers: set ` +
        'cluster.listener. Where clients have to say who they are, brokers do so with cluster.ssl.ca.location and ' +
        'cluster.ssl.ca.key.location, the same two files on each'
    )
  }

  /**
   * Partitions come after records about them: without any record, the log is not there any more. A member of a cluster
   * fetches it again, and opens no partition until it has caught up.
   */
  #refuseIfLost({ storage, stored, pieces }: OpenedStorage): void {
    const { home, network = null, isJoining = false } = this.#options
    const isRecovering = stored.recoverTo !== null
    if (network !== null && (isJoining || isRecovering)) return
    try {
      if (stored.entries.length === 0 && pieces.length === 0) home.refuseIfUsed()
      if (isRecovering)
        throw new Error(`${home.directory} lacks entries that only other brokers have: set cluster.listener`)
    } catch (error) {
      storage.closeUnclean()
      throw error
    }
  }

  #fatal(error: Error): void {
    const { home, onFatal } = this.#options
    const { message } = error
    const damage = { code: 'EIO', operation: 'read', path: home.directory, cause: error, message }
    onFatal(error instanceof DiskError ? error : new DiskError(damage))
  }

  /** The first state of the cluster: empty, or that of a log of format 1. */
  #founding(): Founding {
    const { home } = this.#options
    home.refuseIfJoining()
    const former = home.former === null ? null : readFormerMetadata(home.former, this.#options)
    if (former === null) home.refuseIfUsed()
    const { records, ...at } = former ?? { records: [], index: 1, term: 1 }
    return { commands: [...this.#pieces(records)], at }
  }

  #machine(follower: MetadataFollower, fail: (error: Error) => void): StateMachine<void> {
    return {
      apply: (command, { index }) => {
        try {
          follower.onCommitted({ index, records: this.#codec.decodeAll(command) })
        } catch (error) {
          if (error instanceof NewerMetadata) return fail(error)
          const reason = `entry ${index} cannot be understood: ${(error as Error).message}`
          const path = `${this.#options.home.directory}/log`
          const corrupt = new LogCorrupt({ path, position: 0, reason, quarantined: null })
          fail(withTheWayOut(this.#options.home.directory, corrupt) as Error)
        }
      },
      snapshot: () => this.#pieces([...follower.records()]),
      restore: pieces => {
        this.#load(this.#running?.driver.raft.snapshot.index ?? 0, pieces, follower)
      }
    }
  }

  /** Encoded one by one, while other things go on. */
  *#pieces(records: readonly MetadataRecord[]): Generator<Uint8Array, void> {
    for (let at = 0; at < records.length; at += RECORDS_PER_PIECE) {
      yield this.#codec.encodeAll(records.slice(at, at + RECORDS_PER_PIECE))
    }
  }

  #load(index: number, pieces: readonly Uint8Array[], follower: MetadataFollower): void {
    const { clock, quorumProbe } = this.#options
    const beganMs = clock.monotonicMs()
    follower.onSnapshot({ index, records: pieces.flatMap(piece => this.#codec.decodeAll(piece)) })
    const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0)
    quorumProbe?.snapshot('load', clock.monotonicMs() - beganMs, bytes)
  }
}

function isAlone({ voters, learners }: Membership, id: NodeId): boolean {
  return voters.length === 1 && learners.length === 0 && voters[0]?.id === id
}

function memberOf(id: NodeId): QuorumMember {
  const at = id.indexOf('-')
  return { nodeId: Number(id.slice(0, at)), directoryId: id.slice(at + 1) }
}

function refusalFor(why: (Outcome<void> & { isDone: false })['why']): ProposalRefused {
  if (why === 'no-room') {
    return new ProposalRefused('KAFKA_STORAGE_ERROR', 'the disk with the metadata is full; free space and retry')
  }
  if (why === 'busy' || why === 'too-large') {
    return new ProposalRefused('KAFKA_STORAGE_ERROR', `the metadata log takes no more at once (${why})`)
  }
  return new ProposalRefused('NOT_CONTROLLER', `this broker does not lead the metadata (${why})`)
}
