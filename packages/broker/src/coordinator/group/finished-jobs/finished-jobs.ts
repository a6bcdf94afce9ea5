// Lists the finished jobs of the queues that this broker coordinates.
import type { Clock } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import type { JobSpan } from '@streambus/protocol'
import type { GroupRecord } from '@streambus/protocol/group-records'
import { unwrap } from '../../../partition-access/partition-access.ts'
import type { CoordinatorRuntime } from '../../runtime/coordinator-runtime.ts'
import { respond, respondIfLeader } from '../../runtime/shard.ts'
import type { GroupShard } from '../group-shard.ts'
import { bytesOf, ownRecord, type PageQuery } from './job-page.ts'
import {
  JobReader,
  type JobSources,
  partitionIdOf,
  type QueueScope,
  READ_OPTIONS,
  type StoredJob
} from './job-reader.ts'
import { deadCounts, isFailed, selectFinished } from './outcomes.ts'

/** One step of a search reads this many jobs. */
const SEARCHED_JOBS_MAX = 5_000
/** A step that reads for longer than this is repeated with fewer jobs, as when they are large or far apart. */
const STEP_MS_MAX = 500
const SLICE_MS = 5

export interface FinishedJobsOptions extends JobSources {
  readonly runtime: Pick<CoordinatorRuntime<GroupShard, GroupRecord>, 'execute'>
  readonly clock: Clock
}

export interface FinishedPage {
  /** Newest first. */
  readonly jobs: readonly StoredJob[]
  /** The offsets from here on are covered. */
  readonly lowOffset: number
}

/** Methods reject with CoordinatorError or DataAccessError. */
export class FinishedJobs {
  readonly #options: FinishedJobsOptions

  constructor(options: FinishedJobsOptions) {
    this.#options = options
  }

  /** Also confirms that this broker is the group's coordinator, so that an earlier step was not stale. */
  deadCounts(scope: QueueScope): Promise<ReturnType<typeof deadCounts>> {
    return this.#options.runtime.execute(scope.groupId, shard => {
      shard.share.existing(scope.groupId)
      return respondIfLeader(deadCounts(shard, scope))
    })
  }

  /** One step of a listing: the newest jobs of the span. */
  async list(scope: QueueScope, span: JobSpan, query: PageQuery): Promise<FinishedPage> {
    const { runtime } = this.#options
    const { partition, fromOffset, toOffset } = span
    const isLookup = toOffset === fromOffset + 1
    const logStartOffset = isLookup || [...query.states].every(isFailed) ? 0 : await this.#logStart(scope, partition)
    const selection = { outcomes: query.states, span: [fromOffset, toOffset], logStartOffset } as const
    let countMax = query.filter === null ? query.countMax : SEARCHED_JOBS_MAX
    for (; ; countMax = Math.ceil(countMax / 8)) {
      const { jobs, lowOffset } = await runtime.execute(scope.groupId, shard =>
        respond(selectFinished(shard, partitionIdOf(scope, partition), { ...selection, countMax }))
      )
      const page = await this.#read(scope, span, query, { jobs, lowOffset })
      if (page !== null) return page
    }
  }

  /** Null if that takes too long. Logs are read forward, so it keeps the last jobs that fit into the page. */
  async #read(
    scope: QueueScope,
    { partition, fromOffset, toOffset }: JobSpan,
    { filter, countMax, bytesMax }: PageQuery,
    selection: ReturnType<typeof selectFinished>
  ): Promise<FinishedPage | null> {
    const { clock } = this.#options
    const reader = new JobReader(this.#options, scope, partition)
    const pause = timeSlicer(clock, SLICE_MS)
    const endMs = clock.monotonicMs() + STEP_MS_MAX
    const jobs: StoredJob[] = []
    let { lowOffset } = selection
    let bytes = 0
    for (const finished of selection.jobs.toReversed()) {
      if (clock.monotonicMs() > endMs) return null
      await pause()
      const job = await reader.read(finished, filter?.needle)
      const { record, letter, outcome, offset } = job
      if (filter?.matches(record, letter?.error ?? null) === false) continue
      if (record === null && !isFailed(outcome) && outcome !== 'cancelled' && outcome !== 'deleted') {
        // An offset that is still in the log but has no record is a transaction marker or an aborted record.
        if (toOffset > fromOffset + 1 || offset >= (await this.#logStart(scope, partition))) continue
      }
      jobs.push({ ...job, record: record && ownRecord(record) })
      bytes += sizeOf(job)
      while (jobs.length > countMax || (jobs.length > 1 && bytes > bytesMax)) {
        const dropped = jobs.shift() as StoredJob
        bytes -= sizeOf(dropped)
        lowOffset = dropped.offset + 1
      }
    }
    if (jobs.some(({ letter }) => letter !== null)) scope.authorizeLetters()
    // A letter's copy lacks the time at which the job was added.
    for (const [index, job] of jobs.entries()) {
      if (job.letter?.hasCopy !== true) continue
      const original = await reader.original(job.offset)
      jobs[index] = { ...job, record: original ? ownRecord(original) : job.record && { ...job.record, timestamp: -1 } }
    }
    return { jobs: jobs.reverse(), lowOffset }
  }

  async #logStart({ topic }: QueueScope, partition: number): Promise<number> {
    const request = { topic, partitions: [partition], timestamp: null }
    return unwrap((await this.#options.reader.offsets(request, READ_OPTIONS))[0]).logStartOffset
  }
}

function sizeOf({ record, letter }: StoredJob): number {
  return bytesOf(record) + (letter?.error?.length ?? 0) + (letter?.stack?.length ?? 0)
}
