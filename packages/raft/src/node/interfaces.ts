// The interfaces that a node depends on: state machine, storage and transport.
import type { Write } from '../core/durability.ts'
import type { NodeId, Position, SnapshotInfo } from '../core/entry.ts'
import type { Message } from '../core/messages.ts'

/**
 * What the log is for. Every member applies the same commands in the same order, so that the result may depend on
 * nothing else: not on the time, not on chance, not on this machine.
 */
export interface StateMachine<Result = unknown> {
  /** What it returns goes to whoever proposed the command, on the node where it was proposed. Must not throw. */
  apply(command: Uint8Array, position: Position): Result
  /**
   * The whole state as it is now, in pieces of at most a few hundred kilobytes. They are read over several turns of the
   * event loop, while further commands are applied.
   */
  snapshot(): Iterable<Uint8Array>
  /** Forgets everything and takes the state from these pieces. */
  restore(pieces: readonly Uint8Array[]): void
}

/** A follower asks for one piece after the other, so that a transfer goes on where it was interrupted. */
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

/** What nodes say to each other beside the messages of the core. */
export interface TransferMessage {
  readonly from: NodeId
  readonly to: NodeId
  readonly body: SnapshotRequest | SnapshotPiece
}

export type NodeMessage = Message | TransferMessage

/** What the program on one node says to the program on another. It may be lost. */
export interface ProgramMessage {
  readonly from: NodeId
  readonly to: NodeId
  readonly body: { readonly kind: 'program'; readonly bytes: Uint8Array }
}

export function isTransfer(message: NodeMessage): message is TransferMessage {
  return message.body.kind === 'snapshot-request' || message.body.kind === 'snapshot-piece'
}

/** Callbacks are never called before the call that they were given to has returned. Errors of the disk end the node. */
export interface RaftStorage {
  /**
   * Makes sure that an entry with a command of this size can be written later, whatever else fills the disk. False:
   * there is no room. Default: a disk that is full ends the node.
   */
  reserve?(commandBytes: number): boolean
  /** Writes arrive in order; `durable` is called when a sync that began after this one has ended. */
  write(write: Write, durable: () => void): void
  /** A leader has filled the log again: this node may vote after its next start, too. */
  recovered(): void
  /** Something depends on a single snapshot: another one is to be taken soon, however short the log is. */
  readonly lacksSnapshot?: boolean
  /** `done` when the snapshot is durable and has been read back; false: it is not, and nothing has changed. */
  saveSnapshot(snapshot: SnapshotInfo, pieces: Iterable<Uint8Array>, done: (isSaved: boolean) => void): void
  /** Entries up to `index` are no longer needed. */
  dropPrefix(index: number): void
  /** Null: there is no such piece here any more, or it cannot be read. */
  readPiece(snapshot: Position, piece: number, done: (found: FoundPiece | null) => void): void
  /** How many pieces of a snapshot from elsewhere are here already, from the first one on. */
  receivedCount(snapshot: Position): number
  /** Another snapshot that was being received may be forgotten. */
  receivePiece(snapshot: Position, piece: number, bytes: Uint8Array): void
  /** All pieces are here. `done` gets them when they are durable and whole; null: they have to be fetched again. */
  completeReceived(
    snapshot: SnapshotInfo,
    pieceCount: number,
    done: (pieces: readonly Uint8Array[] | null) => void
  ): void
}

/** A piece of a snapshot. An empty snapshot has no bytes and the count 0. */
export interface FoundPiece {
  readonly bytes: Uint8Array
  readonly pieceCount: number
}
