// Fetches a snapshot from the leader in pieces, and resumes after an interruption.
import type { NodeId, Position, SnapshotInfo } from '../core/entry.ts'
import type { RaftStorage, SnapshotPiece, TransferMessage } from './interfaces.ts'

interface Fetch {
  readonly snapshot: SnapshotInfo
  from: NodeId
  /** Any other piece is an answer that came twice. */
  asked: number
  /** Since the last offer: without one, a request or its answer was lost. */
  hasMoved: boolean
  isCompleting: boolean
}

export interface SnapshotFetchOptions {
  readonly storage: RaftStorage
  send(to: NodeId, body: TransferMessage['body']): void
  /** The snapshot is durable here. */
  installed(snapshot: SnapshotInfo, pieces: readonly Uint8Array[]): void
}

export class SnapshotFetch {
  readonly #options: SnapshotFetchOptions
  #fetch: Fetch | null = null

  constructor(options: SnapshotFetchOptions) {
    this.#options = options
  }

  /** The leader repeats its offer as long as the follower needs it, so that nothing here has a timer. */
  offered(from: NodeId, snapshot: SnapshotInfo): void {
    const fetch = this.#fetch
    if (fetch === null || !isSame(fetch.snapshot, snapshot)) {
      if (fetch?.isCompleting === true) return
      // The last piece that is here comes once more: it may have been the last of all, and says so.
      const asked = Math.max(0, this.#options.storage.receivedCount(snapshot) - 1)
      this.#fetch = { snapshot, from, asked, hasMoved: false, isCompleting: false }
      this.#ask(this.#fetch)
      return
    }
    const isStuck = !fetch.hasMoved || fetch.from !== from
    fetch.from = from
    fetch.hasMoved = false
    if (isStuck && !fetch.isCompleting) this.#ask(fetch)
  }

  pieceReceived({ snapshot, piece, pieceCount, bytes }: SnapshotPiece): void {
    const fetch = this.#fetch
    const { storage } = this.#options
    if (fetch === null || fetch.isCompleting || !isSame(fetch.snapshot, snapshot)) return
    if (piece !== fetch.asked) return
    // The snapshot of an empty state has none.
    if (pieceCount > 0 && piece === storage.receivedCount(snapshot)) storage.receivePiece(snapshot, piece, bytes)
    fetch.hasMoved = true
    fetch.asked = piece + 1
    if (fetch.asked < pieceCount) return this.#ask(fetch)
    fetch.isCompleting = true
    storage.completeReceived(fetch.snapshot, pieceCount, pieces => {
      this.#fetch = null
      // What was damaged on the way is fetched again at the next offer.
      if (pieces !== null) this.#options.installed(fetch.snapshot, pieces)
    })
  }

  #ask({ from, snapshot, asked }: Fetch): void {
    const { index, term } = snapshot
    this.#options.send(from, { kind: 'snapshot-request', snapshot: { index, term }, piece: asked })
  }
}

function isSame(a: Position, b: Position): boolean {
  return a.index === b.index && a.term === b.term
}
