// Linearizable reads (ReadIndex): each waits until the leader has confirmed its leadership after the request.

export interface ReadAnswer {
  readonly id: number
  /** The read may be served once this index is applied. Null if this node lost leadership; the caller must retry. */
  readonly index: number | null
}

/** Batches reads: one heartbeat round confirms all reads queued before it began. Later reads share the next round. */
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

  /** Starts a round. `index` is the commit index before the round's first heartbeat is sent. */
  begin(round: number, index: number): void {
    this.#asked = { ids: this.#waiting, round, index }
    this.#waiting = []
  }

  /** Removes and returns the reads that are confirmed now that a majority has acknowledged `round`. */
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
