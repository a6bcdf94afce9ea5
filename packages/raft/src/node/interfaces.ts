// The interfaces that a node depends on: state machine, storage and transport.
import type { Write } from '../core/durability.ts'
import type { NodeId, Position, SnapshotInfo } from '../core/entry.ts'
import type { Message } from '../core/messages.ts'

/**
 * The replicated state machine. Every member applies the same commands in the same order, so it must be deterministic:
 * it may not depend on the time, on randomness or on the host.
 */
export interface StateMachine<Result = unknown> {
  /** Applies a committed command. The node that proposed it returns the result to its caller. Must not throw. */
  apply(command: Uint8Array, position: Position): Result
  /**
   * The whole state as it is now, in pieces (the Raft paper's chunks) of at most a few hundred kilobytes. They are read
   * over several turns of the event loop, while further commands are applied.
   */
  snapshot(): Iterable<Uint8Array>
  /** Replaces the whole state with the snapshot in `pieces`. */
  restore(pieces: readonly Uint8Array[]): void
}

/** Requests one chunk of a snapshot. The follower fetches them in order, so it can resume after an interruption. */
export interface SnapshotRequest {
  readonly kind: 'snapshot-request'
  readonly snapshot: Position
  readonly piece: number
}

export interface SnapshotPiece {
  readonly kind: 'snapshot-piece'
  readonly snapshot: Position
  readonly piece: number
  readonly pieceCount: number
  readonly bytes: Uint8Array
}

/** A message of a snapshot transfer. The driver handles it, not the core. */
export interface TransferMessage {
  readonly from: NodeId
  readonly to: NodeId
  readonly body: SnapshotRequest | SnapshotPiece
}

export type NodeMessage = Message | TransferMessage

/** An opaque message between the host applications of two nodes. It may be lost. */
export interface ApplicationMessage {
  readonly from: NodeId
  readonly to: NodeId
  readonly body: { readonly kind: 'program'; readonly bytes: Uint8Array }
}

export function isTransfer(message: NodeMessage): message is TransferMessage {
  return message.body.kind === 'snapshot-request' || message.body.kind === 'snapshot-piece'
}

/** A node's stable storage. Callbacks are always asynchronous. Disk errors are fatal to the node. */
export interface RaftStorage {
  /**
   * Preallocates disk space for an entry with a command of this size. Returns false if the disk is full. Without this
   * method, a full disk is fatal.
   */
  reserve?(commandBytes: number): boolean
  /** Performs writes in call order. Calls `onDurable` after an fsync that covers this write. */
  write(write: Write, onDurable: () => void): void
  /**
   * Persists that a leader has resent the entries that this node lost, so that a restart does not suspend voting again.
   */
  recovered(): void
  /** True if a second snapshot is needed for redundancy. The driver then takes one, however short the log is. */
  readonly lacksSnapshot?: boolean
  /** Calls `done(true)` once the snapshot is durable and was read back. After `done(false)`, nothing has changed. */
  saveSnapshot(snapshot: SnapshotInfo, pieces: Iterable<Uint8Array>, done: (isSaved: boolean) => void): void
  /** Allows the storage to delete the entries up to `index`. */
  dropPrefix(index: number): void
  /** Reads one chunk of a snapshot. `done` receives null if the chunk no longer exists or is unreadable. */
  readPiece(snapshot: Position, piece: number, done: (storedPiece: FoundPiece | null) => void): void
  /** The number of consecutive chunks of this snapshot that were already received. */
  receivedCount(snapshot: Position): number
  /** Stores a received snapshot chunk. Any other partly received snapshot may be discarded. */
  receivePiece(snapshot: Position, piece: number, bytes: Uint8Array): void
  /** Completes a snapshot transfer. `done` receives the durable, verified chunks, or null if they must be refetched. */
  completeReceived(
    snapshot: SnapshotInfo,
    pieceCount: number,
    done: (pieces: readonly Uint8Array[] | null) => void
  ): void
}

/** A stored snapshot chunk. For an empty snapshot, `bytes` is empty and `pieceCount` is 0. */
export interface FoundPiece {
  readonly bytes: Uint8Array
  readonly pieceCount: number
}
