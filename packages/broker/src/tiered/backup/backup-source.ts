// Serves the RPCs with which the active controller takes a cut (a consistent restore point of the continuous backup).
// They pause transaction commits, read the partitions' end offsets, protect the records from retention and compaction,
// and upload them in packs (objects with batches of many partitions).
import type { Clock } from '@streambus/base'
import { slicedResult, waitAtMost } from '@streambus/base/scheduling'
import { isUnreadable } from '@streambus/storage-log'
import type { HoldKind } from '../../coordinator/transaction/commit-hold.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { BulkUploads } from '../bulk/bulk-uploads.ts'
import type { Stores } from '../stores.ts'
import { BackupHold } from './backup-hold.ts'
import { type PackedRange, type PackRange, writePacks } from './pack-writer.ts'

/** Limits how long taking a restore point may pause transaction commits, even if the controller crashes. */
export const CUT_HOLD: HoldKind = { holdMsMax: 2_000, drainMsMax: 500, allowsPendingMarkers: true }
/** The longest wait of `awaitPacking`, which must be shorter than the RPC timeout. */
const POLL_MS = 3_000
const SLICE_MS = 5

export type BackupRpcs = RpcHandlers<'holdForCut' | 'releaseForCut' | 'holdEnds' | 'startPacking' | 'awaitPacking'>

export interface EndQuery {
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: number
  /** The first offset that the object store lacks. Retention must keep the records from here on. */
  readonly keptOffset: number
  /** The leader epoch in which the backed-up offset ranges last matched the log; −1 if nothing is backed up. */
  readonly lastEpoch: number
  /** The producers whose commit markers are not replicated here yet. */
  readonly committingProducerIds: readonly number[]
}

export interface PartitionEnd {
  /** The log start offset that clients see. It is below `startOffset` if there are remote segments. */
  readonly clientStartOffset: number
  readonly startOffset: number
  /**
   * The high watermark, or the log end if an acknowledged record or a commit marker may lie above the high watermark.
   */
  readonly endOffset: number
  /** The high watermark. */
  readonly committedOffset: number
  /** The end offset of `lastEpoch` in this log; −1 if unknown. */
  readonly lastEpochEndOffset: number
  readonly purgedOffset: number
  /** The end of the last offset range that the log has lost; 0 if there is none. */
  readonly lostOffset: number
  readonly sizeBytes: number
  /** The ids in `committingProducerIds` whose commit marker is not in the log. Undefined if there are none. */
  readonly unmarkedProducerIds?: readonly number[] | undefined
}

export interface BackupSourceOptions {
  readonly clock: Clock
  readonly bulk: BulkUploads
  readonly stores: Pick<Stores, 'own'>
  readonly partitions: Pick<ReplicaManager, 'leaderById' | 'nameOf'>
  readonly transactions: () => Pick<Transactions, 'hold' | 'loadedShards' | 'markers'>
}

export class BackupSource implements BackupRpcs {
  readonly #options: BackupSourceOptions
  /** The latest upload round. Only one runs at a time, which bounds the memory. */
  #latestRound: { readonly id: string; readonly result: Promise<readonly PackedRange[]> } | null = null

  constructor(options: BackupSourceOptions) {
    this.#options = options
  }

  /** Pauses transaction commits. Resolves with the loaded coordinator partitions and the commits that lack markers. */
  readonly holdForCut: BackupRpcs['holdForCut'] = async attemptId => {
    const transactions = this.#options.transactions()
    const shards = transactions.loadedShards()
    const result = await transactions.hold.begin(attemptId, CUT_HOLD)
    if (result === 'held' && transactions.loadedShards().length !== shards.length) {
      transactions.hold.release(attemptId)
      throw retriableError('a transaction coordinator was loaded or unloaded')
    }
    if (result === 'held') return { shards, pendingCommits: transactions.markers.pendingCommits }
    throw retriableError(
      result === 'busy' ? 'an earlier attempt still holds commits' : '`streambus backup` holds commits'
    )
  }

  /** Resumes transaction commits. Returns false if the pause had already expired. */
  readonly releaseForCut: BackupRpcs['releaseForCut'] = async attemptId =>
    this.#options.transactions().hold.release(attemptId)

  readonly holdEnds: BackupRpcs['holdEnds'] = (attemptId, queries) =>
    slicedResult(this.#options.clock, this.#holdAll(attemptId, queries), SLICE_MS)

  /** Starts a round of uploads that may write only the objects named in `keys`. The first key is the round's id. */
  readonly startPacking: BackupRpcs['startPacking'] = async ({ attemptId, storeId, keys }, ranges) => {
    const previousRound = this.#latestRound?.result.catch(() => {}) ?? Promise.resolve()
    const result = previousRound.then(() => this.#uploadRound({ attemptId, storeId, keys }, ranges))
    // Avoid an unhandled rejection: the controller may fail before it requests the result.
    result.catch(() => {})
    this.#latestRound = { id: keys[0] ?? '', result }
    return true
  }

  /** Resolves with the result of an upload round, or with null if the round is still running. */
  readonly awaitPacking: BackupRpcs['awaitPacking'] = async id => {
    if (this.#latestRound?.id !== id)
      throw retriableError('the upload was interrupted by a restart or another controller')
    return (await waitAtMost(this.#options.clock, POLL_MS, this.#latestRound.result)) ?? null
  }

  async #uploadRound(round: Parameters<BackupRpcs['startPacking']>[0], ranges: readonly PackRange[]) {
    try {
      const { store, storeId } = await this.#options.stores.own()
      if (storeId !== round.storeId) throw new Error(`${store.url} is not the active controller's store`)
      return await writePacks({ ...this.#options, ...round, store }, ranges)
    } catch (error) {
      throw retriableError((error as Error).message)
    }
  }

  *#holdAll(attemptId: string, queries: readonly EndQuery[]): Generator<void, PartitionEnd[]> {
    const ends: PartitionEnd[] = []
    for (const query of queries) {
      const end = this.#hold(attemptId, query)
      if (typeof end === 'string')
        throw retriableError(`${this.#options.partitions.nameOf(query.topicId) ?? query.topicId}-${query.index} ${end}`)
      ends.push(end)
      yield
    }
    return ends
  }

  /** Protects one partition from retention and compaction, and returns its offsets or an error message. */
  #hold(attemptId: string, query: EndQuery): PartitionEnd | string {
    const { topicId, index, leaderEpoch, keptOffset, lastEpoch, committingProducerIds } = query
    const leadership = this.#options.partitions.leaderById(topicId, index, leaderEpoch)
    if (typeof leadership === 'string') return `is not served by its leader (${leadership})`
    const { replica, isHighWatermarkCurrent, inSyncCount, minInSync } = leadership
    if (!isHighWatermarkCurrent && inSyncCount >= minInSync)
      return 'has a new leader whose high watermark has not caught up'
    const { log } = replica
    try {
      // While commits are paused, these producers cannot begin a new transaction, so an open one still lacks its
      // marker.
      const unmarkedIds = committingProducerIds.filter(producerId => log.transactionOf(producerId).firstOffset >= 0)
      const { purgedOffset } = replica
      BackupHold.set(attemptId, replica, keptOffset)
      return {
        clientStartOffset: replica.clientLogStart,
        startOffset: replica.sharedLogStart,
        endOffset:
          isHighWatermarkCurrent && committingProducerIds.length === 0 ? replica.highWatermark : log.logEndOffset,
        committedOffset: replica.highWatermark,
        lastEpochEndOffset: log.endOffsetForEpoch(lastEpoch).endOffset,
        purgedOffset,
        lostOffset: log.lostRanges.at(-1)?.untilOffset ?? 0,
        sizeBytes: log.sizeBytes,
        ...(unmarkedIds.length > 0 && { unmarkedProducerIds: unmarkedIds })
      }
    } catch (error) {
      if (!isUnreadable(error)) throw error
      return `cannot be read: ${(error as Error).message}`
    }
  }
}

function retriableError(message: string): CoordinatorError {
  return new CoordinatorError('REQUEST_TIMED_OUT', message)
}
