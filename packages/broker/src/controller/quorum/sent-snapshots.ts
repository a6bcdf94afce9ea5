// Derives the size and duration of snapshot transfers from the chunks sent to each member.
import type { Clock } from '@streambus/base'
import type { NodeId, SnapshotPiece } from '@streambus/raft/embedded'

interface Sending {
  readonly snapshot: string
  readonly sinceMs: number
  bytes: number
  /** The next new chunk. A retransmitted chunk counts once. */
  next: number
}

export class SentSnapshots {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #onSent: (durationMs: number, bytes: number) => void
  readonly #sendings = new Map<NodeId, Sending>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, onSent: (durationMs: number, bytes: number) => void) {
    this.#clock = clock
    this.#onSent = onSent
  }

  noticed(to: NodeId, { snapshot: { index, term }, piece, pieceCount, bytes }: SnapshotPiece): void {
    const snapshot = `${index}/${term}`
    const nowMs = this.#clock.monotonicMs()
    let sending = this.#sendings.get(to)
    if (sending?.snapshot !== snapshot) {
      // The member may have received the first chunks from another leader.
      sending = { snapshot, sinceMs: nowMs, bytes: 0, next: piece }
      this.#sendings.set(to, sending)
    }
    if (piece < sending.next) return
    sending.next = piece + 1
    sending.bytes += bytes.length
    if (sending.next >= pieceCount) this.#onSent(nowMs - sending.sinceMs, sending.bytes)
  }
}
