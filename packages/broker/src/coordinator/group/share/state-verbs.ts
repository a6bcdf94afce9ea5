// Serves partition leaders' loads and writes of share state, and deletes obsolete state.
import type { GroupRecord, SharePageRecord, ShareProgressRecord } from '@streambus/protocol/group-records'
import type { MetadataImage } from '../../../metadata/image.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import type { ShareLoad, ShareLoaded, SharePage, SharePartitionId, ShareWrite } from '../../../rpc/share-state.ts'
import { type Decision, nothing, type ShardTimers } from '../../runtime/shard.ts'
import { firstBatch, pageRecord, progressRecord, progressTombstone } from './state-records.ts'
import type { SharePartitionState, ShareStateStore } from './state-store.ts'

/** A load's response ends with the page that reaches this size. */
const LOAD_BYTES_MAX = 256 * 1024
const PAGE_FRAME_BYTES = 16
const SWEEP = 'obsolete-share-state'

export interface StateVerbsOptions {
  readonly store: ShareStateStore
  readonly timers: Pick<ShardTimers<GroupRecord>, 'set'>
  readonly topics: Pick<MetadataImage, 'wasDeleted'>
}

/** Methods throw CoordinatorError. */
export class StateVerbs {
  readonly #options: StateVerbsOptions

  constructor(options: StateVerbsOptions) {
    this.#options = options
  }

  /** Responds with null if obsolete pages must be deleted first, because a new owner would revive them. Call again. */
  load(request: ShareLoad): Decision<GroupRecord, ShareLoaded | null> {
    const { ownerId, fromSlot } = request
    const state = this.#options.store.get(request)
    if (state === undefined) {
      const message = `share group ${request.groupId} has no state for this partition`
      throw new CoordinatorError('UNKNOWN_TOPIC_OR_PARTITION', message)
    }
    if (state.ownerId === ownerId) return { records: [], answer: this.#read(state, fromSlot), isLatest: true }
    if (fromSlot > 0) throw fenced()
    if (state.ownerId === null) {
      const { records } = firstBatch(this.#pageTombstones(state))
      if (records.length > 0) return { records, answer: null }
    }
    return { records: [progressRecord({ ...state, ownerId, sequence: 0 })], answer: this.#read(state, 0) }
  }

  write(write: ShareWrite): Decision<GroupRecord, void> {
    const state = this.#options.store.get(write)
    // An owner has one write in flight, so after a gap its state differs from the stored one.
    if (state?.ownerId !== write.ownerId || write.sequence > state.sequence + 1) throw fenced()
    // A repeated write also appends, because the commit proves to the leader that it is not fenced.
    if (write.sequence <= state.sequence) return { records: [progressRecord(state)], answer: undefined }
    return { records: [...write.pages.map(page => pageRecord(write, page)), progressRecord(write)], answer: undefined }
  }

  /** Deletes the state of deleted topics and the obsolete pages, one batch per turn of the event loop. */
  sweepSoon(): void {
    this.#options.timers.set(SWEEP, 0, () => {
      const { records } = firstBatch(this.#obsolete())
      if (records.length === 0) return nothing()
      this.sweepSoon()
      return { records, answer: undefined }
    })
  }

  sweepIfNeeded(): void {
    if (this.#obsolete().next().done !== true) this.sweepSoon()
  }

  *#obsolete(): Generator<ShareProgressRecord | SharePageRecord> {
    const { store, topics } = this.#options
    for (const groupId of store.groupIds()) {
      for (const [topicId, partitions] of store.topicsOf(groupId)) {
        // A topic that is only unknown may be newer than this broker's metadata.
        if (topics.wasDeleted(topicId)) yield* Array.from(partitions.values(), progressTombstone)
      }
    }
    for (const id of store.withObsoletePages()) yield* this.#pageTombstones(id)
  }

  *#pageTombstones(id: SharePartitionId): Generator<SharePageRecord> {
    for (const slot of this.#options.store.pagesOf(id).keys()) yield pageRecord(id, { slot, bytes: null })
  }

  #read(state: SharePartitionState, fromSlot: number): ShareLoaded {
    const { progress } = state
    const bySlot = this.#options.store.pagesOf(state)
    const slots = Int32Array.from(bySlot.keys()).filter(slot => slot >= fromSlot)
    const pages: SharePage[] = []
    let sizeBytes = 0
    for (const slot of slots.sort()) {
      if (sizeBytes >= LOAD_BYTES_MAX) return { progress, pages, nextSlot: slot }
      const bytes = bySlot.get(slot) as Uint8Array
      pages.push({ slot, bytes })
      sizeBytes += PAGE_FRAME_BYTES + bytes.length
    }
    return { progress, pages, nextSlot: null }
  }
}

function fenced(): CoordinatorError {
  return new CoordinatorError('FENCED_STATE_EPOCH', 'the share state has another owner, or was reset or deleted')
}
