// Controller commands that change the remote logs and set the cluster's object store. Only the metadata that they
// commit decides which objects in the store are valid.

import type { ErrorName } from '@streambus/protocol'
import type { MetadataImage } from '../metadata/image.ts'
import type {
  RemoteBounds,
  RemoteLog,
  RemoteLogRecord,
  RemoteSegment,
  RemoteStoreRecord
} from '../metadata/remote-table.ts'
import { TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import type { ApiError } from './command-queue.ts'
import type { Commands } from './controller.ts'

type StoreState = Omit<RemoteStoreRecord, 'type'>
type Controller = Pick<Commands, 'image' | 'execute'>

export type RemoteChange = { readonly topicId: string; readonly index: number; readonly leaderEpoch: number } & (
  | /**
   * Adds a segment uploaded to `storeId`. Its `sequence` must equal the remote log's change counter (initially 0).
   */
  { readonly kind: 'append'; readonly storeId: string; readonly segment: RemoteSegment }
  /** Deletes the records below `offset`, which may exceed the remote log's end offset. */
  | { readonly kind: 'trim'; readonly offset: number }
  /** Drops all remote segments. Does not advance the start offset, so the local records are not deleted. */
  | { readonly kind: 'clear' }
  /** Records that all segments that begin below `offset` have been copied to the object store `storeId`. */
  | { readonly kind: 'copied'; readonly storeId: string; readonly offset: number }
)

/**
 * Commits the remote log changes that partition leaders request, at most one per partition. Returns an error name for
 * each change; INVALID_REQUEST means that it conflicts with the remote log's current state. After an ApiError the
 * changes may or may not have been committed.
 */
export function changeRemoteLogs(
  controller: Controller,
  changes: readonly RemoteChange[]
): Promise<readonly ErrorName[] | ApiError> {
  const decide = () => {
    const records = new Map<string, RemoteLogRecord>()
    const results = changes.map((change): ErrorName => {
      const key = `${change.topicId}/${change.index}`
      const record = records.has(key) ? 'INVALID_REQUEST' : remoteLogRecord(controller.image, change)
      if (typeof record === 'string') return record
      records.set(key, record)
      return 'NONE'
    })
    return { records: [...records.values()], respond: () => results }
  }
  return controller.execute<readonly ErrorName[] | ApiError>('change_remote_logs', decide, rejection => rejection)
}

/** Whether any remote segment is in this cluster's object store, rather than in one that it was restored from. */
export function hasOwnSegments(image: MetadataImage): boolean {
  for (const { log } of image.remote.all()) if (log.segments.some(({ origin }) => origin === undefined)) return true
  return false
}

/**
 * Switches the cluster's object store from `previousId` to `storeId`, unless `previousId` contains segments. Callers
 * must check the metadata image to see whether the switch happened.
 */
export function claimStore(
  controller: Controller,
  storeId: string,
  previousId: string | null
): Promise<ApiError | null> {
  const { image } = controller
  return updateStore(controller, store => {
    if ((store?.storeId ?? null) !== previousId || hasOwnSegments(image)) return null
    if (store === null || image.protocolVersion < TOPIC_RECOVERY_VERSION) return { storeId }
    const { former, ...current } = store
    const nextFormer = current.lastCutMs === undefined ? former : current
    return {
      ...(former?.storeId === storeId ? former : { storeId }),
      ...(nextFormer !== undefined && nextFormer.storeId !== storeId && { former: nextFormer })
    }
  })
}

/** Records in the metadata that the object store `storeId` has a complete backup as of `lastCutMs`. */
export function recordCut(controller: Controller, storeId: string, lastCutMs: number): Promise<ApiError | null> {
  return updateStore(controller, store =>
    store?.storeId === storeId ? { storeId, lastCutMs, ...(store.former && { former: store.former }) } : null
  )
}

/** Records that the backup as of `lastCutMs` is about to be deleted. Does nothing if a newer backup is recorded. */
export function recordCutExpiry(controller: Controller, storeId: string, lastCutMs: number): Promise<ApiError | null> {
  return updateStore(controller, store =>
    store?.storeId === storeId && store.lastCutMs === lastCutMs ? { ...store, isCutExpired: true } : null
  )
}

/** Commits the object store's metadata that `update` returns, unless that is null. */
function updateStore(controller: Controller, update: (store: StoreState | null) => StoreState | null) {
  const decide = () => {
    const next = update(controller.image.remote.store)
    return { records: next === null ? [] : [{ type: 'remote-store', ...next } as const], respond: () => null }
  }
  return controller.execute<ApiError | null>('change_remote_store', decide, rejection => rejection)
}

/** The record that applies `change`, or why the change is rejected. */
export function remoteLogRecord(image: MetadataImage, change: RemoteChange): RemoteLogRecord | ErrorName {
  const { topicId, index, leaderEpoch } = change
  const partition = image.topicById(topicId)?.partitions[index]
  if (partition === undefined) return 'UNKNOWN_TOPIC_ID'
  if (partition.leaderEpoch !== leaderEpoch) return 'FENCED_LEADER_EPOCH'
  if ('storeId' in change && change.storeId !== image.remote.store?.storeId) return 'INVALID_REQUEST'
  const log = image.remote.logOf(topicId, index) ?? { ...EMPTY_REMOTE_LOG, leaderEpoch }
  const changedFields = fieldsChangedBy(log, change)
  if (changedFields === null) return 'INVALID_REQUEST'
  const { segments: _, sizeBytes: __, ...bounds } = log
  return { type: 'remote-log', topicId, index, ...bounds, added: [], ...changedFields }
}

const EMPTY_REMOTE_LOG = { startOffset: 0, endOffset: 0, sequence: 0, segments: [], sizeBytes: 0 }

type ChangedFields = Partial<RemoteBounds & Pick<RemoteLogRecord, 'added' | 'copiedOffset'>>

function fieldsChangedBy(log: RemoteLog, change: RemoteChange): ChangedFields | null {
  const { leaderEpoch } = change
  const sequence = log.sequence + 1
  switch (change.kind) {
    case 'append': {
      const { segment } = change
      const { baseOffset, endOffset } = segment
      // The first segment may begin below the log start offset, with the batch that contains that offset.
      const isFirst = log.segments.length === 0
      const extendsLog = isFirst ? endOffset > log.endOffset : baseOffset === log.endOffset
      if (!extendsLog || segment.sequence !== log.sequence || endOffset <= baseOffset) return null
      const startOffset = isFirst ? Math.max(baseOffset, log.startOffset) : log.startOffset
      return { startOffset, endOffset, sequence, leaderEpoch, added: [segment] }
    }
    case 'trim': {
      const startOffset = Math.max(change.offset, log.startOffset)
      return startOffset > log.endOffset
        ? { startOffset, endOffset: startOffset, sequence, leaderEpoch }
        : { startOffset }
    }
    case 'clear':
      return { endOffset: log.startOffset, sequence }
    case 'copied':
      return { copiedOffset: change.offset }
  }
}
