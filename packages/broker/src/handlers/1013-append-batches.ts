// Handles AppendBatches v0: appends batches with their own offsets to a hidden topic, and responds as with acks=all.
// Every step is idempotent, so a client may repeat a request on any later leader.
import { DiskError, isFaultAt } from '@streambus/base'
import { appendBatchesApi, type ErrorName } from '@streambus/protocol'
import { AppendError, isDiskFull } from '@streambus/storage-log'
import { isHidden } from '../metadata/hidden-topics.ts'
import type { CommitWaiter } from '../replica/commit-queue.ts'
import type { Leadership } from '../replica/leadership.ts'
import { mayRestore, NOT_HIDDEN, RESTORE_DENIED } from './1010-topic-restores.ts'
import { type ErrorFields, errorFields, invalidRequestError, NO_ERROR, standardError } from './errors.ts'
import { type HandlerOf, pipelinedHandler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { needsTrim, type TrimController, trimRemoteLogs } from './trim-remote-logs.ts'

const COMMIT_TIMEOUT_MS = 25_000

export function appendBatchesHandler({
  controller,
  partitions
}: Services<'controller' | 'partitions'>): HandlerOf<typeof appendBatchesApi> {
  return pipelinedHandler(appendBatchesApi, async (request, { access }) => {
    const { topicId, partitionIndex, expectedOffset, logStartOffset } = request
    if (!mayRestore(access)) return reject(RESTORE_DENIED)
    const topic = controller.image.topicById(topicId)
    const leader = topic === undefined ? 'UNKNOWN_TOPIC_ID' : partitions.leaderById(topicId, partitionIndex)
    if (typeof leader === 'string') return reject(standardError(leader))
    if (!isHidden(topic)) return reject(NOT_HIDDEN)
    if (logStartOffset > expectedOffset)
      return reject(invalidRequestError('the log start is beyond the expected offset'))
    const writeError = validateWrite(leader, expectedOffset)
    if (writeError !== null) return reject(writeError)
    try {
      // The batches are a view of the connection's buffer, so no `await` may precede this call.
      leader.appendImported(request.batches)
      if (request.endTransactions) leader.endImportedTransactions(request.committedProducerIds, request.markerTimestamp)
      const endOffset = leader.replica.log.logEndOffset
      const error = (await waitForCommit(leader)) ?? (await raiseLogStart(controller, leader, logStartOffset))
      return error === null ? { ...NO_ERROR, endOffset, leaderEpoch: leader.epoch } : reject(standardError(error))
    } catch (error) {
      if (error instanceof DiskError) return reject(errorFields('KAFKA_STORAGE_ERROR', error.message))
      if (!(error instanceof AppendError)) throw error
      if (isDiskFull(error.cause)) leader.replica.directory.writeFailed()
      return reject(errorFields(error.errorName, error.message))
    }
  })
}

function reject(error: ErrorFields): ResponseOf<typeof appendBatchesApi> {
  return { ...error, endOffset: -1, leaderEpoch: -1 }
}

function validateWrite({ replica, inSyncCount, minInSync }: Leadership, expectedOffset: number): ErrorFields | null {
  const { log, directory } = replica
  if (inSyncCount < minInSync || isFaultAt('an import finds too few in-sync replicas'))
    return errorFields('NOT_ENOUGH_REPLICAS', `${inSyncCount} in-sync replica(s), min.insync.replicas is ${minInSync}`)
  if (directory.rejection !== null) return errorFields('KAFKA_STORAGE_ERROR', directory.rejection)
  // The batches of a failed earlier request would otherwise look like a compaction gap.
  if (expectedOffset > log.logEndOffset)
    return errorFields('OFFSET_NOT_AVAILABLE', `the log ends at ${log.logEndOffset}, before ${expectedOffset}`)
  return null
}

async function waitForCommit(leader: Leadership): Promise<ErrorName | null> {
  return leader.isAllCommitted ? null : resultOf(waiter => leader.whenAllCommitted(COMMIT_TIMEOUT_MS, waiter))
}

/** Takes the steps of DeleteRecords. `offset` is committed. Throws DiskError. */
async function raiseLogStart(
  controller: TrimController,
  leader: Leadership,
  offset: number
): Promise<ErrorName | null> {
  if (offset <= 0) return null
  const { replica } = leader
  const trimErrors = needsTrim(replica, offset) ? await trimRemoteLogs(controller, new Map([[leader, offset]])) : null
  const error = trimErrors?.get(leader) ?? leader.endedBy
  if (error !== null) return error
  leader.deleteRecordsBefore(offset)
  return resultOf(waiter => leader.whenLogStartReplicated(replica.clock.monotonicMs() + COMMIT_TIMEOUT_MS, waiter))
}

function resultOf(wait: (waiter: CommitWaiter) => void): Promise<ErrorName | null> {
  return new Promise(resolve => wait({ committed: () => resolve(null), failed: resolve }))
}
