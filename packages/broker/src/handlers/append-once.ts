// Appends a batch for PartitionWriter.appendOnce: as with acks=all, unless it has an idempotency key that is known.
import { Errors } from '@streambus/protocol'
import { forEachRecord, InvalidRecordError } from '@streambus/protocol/records'
import { IDEMPOTENCY_KEYS, windowProblem } from '../job-ids/id-kinds.ts'
import type { JobIds } from '../job-ids/job-ids.ts'
import type { ProduceResult } from '../partition-access/local-access.ts'
import type { AppendedOnce, AppendRequest } from '../partition-access/partition-access.ts'
import type { AppendedBatch, Leadership } from '../replica/leadership.ts'
import { OPEN_ACCESS } from '../security/access.ts'
import { ACKS_ALL, type Appender, BatchWrites, type PartitionResponse, throwIfEnded } from './batch-writes.ts'
import type { Services } from './services.ts'

export interface AppendOnceServices extends Services<'partitions' | 'schemas'> {
  readonly idempotencyKeys: JobIds
}

/** The caller checks the ACLs. */
export async function appendOnce(
  { partitions, schemas, idempotencyKeys }: AppendOnceServices,
  { topic, partition, batch }: AppendRequest,
  timeoutMs: number
): Promise<ProduceResult & Pick<AppendedOnce, 'duplicates'>> {
  let duplicates: AppendedOnce['duplicates'] = []
  const appendIfNew = async (leader: Leadership, bytes: Buffer): Promise<AppendedBatch> => {
    leader.validateJobs(bytes)
    const problem = windowProblem(IDEMPOTENCY_KEYS, leader.replica)
    if (problem !== null) throw new InvalidRecordError(Errors.POLICY_VIOLATION, problem)
    const { schemaRules } = leader.replica.settings
    if (schemaRules !== null && !schemas.checkNow(topic, schemaRules, bytes))
      await schemas.checkLater(topic, schemaRules, bytes)
    throwIfEnded(leader)
    const ids: (Buffer | null)[] = []
    forEachRecord(bytes, {}, record => void ids.push(record.header(IDEMPOTENCY_KEYS.header)))
    return idempotencyKeys.withIndex(leader, index => {
      duplicates = index.offsetsOf(ids).flatMap((offset, batchIndex) => (offset === null ? [] : { batchIndex, offset }))
      // The response waits until the originals are committed, because a failover could still lose them.
      const lastOffset = duplicates.reduce((max, { offset }) => Math.max(max, offset), -1)
      if (lastOffset >= 0) return { isDuplicate: true, baseOffset: 0, lastOffset, logAppendTimeMs: -1 }
      const limitProblem = idempotencyKeys.limitProblem(leader, ids.filter(id => id !== null).length)
      if (limitProblem !== null) throw new InvalidRecordError(Errors.THROTTLING_QUOTA_EXCEEDED, limitProblem)
      return leader.appendJobs(bytes)
    })
  }
  const appender: Appender = {
    rejected: null,
    append: (leader, bytes, write) => writes.appendAsync(leader, bytes, write, copy => appendIfNew(leader, copy)),
    // An index that is over its limit becomes usable again when keys expire.
    errorNameOf: ({ errorName }) => (errorName === 'POLICY_VIOLATION' ? 'THROTTLING_QUOTA_EXCEEDED' : errorName)
  }
  const header = { acks: ACKS_ALL, timeoutMs, transactionalId: null }
  const context = { access: OPEN_ACCESS, waitResult: null, holdBack() {} }
  const writes: BatchWrites = new BatchWrites(partitions, appender, header, context)
  const response: PartitionResponse = { index: partition, errorCode: Errors.NONE.code, baseOffset: -1 }
  writes.write(topic, Buffer.from(batch.buffer, batch.byteOffset, batch.length), { response, sequenced: null })
  if (writes.isPending) await new Promise<void>((resolve, reject) => writes.whenComplete(resolve, reject))
  const { errorCode, errorMessage = null, baseOffset, logStartOffset = -1 } = response
  return { errorCode, errorMessage, baseOffset, isAppended: logStartOffset >= 0, duplicates }
}
