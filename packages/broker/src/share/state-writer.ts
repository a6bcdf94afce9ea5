// Writes the changes of one share partition to its coordinator, with one write in flight.
import type { DataAccessError } from '../partition-access/partition-access.ts'
import type { SharePartitionId, ShareProgress, ShareWrite } from '../rpc/share-state.ts'
import type { DeliveryState } from './delivery-state.ts'
import type { StateStore } from './state-client.ts'

export interface StateWriterOptions {
  readonly id: SharePartitionId
  readonly ownerId: string
  readonly leaderEpoch: number
  readonly delivery: DeliveryState
  readonly store: StateStore
  readonly stored: ShareProgress
  readonly writeBytesMax: () => number
  /** Called after each write. An error is final, because the state in memory may be ahead of the stored state. */
  readonly onWritten: (error: DataAccessError | null) => void
}

type Commit = PromiseWithResolvers<DataAccessError | null>

export class StateWriter {
  readonly #options: StateWriterOptions
  #progress: ShareProgress
  #sequence = 0
  /** The commit that will cover all changes made since the last write. */
  #nextCommit: Commit | null = null
  #isWriting = false
  #failure: DataAccessError | null = null

  constructor(options: StateWriterOptions) {
    this.#options = options
    this.#progress = options.stored
  }

  get hasChanges(): boolean {
    const { delivery } = this.#options
    return delivery.table.changedPages > 0 || delivery.nextOffset !== this.#progress.nextOffset
  }

  /**
   * Resolves with null when all changes so far are committed. It writes even without changes, and so proves that no
   * other leader had loaded the state at the time of the call.
   */
  commit(): Promise<DataAccessError | null> {
    if (this.#failure !== null) return Promise.resolve(this.#failure)
    const { promise } = (this.#nextCommit ??= Promise.withResolvers())
    if (!this.#isWriting) void this.#run()
    return promise
  }

  async #run(): Promise<void> {
    const { store, onWritten } = this.#options
    this.#isWriting = true
    while (this.#nextCommit !== null && this.#failure === null) {
      const inFlightWrite: { commit: Commit | null } = { commit: null }
      this.#failure = await store.write(() => {
        const write = this.#buildWrite()
        if (!this.hasChanges) [inFlightWrite.commit, this.#nextCommit] = [this.#nextCommit, null]
        return write
      })
      inFlightWrite.commit?.resolve(this.#failure)
      onWritten(this.#failure)
    }
    this.#nextCommit?.resolve(this.#failure)
    this.#isWriting = false
  }

  /**
   * Advances the stored `nextOffset` only in the write that has the last dirty page. Otherwise a reload would treat the
   * records of unwritten pages as finished.
   */
  #buildWrite(): ShareWrite {
    const { id, ownerId, leaderEpoch, delivery, writeBytesMax } = this.#options
    const { table } = delivery
    const pages = table.takeChanges(writeBytesMax(), Buffer.byteLength(id.groupId))
    if (table.changedPages === 0) {
      const { startOffset, nextOffset } = delivery
      this.#progress = { startOffset, nextOffset, unfinishedCount: table.size, leaderEpoch }
    }
    return { ...id, ownerId, sequence: ++this.#sequence, progress: this.#progress, pages }
  }
}
