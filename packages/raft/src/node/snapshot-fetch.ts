// Fetches a snapshot from the leader in pieces (the Raft paper's chunks), and resumes after an interruption.
import { isSamePosition, type NodeId, type SnapshotInfo } from '../core/entry.ts'
import type { RaftStorage, SnapshotPiece, TransferMessage } from './interfaces.ts'

interface FetchState {
  readonly snapshot: SnapshotInfo
  from: NodeId
  /** The number of the requested piece. A response with any other piece is a duplicate. */
  requestedPiece: number
  /** Whether a chunk has arrived since the leader's last `SnapshotOffer`. If not, a request or response was lost. */
  hasProgressed: boolean
  isCompleting: boolean
}

export interface SnapshotFetchOptions {
  readonly storage: RaftStorage
  send(to: NodeId, body: TransferMessage['body']): void
  /** Called when the snapshot is durable on this node. */
  onInstalled(snapshot: SnapshotInfo, pieces: readonly Uint8Array[]): void
}

export class SnapshotFetch {
  readonly #options: SnapshotFetchOptions
  #fetch: FetchState | null = null

  constructor(options: SnapshotFetchOptions) {
    this.#options = options
  }

  /** Starts or retries a fetch. The leader repeats its offer with each heartbeat, so retries need no timer. */
  handleOffer(from: NodeId, snapshot: SnapshotInfo): void {
    const fetch = this.#fetch
    if (fetch === null || !isSamePosition(fetch.snapshot, snapshot)) {
      if (fetch?.isCompleting === true) return
      // Resume by requesting the last stored chunk again. It may be the snapshot's final chunk, and the follower learns
      // the chunk count only from a response.
      const requestedPiece = Math.max(0, this.#options.storage.receivedCount(snapshot) - 1)
      this.#fetch = { snapshot, from, requestedPiece, hasProgressed: false, isCompleting: false }
      this.#requestPiece(this.#fetch)
      return
    }
    const isStuck = !fetch.hasProgressed || fetch.from !== from
    fetch.from = from
    fetch.hasProgressed = false
    if (isStuck && !fetch.isCompleting) this.#requestPiece(fetch)
  }

  pieceReceived({ snapshot, piece, pieceCount, bytes }: SnapshotPiece): void {
    const fetch = this.#fetch
    const { storage } = this.#options
    if (fetch === null || fetch.isCompleting || !isSamePosition(fetch.snapshot, snapshot)) return
    if (piece !== fetch.requestedPiece) return
    // The snapshot of an empty state has no pieces.
    if (pieceCount > 0 && piece === storage.receivedCount(snapshot)) storage.receivePiece(snapshot, piece, bytes)
    fetch.hasProgressed = true
    fetch.requestedPiece = piece + 1
    if (fetch.requestedPiece < pieceCount) return this.#requestPiece(fetch)
    fetch.isCompleting = true
    storage.completeReceived(fetch.snapshot, pieceCount, pieces => {
      this.#fetch = null
      // A corrupt snapshot is fetched again when the leader sends its next `SnapshotOffer`.
      if (pieces !== null) this.#options.onInstalled(fetch.snapshot, pieces)
    })
  }

  #requestPiece({ from, snapshot, requestedPiece }: FetchState): void {
    const { index, term } = snapshot
    this.#options.send(from, { kind: 'snapshot-request', snapshot: { index, term }, piece: requestedPiece })
  }
}
