// Linearizable reads (ReadIndex): each waits until the leader has confirmed its leadership after the request.

export interface ReadAnswer {
  readonly id: number
  /** What has been applied up to this index answers the read. Null: this node does not lead any more; ask again. */
  readonly index: number | null
}

/** One round of heartbeats confirms all reads that were there when it began; the next ones share the next round. */
export class PendingReads {
  #waiting: number[] = []
  #asked: { readonly ids: readonly number[]; readonly round: number; readonly index: number } | null = null

  get count(): number {
    return this.#waiting.length + (this.#asked?.ids.length ?? 0)
  }

  get isRoundWanted(): boolean {
    return this.#asked === null && this.#waiting.length > 0
  }

  add(id: number): void {
    this.#waiting.push(id)
  }

  /** `index`: the commit index now, before the first heartbeat of `round` leaves. */
  begin(round: number, index: number): void {
    this.#asked = { ids: this.#waiting, round, index }
    this.#waiting = []
  }

  /** A majority has answered `round` or a later one. */
  confirmed(round: number): ReadAnswer[] {
    if (this.#asked === null || this.#asked.round > round) return []
    const { ids, index } = this.#asked
    this.#asked = null
    return ids.map(id => ({ id, index }))
  }

  refuseAll(): ReadAnswer[] {
    const ids = [...(this.#asked?.ids ?? []), ...this.#waiting]
    this.#asked = null
    this.#waiting = []
    return ids.map(id => ({ id, index: null }))
  }
}
