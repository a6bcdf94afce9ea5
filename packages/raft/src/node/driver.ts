// Executes the actions that the Raft core requests (`Ready`) in a safe order, and retries membership changes.

import type { Clock, Prng } from '@streambus/base'
import { backoffMs, sleep } from '@streambus/base/wait'
import type { Entry, Membership, NodeId, SnapshotInfo } from '../core/entry.ts'
import type { MembershipChange } from '../core/membership.ts'
import type { RaftLimits } from '../core/options.ts'
import { Raft, type Ready, type Rejection, type Role, type StoredState } from '../core/raft.ts'
import {
  isTransfer,
  type NodeMessage,
  type RaftStorage,
  type SnapshotPiece,
  type SnapshotRequest,
  type StateMachine
} from './interfaces.ts'
import { type Outcome, PendingRequests } from './pending-requests.ts'
import { SnapshotFetch } from './snapshot-fetch.ts'

/** A node's role, its term, and the leader that it knows. */
export interface RoleState {
  readonly role: Role
  readonly term: number
  readonly leader: NodeId | null
}

export interface DriverOptions<Result> {
  readonly id: NodeId
  readonly stored: StoredState
  readonly storage: RaftStorage
  readonly machine: StateMachine<Result>
  readonly prng: Prng
  readonly limits?: Partial<RaftLimits>
  /** A snapshot is taken when the entries after the last snapshot exceed this size. */
  readonly snapshotAfterBytes: number
  /** How many entries covered by a snapshot stay in memory, so that a slightly lagging follower needs no snapshot. */
  readonly keepEntries: number
  send(message: NodeMessage): void
  /** Called when this node is leader and has applied all entries of earlier terms, so that its state is current. */
  readonly onLeading?: (term: number) => void
  /** Called when this node loses leadership. A new leader may already have committed entries. */
  readonly onDeposed?: () => void
  /** Called when the membership changes. */
  readonly onMembership?: (membership: Membership) => void
  /** Called when the role, term or leader changes. */
  readonly onStanding?: (state: RoleState) => void
  /** Called for each snapshot chunk sent to a follower. */
  readonly onPieceSent?: (to: NodeId, piece: SnapshotPiece) => void
  /** Schedules the core's pending actions, to batch the events of one event loop turn. Default: run immediately. */
  readonly defer?: (run: () => void) => void
}

export class Driver<Result> {
  readonly raft: Raft
  /** Without the stored entries, which a snapshot must free. */
  readonly #options: Omit<DriverOptions<Result>, 'stored'>
  readonly #snapshotFetch: SnapshotFetch
  readonly #pendingRequests = new PendingRequests<Result>()
  #isScheduled = false
  #isStopped = false
  #isSaving = false
  /** The log size when the last snapshot failed for lack of disk space. */
  #bytesAtFailure = 0
  #wasRecovering: boolean
  #wasLeader = false
  #isLeading = false
  #membership: Membership | null = null
  #roleState: RoleState = { role: 'follower', term: -1, leader: null }

  /** The state machine must already be restored from `stored.snapshot`. */
  constructor({ stored, ...options }: DriverOptions<Result>) {
    this.#options = options
    this.raft = new Raft({ ...options, stored })
    this.#wasRecovering = this.raft.isRecovering
    this.#snapshotFetch = new SnapshotFetch({
      storage: options.storage,
      send: (to, body) => options.send({ from: options.id, to, body }),
      onInstalled: (snapshot, pieces) => this.#onSnapshotInstalled(snapshot, pieces)
    })
    this.work()
  }

  /** Stops sending messages and applying entries, and fails all pending requests. */
  stop(): void {
    this.#isStopped = true
    this.#pendingRequests.failAll()
  }

  tick(): void {
    this.raft.tick()
    this.work()
  }

  receive(message: NodeMessage): void {
    if (!isTransfer(message)) this.raft.step(message)
    else if (message.body.kind === 'snapshot-request') this.#sendPiece(message.from, message.body)
    else this.#snapshotFetch.pieceReceived(message.body)
    this.work()
  }

  propose(command: Uint8Array, done: (outcome: Outcome<Result>) => void): void {
    const hasSpace = this.raft.role !== 'leader' || (this.#options.storage.reserve?.(command.length) ?? true)
    const position = hasSpace ? this.raft.propose(command) : 'no-room'
    if (typeof position === 'string') return done({ isDone: false, why: position })
    this.#pendingRequests.addProposal(position, done)
    this.work()
  }

  /** `done` is called when everything that was committed before this call has been applied here. */
  read(done: (outcome: Outcome<null>) => void): void {
    const id = this.#pendingRequests.nextReadId()
    const rejection = this.raft.read(id)
    if (rejection !== null) return done({ isDone: false, why: rejection })
    this.#pendingRequests.addRead(id, done)
    this.work()
  }

  peerConnected(id: NodeId): void {
    this.raft.peerConnected(id)
    this.work()
  }

  peerGone(id: NodeId): void {
    this.raft.peerGone(id)
    this.work()
  }

  /** Schedules the execution of the core's pending actions. Call it after any direct use of `raft`. */
  work(): void {
    if (this.#isScheduled || this.#isStopped) return
    this.#isScheduled = true
    const run = (): void => {
      try {
        for (let ready = this.#nextReady(); ready !== null; ready = this.#nextReady()) this.#execute(ready)
      } finally {
        this.#isScheduled = false
      }
    }
    if (this.#options.defer === undefined) run()
    else this.#options.defer(run)
  }

  #nextReady(): Ready | null {
    if (this.#isStopped) return null
    const ready = this.raft.takeReady()
    if (ready !== null) return ready
    // Run the change callbacks even without a Ready, because a node that has just started needs `onMembership` to
    // connect to its peers. A callback may propose a command, so check for a Ready again.
    this.#notifyChanges()
    return this.#isStopped ? null : this.raft.takeReady()
  }

  #execute({ write, messages, committed, reads, wantedSnapshot }: Ready): void {
    const { storage } = this.#options
    // Writes are issued in Ready order, and reported only after their fsync. The core relies on both.
    if (write !== null) storage.write(write, () => this.#onPersisted(write.sequence))
    for (const message of messages) this.#options.send(message)
    this.#notifyChanges()
    for (const entry of committed) this.#apply(entry)
    for (const read of reads) this.#pendingRequests.handleReadState(read)
    if (committed.length + reads.length > 0) this.#pendingRequests.completeReadsUpTo(this.raft.appliedIndex)
    if (wantedSnapshot !== null) this.#snapshotFetch.handleOffer(wantedSnapshot.from, wantedSnapshot.snapshot)
    if (committed.length > 0) this.#snapshotIfDue()
  }

  #onPersisted(sequence: number): void {
    if (this.#isStopped) return
    this.raft.persisted(sequence)
    this.work()
  }

  #notifyChanges(): void {
    const isLeader = this.raft.role === 'leader'
    if (this.#wasLeader && !isLeader) this.#handleStepDown()
    this.#wasLeader = isLeader
    if (this.#wasRecovering && !this.raft.isRecovering) this.#options.storage.recovered()
    this.#wasRecovering = this.raft.isRecovering
    const { membership, role, term, leader } = this.raft
    const { role: oldRole, term: oldTerm, leader: oldLeader } = this.#roleState
    if (role !== oldRole || term !== oldTerm || leader !== oldLeader) {
      this.#roleState = { role, term, leader }
      this.#options.onStanding?.(this.#roleState)
    }
    if (membership !== this.#membership) this.#options.onMembership?.(membership)
    this.#membership = membership
  }

  #handleStepDown(): void {
    this.#pendingRequests.failProposals()
    if (this.#isLeading) this.#options.onDeposed?.()
    this.#isLeading = false
  }

  #apply(entry: Entry): void {
    const result = entry.kind === 'command' ? this.#options.machine.apply(entry.command, entry) : null
    this.#pendingRequests.entryApplied(entry, result as Result)
    if (entry.kind === 'leader' && entry.term === this.raft.term && this.raft.role === 'leader') {
      this.#isLeading = true
      this.#options.onLeading?.(entry.term)
    }
  }

  #snapshotIfDue(): void {
    const { snapshotAfterBytes, storage } = this.#options
    const isRequired = storage.lacksSnapshot === true && this.#bytesAtFailure === 0
    const exceedsThreshold = this.raft.bytesSinceSnapshot - this.#bytesAtFailure > snapshotAfterBytes
    if (!this.#isSaving && (isRequired || exceedsThreshold)) this.takeSnapshot()
  }

  /** Takes a snapshot, unless one is in progress or nothing was applied since the last one. */
  takeSnapshot(): void {
    if (this.#isSaving) return
    const { storage, machine, keepEntries } = this.#options
    const snapshot = this.raft.describeSnapshot()
    if (snapshot === this.raft.snapshot) return
    this.#isSaving = true
    storage.saveSnapshot(snapshot, machine.snapshot(), isSaved => {
      this.#isSaving = false
      this.#bytesAtFailure = isSaved ? 0 : this.raft.bytesSinceSnapshot
      if (!isSaved || this.#isStopped) return
      // Compact only after the snapshot is verified, because until then the log is the only copy of the state.
      this.raft.snapshotTaken(snapshot, keepEntries)
      storage.dropPrefix(Math.min(snapshot.index, this.raft.log.firstIndex - 1))
      this.work()
    })
  }

  #onSnapshotInstalled(snapshot: SnapshotInfo, pieces: readonly Uint8Array[]): void {
    if (this.#isStopped) return
    if (this.raft.snapshotInstalled(snapshot)) {
      this.#options.machine.restore(pieces)
      this.#pendingRequests.failProposals()
    }
    this.work()
  }

  #sendPiece(to: NodeId, { snapshot, piece }: SnapshotRequest): void {
    this.#options.storage.readPiece(snapshot, piece, storedPiece => {
      // If the snapshot no longer exists, the next heartbeat offers the current one.
      if (storedPiece === null || this.#isStopped) return
      const body = { kind: 'snapshot-piece', snapshot, piece, ...storedPiece } as const
      this.#options.send({ from: this.#options.id, to, body })
      this.#options.onPieceSent?.(to, body)
    })
  }
}

const RETRY_MS_MAX = 50
/** Rejections that a quick retry can resolve. Excludes `not-caught-up`, because a learner may lag indefinitely. */
const TRANSIENT_REJECTIONS: ReadonlySet<Rejection> = new Set(['change-pending', 'not-ready', 'busy'])

/**
 * Resolves with null once the change is committed, or with the reason for its rejection. `unknown` means that this node
 * lost leadership or stopped, and the change may still be committed.
 */
export async function changeMembers(
  driver: Pick<Driver<unknown>, 'raft' | 'work'>,
  change: MembershipChange,
  clock: Clock,
  isStopped: () => boolean = () => false
): Promise<Rejection | 'unknown' | null> {
  const { raft } = driver
  let pauseCount = 0
  // A change usually commits within one round trip, so the first pauses are short.
  const pause = (): Promise<void> => sleep(clock, backoffMs(pauseCount++, RETRY_MS_MAX))
  for (;;) {
    const outcome = raft.changeMembership(change)
    driver.work()
    if (typeof outcome !== 'string') {
      const isPending = (): boolean => raft.commitIndex < outcome.index && raft.term === outcome.term
      while (isPending() && raft.role === 'leader' && !isStopped()) await pause()
      // A later leader may have committed another entry at that index.
      const isInLog = raft.term === outcome.term || raft.log.termAt(outcome.index) === outcome.term
      return isInLog && raft.commitIndex >= outcome.index ? null : 'unknown'
    }
    if (!TRANSIENT_REJECTIONS.has(outcome)) return outcome
    await pause()
    if (isStopped()) return 'not-leader'
  }
}
