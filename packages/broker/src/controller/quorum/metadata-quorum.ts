// This broker's member of the metadata quorum: its Raft log, vote and snapshots.

import { type Clock, type Disk, DiskError, microtask, type Prng } from '@streambus/base'
import { type PeriodicTask, type PeriodicTasks, sleep } from '@streambus/base/scheduling'
import {
  type BootstrapState,
  changeMembers,
  DiskStorage,
  Driver,
  type Member,
  type Membership,
  type MembershipChange,
  type NodeId,
  type NodeMessage,
  type OpenedStorage,
  type Outcome,
  type Role,
  type SnapshotReporter,
  type StateMachine
} from '@streambus/raft/embedded'
import { LogCorrupt, type LogReporter, type OpenFiles } from '@streambus/storage-log'
import { chunksOf, type MetadataRecord, NewerMetadata, RecordCodec } from '../../metadata/records.ts'
import type { PeerId } from '../../rpc/peer-calls.ts'
import { readLegacyMetadata, withRemedy } from './legacy-metadata.ts'
import { withoutLostVoters } from './lost-voters.ts'
import { raftIdentity } from './meta-properties.ts'
import type { MetadataLocation } from './metadata-location.ts'
import {
  type LeaderChangeListener,
  type MetadataFollower,
  type MetadataStream,
  ProposalRefused
} from './metadata-stream.ts'
import { QuorumObserver, type QuorumObserverReporter, SnapshotTransferTracker } from './quorum-watch.ts'

/** Kept small, because the log after the last snapshot is read at each startup and stays in memory. */
const SNAPSHOT_AFTER_BYTES = 1024 * 1024
/** Must fit a broker's failover, which is one entry with 230 to 300 bytes for each of up to 100,000 partitions. */
const ENTRY_BYTES_MAX = 48 * 1024 * 1024
/** The entry size limit at protocol version 0, whose brokers exit if an entry does not fit in one log segment. */
const VERSION_0_ENTRY_BYTES_MAX = 16 * 1024 * 1024 - 1024
const TICK_MS = 50
/** A leader without other members has no heartbeat to send and no election to time. */
const SOLE_LEADER_TICK_MS = 250
const TRANSFER_TIMEOUT_MS = 1_000
const TRANSFER_POLL_MS = 5

/** Receives the peers' messages and connection events. */
export type QuorumListener = Pick<Driver<void>, 'receive' | 'peerConnected' | 'peerGone'>

/** The transport to the other members. */
export interface MemberNetwork {
  /** This broker's advertised address. */
  readonly address: string
  attach(listener: QuorumListener): void
  send(message: NodeMessage): void
  /** Called when the membership changes. */
  follow(members: readonly Member[]): void
}

export interface MetadataQuorumOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly prng: Prng
  readonly home: MetadataLocation
  readonly nodeId: number
  readonly clusterId: string
  /** The id of the log directory that holds the metadata. With a new disk, a broker is a new member (KIP-853). */
  readonly directoryId: string
  readonly reporter: LogReporter
  /** The open-file cache that the metadata log shares with the partitions. Default: one of its own. */
  readonly openFiles?: OpenFiles
  readonly quorumReporter?: QuorumReporter
  /** Frees space on a full disk by deleting the ballast file, which exists for that purpose. False if there is none. */
  readonly makeRoom?: () => boolean
  /** Reports corruption that was repaired from a redundant copy. */
  readonly onDamage?: (description: string) => void
  readonly onFatal: (error: DiskError) => void
  /** The transport to the other members. Without one, the quorum can have no other members. */
  readonly network?: MemberNetwork | null
  /** Whether a new broker waits to be added to an existing cluster. By default it creates a cluster. */
  readonly isJoining?: boolean
  /** The current protocol version of the cluster. Default: 0. */
  readonly protocolVersion?: () => number
  /** The directory ids of permanently lost members, from cluster.voters.lost. */
  readonly lostVoters?: ReadonlySet<string>
}

/** Receives the quorum's events. Durations are in milliseconds. */
export interface QuorumReporter extends QuorumObserverReporter {
  /** This broker has become the quorum leader. */
  elected(): void
  /** A snapshot was written, sent to another member, or loaded. */
  snapshot(op: 'write' | 'send' | 'load', durationMs: number, bytes: number): void
  /** The disk had no space for a snapshot. The log keeps growing until a snapshot succeeds. */
  snapshotFailed(error: Error): void
}

/** Identifies a member by node id and directory id, so a broker with a new disk is a new member (KIP-853). */
export interface QuorumMember {
  readonly nodeId: number
  readonly directoryId: string
}

export interface QuorumStatus {
  readonly role: Role
  readonly term: number
  /** The quorum leader; null if there is none, or this broker does not know it. */
  readonly leader: QuorumMember | null
  readonly voters: readonly QuorumMember[]
  /** Members that replicate the log but do not vote. */
  readonly learners: readonly QuorumMember[]
  readonly commitIndex: number
  /** The last applied index. It also counts Raft's own entries: election no-ops and membership changes. */
  readonly appliedIndex: number
  readonly lastIndex: number
  /** Entries after the last snapshot. */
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

interface RaftInstance {
  readonly storage: DiskStorage
  readonly driver: Driver<void>
}

/** A single broker is a quorum of one. It has the same log, but needs neither a port nor timers. */
export class MetadataQuorum implements MetadataStream {
  readonly #options: MetadataQuorumOptions
  readonly #codec = new RecordCodec()
  #instance: RaftInstance | null = null
  #tickTask: PeriodicTask | null = null
  #pendingCount = 0
  #isClosed = false
  #hasRemovedLostVoters = false

  constructor(options: MetadataQuorumOptions) {
    this.#options = options
  }

  /**
   * Resolves when `follower` has all committed records or, if there are other members, when messages can be received.
   * Rejects with LogCorrupt, naming the file and a remedy, if data is missing that no other member has.
   */
  async start({ follower, decider }: { follower: MetadataFollower; decider: LeaderChangeListener }): Promise<void> {
    const { disk, home, prng, quorumReporter, network = null, lostVoters: lost = new Set() } = this.#options
    const openedStorage = await this.#open()
    this.#throwIfLost(openedStorage)
    const own = { id: openedStorage.identity.id, address: network?.address ?? '' }
    const stored = await withoutLostVoters({ ...openedStorage, disk, directory: home.directory, own, lost })
    this.#hasRemovedLostVoters = stored !== openedStorage.stored
    const startup = Promise.withResolvers<void>()
    let isStarted = false
    const machine = this.#stateMachine(follower, error => {
      this.#instance?.driver.stop()
      if (isStarted) this.#reportFatal(error)
      else startup.reject(error)
    })
    this.#loadSnapshot(openedStorage.stored.snapshot.index, openedStorage.pieces, follower)
    const observer = quorumReporter === undefined ? null : new QuorumObserver(this.#options.clock, quorumReporter)
    const sentSnapshots = new SnapshotTransferTracker(this.#options.clock, (...args) =>
      quorumReporter?.snapshot('send', ...args)
    )
    const driver = new Driver<void>({
      id: openedStorage.identity.id,
      stored,
      storage: openedStorage.storage,
      machine,
      prng,
      snapshotAfterBytes: SNAPSHOT_AFTER_BYTES,
      keepEntries: 0,
      limits: { commandBytesMax: ENTRY_BYTES_MAX },
      send: message => network?.send(message),
      onLeading(term) {
        quorumReporter?.elected()
        decider.onLeading(term)
        startup.resolve()
      },
      onDeposed: () => decider.onDeposed(),
      onStanding: state => observer?.onStateChange(state),
      onPieceSent: (to, chunk) => sentSnapshots.onChunkSent(to, chunk),
      ...(network !== null && {
        // Batches all messages of a network packet into one write.
        defer: microtask,
        onMembership: ({ voters, learners }) => network.follow([...voters, ...learners])
      })
    })
    this.#instance = { storage: openedStorage.storage, driver }
    if (network === null) this.#throwIfHasPeers()
    network?.attach(driver)
    if (network !== null) this.#startTicks(observer)
    const isSoleLeader = isSoleMember(driver.raft.membership, openedStorage.identity.id) && !driver.raft.isRecovering
    if (network === null || isSoleLeader) await startup.promise
    isStarted = true
    // Remove the format 1 log only now: until the migrated state was durable, it was the only copy of the metadata.
    home.removeLegacy()
  }

  /** Changes the quorum's membership; only on its leader. Resolves when the change is committed. */
  async changeMembers(change: MembershipChange): Promise<void> {
    if (this.#instance === null) throw proposalError('not-leader')
    const rejection = await changeMembers(this.#instance.driver, change, this.#options.clock, () => this.#isClosed)
    if (rejection !== null) throw proposalError(rejection)
  }

  /**
   * Raft's ReadIndex: resolves when all entries committed before the call are applied. Rejects with ProposalRefused
   * unless this broker is the leader.
   */
  async confirm(): Promise<void> {
    if (this.#instance === null) throw proposalError('not-leader')
    const { driver } = this.#instance
    const outcome = await new Promise<Outcome<null>>(resolve => driver.read(resolve))
    if (!outcome.isDone) throw proposalError(outcome.why)
  }

  /** Transfers Raft leadership to another voter, if any. Resolves when this broker has stepped down, or on timeout. */
  async transferLeadership(): Promise<void> {
    const { driver } = this.#instance ?? {}
    if (driver?.raft.role !== 'leader' || driver.raft.transferLeadership() !== null) return
    driver.work()
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + TRANSFER_TIMEOUT_MS
    while (driver.raft.role === 'leader' && clock.monotonicMs() < untilMs) {
      await sleep(clock, TRANSFER_POLL_MS)
    }
  }

  /** Voters and learners. */
  get members(): readonly Member[] {
    const { voters, learners } = this.#instance?.driver.raft.membership ?? { voters: [], learners: [] }
    return [...voters, ...learners]
  }

  get status(): QuorumStatus {
    if (this.#instance === null) return NOT_STARTED
    const { role, term, leader, membership, commitIndex, appliedIndex, log, snapshot } = this.#instance.driver.raft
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

  /** Whether the disk is too full for the next entry of the metadata log. */
  get isOutOfSpace(): boolean {
    return this.#instance?.storage.isOutOfSpace === true
  }

  /** Whether this broker removed all other voters as lost during this startup. */
  get hasRemovedLostVoters(): boolean {
    return this.#hasRemovedLostVoters
  }

  /** A member's match index, or −1 if it is unknown. Only the leader knows those of other members. */
  lastIndexOf({ nodeId, directoryId }: QuorumMember): number {
    const { raft } = this.#instance?.driver ?? {}
    const id = `${nodeId}-${directoryId}`
    return raft?.id === id ? raft.log.lastIndex : (raft?.progressOf(id)?.matchIndex ?? -1)
  }

  get directory(): string {
    return this.#options.home.directory
  }

  /** The underlying log; null before `start`. */
  get files(): DiskStorage['log'] | null {
    return this.#instance?.storage.log ?? null
  }

  /** Whether this broker leads a quorum that has no other voter or learner. */
  get isSoleLeader(): boolean {
    const raft = this.#instance?.driver.raft
    return raft?.role === 'leader' && isSoleMember(raft.membership, raft.id)
  }

  async propose(records: readonly MetadataRecord[]): Promise<void> {
    if (this.#instance === null) throw new ProposalRefused('NOT_CONTROLLER', 'the metadata log is not open')
    const { driver } = this.#instance
    const command = this.#codec.encodeAll(records)
    const isVersion0 = (this.#options.protocolVersion?.() ?? 0) === 0
    if (isVersion0 && command.length > VERSION_0_ENTRY_BYTES_MAX) throw proposalError('too-large')
    this.#pendingCount++
    try {
      const outcome = await new Promise<Outcome<void>>(resolve => {
        driver.propose(command, resolve)
      })
      if (!outcome.isDone) throw proposalError(outcome.why)
    } finally {
      this.#pendingCount--
    }
  }

  /** An unclean close writes nothing, like a crash. */
  async close(isClean: boolean): Promise<void> {
    this.#isClosed = true
    if (this.#instance === null) return
    const { driver, storage } = this.#instance
    this.#tickTask?.stop()
    driver.stop()
    if (isClean) await storage.close()
    else storage.closeUnclean()
  }

  #startTicks(observer: QuorumObserver | null): void {
    const intervalMs = (): number => (this.isSoleLeader ? SOLE_LEADER_TICK_MS : TICK_MS)
    this.#tickTask = this.#options.tasks.repeat({ name: 'raft', isCritical: true, intervalMs }, () => {
      this.#instance?.driver.tick()
      observer?.tick()
    })
  }

  async #open(): Promise<OpenedStorage> {
    const { home, quorumReporter, isJoining = false } = this.#options
    const identity = raftIdentity(this.#options)
    try {
      const onFatal = (error: Error): void => this.#reportFatal(error)
      const snapshotReporter: SnapshotReporter = {
        saved: (bytes, durationMs) => quorumReporter?.snapshot('write', durationMs, bytes),
        failed: error => quorumReporter?.snapshotFailed(error)
      }
      const founding = isJoining ? undefined : (): BootstrapState => this.#initialState()
      const options = { ...this.#options, directory: home.directory, identity, founding, onFatal, snapshotReporter }
      return await DiskStorage.open(options)
    } catch (error) {
      throw withRemedy(home.directory, error)
    }
  }

  /** Rejects a cluster member without an inter-broker listener, which could neither elect a leader nor replicate. */
  #throwIfHasPeers(): void {
    const otherBrokerIds = this.members.map(({ id }) => memberOf(id).nodeId).filter(id => id !== this.#options.nodeId)
    if (otherBrokerIds.length === 0) return
    throw new Error(
      `it belongs to a cluster with broker ${otherBrokerIds.join(', ')}, but has no inter-broker listener: set ` +
        'cluster.listener. If clients must authenticate, brokers must too, with cluster.ssl.ca.location and ' +
        'cluster.ssl.ca.key.location set to the same files on every broker'
    )
  }

  /**
   * Throws if the metadata log is lost. Partition directories with an empty metadata log prove the loss, because a
   * partition is recorded in that log before its directory is created. A cluster member fetches the log again instead,
   * and opens no partition until it has caught up.
   */
  #throwIfLost({ storage, stored, pieces }: OpenedStorage): void {
    const { home, network = null, isJoining = false } = this.#options
    const isRecovering = stored.recoverTo !== null
    // With no entries and no voters, this broker must belong to a cluster: a single broker would have recorded itself
    // as the only voter.
    const hasNoQuorum = stored.entries.length === 0 && stored.snapshot.membership.voters.length === 0
    if (network !== null && (isJoining || isRecovering || hasNoQuorum)) return
    try {
      if (stored.entries.length === 0 && pieces.length === 0) home.throwIfHasPartitions()
      if (isRecovering)
        throw new Error(`${home.directory} lacks entries that only other brokers have: set cluster.listener`)
    } catch (error) {
      storage.closeUnclean()
      throw error
    }
  }

  #reportFatal(error: Error): void {
    const { home, onFatal } = this.#options
    const { message } = error
    const details = { code: 'EIO', operation: 'read', path: home.directory, cause: error, message }
    onFatal(error instanceof DiskError ? error : new DiskError(details))
  }

  /** The cluster's initial state: empty, or migrated from a log of format 1. */
  #initialState(): BootstrapState {
    const { home } = this.#options
    home.throwIfJoining()
    const legacyMetadata = home.former === null ? null : readLegacyMetadata(home.former, this.#options)
    if (legacyMetadata === null) home.throwIfHasPartitions()
    const { records, ...at } = legacyMetadata ?? { records: [], index: 1, term: 1 }
    return { commands: [...this.#encodeChunks(records)], at }
  }

  #stateMachine(follower: MetadataFollower, fail: (error: Error) => void): StateMachine<void> {
    return {
      apply: (command, { index }) => {
        try {
          follower.onCommitted({ index, records: this.#codec.decodeAll(command) })
        } catch (error) {
          if (error instanceof NewerMetadata) return fail(error)
          const reason = `entry ${index} cannot be decoded: ${(error as Error).message}`
          const path = `${this.#options.home.directory}/log`
          const corruptionError = new LogCorrupt({ path, position: 0, reason, quarantined: null })
          fail(withRemedy(this.#options.home.directory, corruptionError) as Error)
        }
      },
      snapshot: () => this.#encodeChunks([...follower.records()]),
      restore: chunks => {
        this.#loadSnapshot(this.#instance?.driver.raft.snapshot.index ?? 0, chunks, follower)
      }
    }
  }

  /** Encodes lazily, so that other work can run between the chunks. */
  *#encodeChunks(records: readonly MetadataRecord[]): Generator<Uint8Array, void> {
    for (const chunk of chunksOf(records)) yield this.#codec.encodeAll(chunk)
  }

  #loadSnapshot(index: number, chunks: readonly Uint8Array[], follower: MetadataFollower): void {
    const { clock, quorumReporter } = this.#options
    const startMs = clock.monotonicMs()
    follower.onSnapshot({ index, records: chunks.flatMap(chunk => this.#codec.decodeAll(chunk)) })
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    quorumReporter?.snapshot('load', clock.monotonicMs() - startMs, bytes)
  }
}

function isSoleMember({ voters, learners }: Membership, id: NodeId): boolean {
  return voters.length === 1 && learners.length === 0 && voters[0]?.id === id
}

function memberOf(id: NodeId): QuorumMember {
  const separatorIndex = id.indexOf('-')
  return { nodeId: Number(id.slice(0, separatorIndex)), directoryId: id.slice(separatorIndex + 1) }
}

function proposalError(reason: (Outcome<void> & { isDone: false })['why']): ProposalRefused {
  if (reason === 'no-room') {
    return new ProposalRefused('KAFKA_STORAGE_ERROR', 'the disk with the metadata is full; free space and retry')
  }
  if (reason === 'busy' || reason === 'too-large') {
    return new ProposalRefused('KAFKA_STORAGE_ERROR', `the metadata log cannot accept this proposal (${reason})`)
  }
  return new ProposalRefused('NOT_CONTROLLER', `this broker is not the active controller (${reason})`)
}

/** Builds the id under which a broker takes part in the metadata quorum. */
export function peerIdOf({ nodeId, directoryId }: QuorumMember): PeerId {
  return `${nodeId}-${directoryId}`
}
