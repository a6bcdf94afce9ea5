// Handles AddJobs v0: appends a batch of jobs as Produce does with acks=all, unless it has a job id that is known.

import { type AddJobsResponse, addJobsApi, Errors, JOB_ID_PARTITIONS_SETTING } from '@streambus/protocol'
import { InvalidRecordError } from '@streambus/protocol/records'
import type { IdIndex } from '../job-ids/id-index.ts'
import { JobBatch } from '../job-ids/job-batch.ts'
import type { JobIds } from '../job-ids/job-ids.ts'
import type { NotLeaderError } from '../replica/commit-queue.ts'
import type { AppendedBatch, Leadership } from '../replica/leadership.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { JOB_CONTROL_VERSION } from '../rpc/table.ts'
import { jobControlError } from '../share/acknowledge.ts'
import { type ProduceServices, produceWith } from './00-produce.ts'
import { type HandlerOf, pipelinedHandler } from './handler.ts'
import type { Services } from './services.ts'

interface AddJobsServices extends ProduceServices, Services<'image' | 'controller'> {
  readonly jobIds: JobIds
}

/** Why a valid batch was not appended. */
type Conflict = Partial<Pick<AddJobsResponse, 'duplicates' | 'idPartitionCount'>>

export function addJobsHandler(services: AddJobsServices): HandlerOf<typeof addJobsApi> {
  return pipelinedHandler(addJobsApi, async (request, context) => {
    const call = new AddJobsCall(services, request.timeoutMs)
    const result = await produceWith(services, request, context, (leader, batch) => call.append(leader, batch))
    const { errorCode, errorMessage = null, recordErrors = [], baseOffset } = result
    const response = { errorCode, errorMessage, recordErrors, baseOffset, duplicates: [], idPartitionCount: 0 }
    return errorCode !== 0 || call.conflict === null ? response : { ...response, ...call.conflict, baseOffset: -1 }
  })
}

class AddJobsCall {
  conflict: Conflict | null = null
  readonly #services: AddJobsServices
  readonly #deadlineMs: number

  constructor(services: AddJobsServices, timeoutMs: number) {
    this.#services = services
    this.#deadlineMs = services.clock.monotonicMs() + timeoutMs
  }

  /** Resolves to the offsets that must be committed before the response. */
  async append(leader: Leadership, bytes: Buffer): Promise<AppendedBatch | NotLeaderError> {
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
      const idPartitionCount = batch.hasKeylessIds ? await this.#idPartitionCount(leader) : 0
      const append = (index: IdIndex | null): AppendedBatch => this.#appendIfNew(leader, batch, index, idPartitionCount)
      const hasIds = batch.ids.some(id => id !== null)
      return leader.endedBy ?? (hasIds ? await jobIds.withIndex(leader, append) : append(null))
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      // Produce would take a CoordinatorError for the transaction coordinator's, and replace its code.
      return leader.endedBy ?? Promise.reject(new InvalidRecordError(Errors[error.errorName], error.message))
    }
  }

  #appendIfNew(leader: Leadership, batch: JobBatch, index: IdIndex | null, idPartitionCount: number): AppendedBatch {
    const { log, settings, index: partition } = leader.replica
    // Another attempt of this batch may have been appended meanwhile. The log returns its offsets.
    if (log.hasBatch(batch.summary)) return leader.appendJobs(batch.bytes)
    if (this.#services.clock.monotonicMs() > this.#deadlineMs) {
      throw new CoordinatorError('REQUEST_TIMED_OUT', 'the request timed out before its jobs were appended')
    }
    const nowMs = this.#services.jobIds.clock.wallMs()
    batch.check(settings, nowMs)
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
    this.conflict = conflict
    const lastOffset = (conflict.duplicates ?? []).reduce((max, { offset }) => Math.max(max, offset), -1)
    return { isDuplicate: true, baseOffset: 0, lastOffset, logAppendTimeMs: -1 }
  }

  /** Stores the topic's partition count on first use, so that adding partitions does not move ids. */
  async #idPartitionCount({ replica }: Leadership): Promise<number> {
    const { image, controller } = this.#services
    const topicPartitionCount = (): number => image.topicById(replica.topicId)?.partitions.length ?? 0
    const storedCount = (): number =>
      Math.min(
        Number(image.topicById(replica.topicId)?.configs.get(JOB_ID_PARTITIONS_SETTING) ?? 0),
        topicPartitionCount()
      )
    if (storedCount() === 0) {
      const isReset = image.topicById(replica.topicId)?.configs.has(JOB_ID_PARTITIONS_SETTING)
      const operations = [
        { name: JOB_ID_PARTITIONS_SETTING, do: isReset ? 'set' : 'set-if-unset', value: String(topicPartitionCount()) }
      ] as const
      const change = { name: replica.topic, operations, validateOnly: false, isReplacement: false }
      await controller.alterAllConfigs([{ resource: 'topic', ...change }])
    }
    if (storedCount() > 0) return storedCount()
    throw new CoordinatorError('REQUEST_TIMED_OUT', `the controller has not stored ${JOB_ID_PARTITIONS_SETTING} yet`)
  }
}
