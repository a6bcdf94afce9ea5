// Handles AddJobs v0: appends a batch of jobs as Produce does with acks=all, unless it has a job id that is known.

import { type AddJobsResponse, addJobsApi, type ErrorName, Errors, type Input } from '@streambus/protocol'
import { InvalidRecordError } from '@streambus/protocol/records'
import type { IdIndex } from '../job-ids/id-index.ts'
import { JobBatch } from '../job-ids/job-batch.ts'
import type { AppendedBatch, Leadership } from '../replica/leadership.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { JOB_CONTROL_VERSION } from '../rpc/table.ts'
import { jobControlError } from '../share/acknowledge.ts'
import {
  ACKS_ALL,
  type Appender,
  BatchWrites,
  type PartitionResponse,
  type PartitionWrite,
  throwIfEnded
} from './batch-writes.ts'
import { type HandlerOf, pipelinedHandler, type RequestContext } from './handler.ts'
import { storedIdPartitionCount } from './id-partitions.ts'
import type { Services } from './services.ts'

type AddJobsServices = Services<'clock' | 'image' | 'controller' | 'partitions' | 'reporter' | 'schemas' | 'jobIds'>

/** Why a valid batch was not appended. */
type Conflict = Partial<Pick<AddJobsResponse, 'duplicates' | 'idPartitionCount'>>

export function addJobsHandler(services: AddJobsServices): HandlerOf<typeof addJobsApi> {
  return pipelinedHandler(addJobsApi, ({ topic, partition, records, timeoutMs }, context) =>
    new AddJobsCall(services, timeoutMs, context).run(topic, partition, records)
  )
}

class AddJobsCall implements Appender {
  readonly rejected = null
  readonly #services: AddJobsServices
  readonly #deadlineMs: number
  readonly #writes: BatchWrites
  #conflict: Conflict | null = null

  constructor(services: AddJobsServices, timeoutMs: number, { access, session }: RequestContext) {
    this.#services = services
    this.#deadlineMs = services.clock.monotonicMs() + timeoutMs
    const header = { acks: ACKS_ALL, timeoutMs, transactionalId: null }
    // Later requests need not wait: a client sends one batch per partition at a time.
    const context = { access, session, waitResult: null, holdBack() {} }
    this.#writes = new BatchWrites(services.partitions, this, header, context)
  }

  async run(topic: string, partition: number, records: Buffer): Promise<Input<AddJobsResponse>> {
    const writes = this.#writes
    const result: PartitionResponse = { index: partition, errorCode: Errors.NONE.code, baseOffset: -1 }
    writes.write(topic, records, { response: result, sequenced: null })
    if (writes.isPending) await new Promise<void>((resolve, reject) => writes.whenComplete(resolve, reject))
    this.#services.reporter.produceHandled(ACKS_ALL)
    const { errorCode, errorMessage = null, recordErrors = [], baseOffset } = result
    const response = { errorCode, errorMessage, recordErrors, baseOffset, duplicates: [], idPartitionCount: 0 }
    return errorCode !== 0 || this.#conflict === null ? response : { ...response, ...this.#conflict, baseOffset: -1 }
  }

  append(leader: Leadership, batch: Buffer, write: PartitionWrite): void {
    this.#writes.appendAsync(leader, batch, write, copy => this.#appendJobs(leader, copy))
  }

  errorNameOf(error: CoordinatorError): ErrorName {
    return error.errorName
  }

  /** Resolves to the offsets that must be committed before the response. */
  async #appendJobs(leader: Leadership, bytes: Buffer): Promise<AppendedBatch> {
    const { image, schemas, jobIds } = this.#services
    const { topic, settings, log } = leader.replica
    if (image.protocolVersion < JOB_CONTROL_VERSION) {
      const { message } = jobControlError('a job id or a delay above 7 days')
      throw new InvalidRecordError(Errors.UNSUPPORTED_VERSION, message)
    }
    const batch = new JobBatch(leader, bytes)
    // A retry must succeed even if the index is unavailable, or the client would add the batch's other jobs again.
    if (log.hasBatch(batch.summary)) return leader.appendJobs(bytes)
    if (settings.schemaRules !== null && !schemas.checkNow(topic, settings.schemaRules, bytes)) {
      await schemas.checkLater(topic, settings.schemaRules, bytes)
    }
    try {
      const idPartitionCount = batch.hasKeylessIds
        ? await storedIdPartitionCount(this.#services, leader.replica.topicId)
        : 0
      const append = (index: IdIndex | null): AppendedBatch => this.#appendIfNew(leader, batch, index, idPartitionCount)
      const hasIds = batch.ids.some(id => id !== null)
      throwIfEnded(leader)
      return hasIds ? await jobIds.withIndex(leader, append) : append(null)
    } catch (error) {
      if (error instanceof CoordinatorError) throwIfEnded(leader)
      throw error
    }
  }

  #appendIfNew(leader: Leadership, batch: JobBatch, index: IdIndex | null, idPartitionCount: number): AppendedBatch {
    const { log, index: partition } = leader.replica
    // Another attempt of this batch may have been appended meanwhile. The log returns its offsets.
    if (log.hasBatch(batch.summary)) return leader.appendJobs(batch.bytes)
    if (this.#services.clock.monotonicMs() > this.#deadlineMs) {
      throw new CoordinatorError('REQUEST_TIMED_OUT', 'the request timed out before its jobs were appended')
    }
    const nowMs = this.#services.jobIds.clock.wallMs()
    batch.check(leader.replica, nowMs)
    if (!batch.belongsTo(partition, idPartitionCount)) return this.#decline({ idPartitionCount })
    if (index !== null) {
      const offsets = index.offsetsOf(batch.ids)
      const duplicates = offsets.flatMap((offset, batchIndex) => (offset === null ? [] : { batchIndex, offset }))
      if (duplicates.length > 0) return this.#decline({ duplicates })
      batch.checkIdLimit(newCount => this.#services.jobIds.limitProblem(leader, newCount))
    }
    return leader.appendJobs(batch.stamped(nowMs))
  }

  /** The response waits until the originals are committed, because a failover could still lose them. */
  #decline(conflict: Conflict): AppendedBatch {
    this.#conflict = conflict
    const lastOffset = (conflict.duplicates ?? []).reduce((max, { offset }) => Math.max(max, offset), -1)
    return { isDuplicate: true, baseOffset: 0, lastOffset, logAppendTimeMs: -1 }
  }
}
