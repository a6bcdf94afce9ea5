// Lists a queue's jobs in any state, and retries or discards the dead ones. The broker works on spans of offsets for
// about a second per request, so each operation repeats its request with the spans that remain.
import {
  type ApiSchema,
  Errors,
  type Input,
  JOB_OUTCOMES,
  type JobSpan,
  type ListJobsRequest,
  type ListJobsResponse,
  listJobsApi,
  resolveDeadJobsApi,
  UNFINISHED_JOB_STATES
} from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { check } from '../check.ts'
import { QueueError } from './errors.ts'
import { type JobCluster, JobControl, PURPOSE, selectorOf } from './job-control.ts'
import { decodeCursor, encodeCursor, takeJobs } from './job-cursor.ts'
import { jobIdOf } from './job-fields.ts'
import type { DeadJobsResult, JobReference, ListableState } from './job-states.ts'

/** A page that is not full after this time is returned as it is. */
const PAGE_MS = 2_000
const SEARCH_MS = 20_000
const ALL_OFFSETS = { fromOffset: 0, toOffset: Number.MAX_SAFE_INTEGER }
const FAILED_STATES = ['dead', 'retried', 'discarded']

export const LISTABLE_STATES: readonly ListableState[] = [
  ...UNFINISHED_JOB_STATES,
  'completed',
  'dead',
  'retried',
  'discarded',
  'cancelled'
]

export type ListedJob = ListJobsResponse['jobs'][number] & { readonly deadLetterTopic: string | null }

export interface JobListsOptions {
  readonly cluster: JobCluster
  readonly topic: string
  readonly groupId: string
  /** The broker id of the group's coordinator. Makes one attempt. */
  readonly coordinator: () => Promise<number>
  readonly clock: { monotonicMs(): number }
  /** Default: the cluster client's retry policy. */
  readonly retry?: <T>(run: () => Promise<T>) => Promise<T>
}

export interface PageRequest {
  readonly state: ListableState
  readonly search: string
  readonly limit: number
  readonly cursor: string | null
}

export interface ListedPage {
  readonly jobs: readonly ListedJob[]
  readonly cursor: string | null
  /** The dead jobs that the list cannot show. 0 for other states. */
  readonly unlisted: number
}

type Selection = Pick<ListJobsRequest, 'states' | 'jobId' | 'search' | 'limit'>
type Position = Pick<ListedJob, 'partition' | 'offset'>

/** Methods reject with UNSUPPORTED below metadata.version 34, and if a broker that they need stays unavailable. */
export class JobLists {
  readonly #options: Required<JobListsOptions>

  constructor(options: JobListsOptions) {
    this.#options = { retry: run => options.cluster.retry(run), ...options }
  }

  /** Throws TypeError for an invalid cursor. */
  async page({ state, search, limit, cursor }: PageRequest): Promise<ListedPage> {
    const { clock, topic } = this.#options
    const endMs = clock.monotonicMs() + PAGE_MS
    const list = `${topic} ${state}`
    const jobs: ListedJob[] = []
    let spans = cursor === null ? await this.#allSpans() : decodeCursor(cursor, list)
    let unlisted = 0
    do {
      const selection = { states: [state], jobId: null, search, limit: limit - jobs.length }
      const response = await this.#list(selection, spans)
      const taken = takeJobs(spans, response, selection.limit, !isUnfinished(state))
      jobs.push(...taken.jobs)
      spans = taken.spans
      unlisted = state === 'dead' ? response.unlistedCount : 0
    } while (jobs.length < limit && spans.length > 0 && clock.monotonicMs() < endMs)
    return { jobs, cursor: spans.length === 0 ? null : encodeCursor(spans, list), unlisted }
  }

  /** The job in any state, or null. An id stands for its unfinished job, or else for its latest finished one. */
  async find(job: JobReference): Promise<ListedJob | null> {
    const { partition, offset } = selectorOf(job)
    const [unfinished] = partition === null ? await new JobControl(this.#options).find(job) : []
    const position = unfinished ? { ...unfinished, offset: unfinished.record.offset } : { partition, offset }
    if (position.partition === null) return this.findFinished(job)
    const reference = { ...(typeof job === 'object' && job), partition: position.partition, offset: position.offset }
    // In this order, a job that finishes meanwhile is not missed.
    return (await this.#findIn(UNFINISHED_JOB_STATES, reference)) ?? this.findFinished(reference)
  }

  /** Rejects with SEARCH_INCOMPLETE if the search for an id takes too long. */
  findFinished(job: JobReference): Promise<ListedJob | null> {
    return this.#findIn(JOB_OUTCOMES, job)
  }

  /** The job if it has failed permanently. An id stands for its latest such job. */
  findFailed(job: JobReference): Promise<ListedJob | null> {
    return this.#findIn(FAILED_STATES, job)
  }

  async deadCount(): Promise<number> {
    return (await this.#list({ states: ['dead'], jobId: null, search: '', limit: 1 }, [])).deadCount
  }

  /** Retries or discards these jobs, or all that are dead now. Stops early once `timeoutMs` have passed. */
  async resolve(
    action: 'retry' | 'discard',
    jobs: readonly Position[] | 'all',
    timeoutMs = Number.POSITIVE_INFINITY
  ): Promise<DeadJobsResult> {
    const spans = jobs === 'all' ? await this.#allSpans() : jobs.map(spanOf)
    return this.#resolve({ action, isAll: jobs === 'all', spans }, timeoutMs)
  }

  /** Records the dead jobs whose copies a redrive has written to this span as retried. */
  async markRetried(span: JobSpan): Promise<void> {
    await this.#resolve({ action: 'mark', isAll: false, spans: [span] }, Number.POSITIVE_INFINITY)
  }

  async #resolve(
    request: { readonly action: string; readonly isAll: boolean; readonly spans: readonly JobSpan[] },
    timeoutMs: number
  ): Promise<DeadJobsResult> {
    const { clock, topic, groupId, coordinator, retry } = this.#options
    const endMs = clock.monotonicMs() + timeoutMs
    let { spans } = request
    let count = 0
    let problem: string | null = null
    for (;;) {
      const response = await retry(async () => {
        const result = await this.#send(await coordinator(), resolveDeadJobsApi, { ...request, groupId, topic, spans })
        // A request that fails may have resolved some jobs.
        count += result.count
        return this.#checked(result)
      })
      spans = response.spans
      problem ??= response.problem
      if (spans.length > 0 && clock.monotonicMs() < endMs) continue
      if (spans.length > 0) problem ??= 'the time limit was reached, so repeat the operation'
      else if (request.isAll && response.unlistedCount > 0)
        problem ??= `${response.unlistedCount} dead jobs are no longer listed: redrive their letters, and then discard all`
      return { count, remaining: response.deadCount, problem }
    }
  }

  async #findIn(states: readonly string[], job: JobReference): Promise<ListedJob | null> {
    const { clock, topic } = this.#options
    const { partition, jobId, offset } = selectorOf(job)
    const endMs = clock.monotonicMs() + SEARCH_MS
    const allSpans = await this.#allSpans()
    if (partition !== null && partition >= allSpans.length) return null
    for (let spans = partition === null ? allSpans : [spanOf({ partition, offset })]; spans.length > 0;) {
      if (clock.monotonicMs() >= endMs) {
        const problem = `job ${jobId ?? offset} is not among the newest finished jobs of ${topic}, and the search timed out`
        throw new QueueError('SEARCH_INCOMPLETE', `${problem}; refer to the job by its partition and offset`)
      }
      const response = await this.#list({ states: [...states], jobId, search: '', limit: 1 }, spans)
      const [found] = response.jobs.sort((a, b) => b.timestamp - a.timestamp)
      const id = typeof job === 'string' ? undefined : job.id
      if (found) return id === undefined || !found.hasRecord || id === jobIdOf(found.partition, found) ? found : null
      spans = response.spans
    }
    return null
  }

  /** One request to the coordinator, or to each leader. */
  #list(selection: Selection, allSpans: readonly JobSpan[]) {
    const { topic, groupId, coordinator, retry } = this.#options
    return retry(async () => {
      const leaders = isUnfinished(selection.states[0] ?? '') ? await this.#leaders() : null
      const byBroker = leaders
        ? Map.groupBy(allSpans, ({ partition }) => leaders.get(partition) ?? -1)
        : new Map([[await coordinator(), allSpans]])
      const requests = Array.from(byBroker, async ([brokerId, spans]) =>
        this.#checked(await this.#send(brokerId, listJobsApi, { ...selection, groupId, topic, spans }))
      )
      const responses = await Promise.all(requests)
      const { deadCount = -1, unlistedCount = -1, deadLetterTopic = null } = responses[0] ?? {}
      const jobs = responses.flatMap(each => each.jobs).map((job): ListedJob => ({ ...job, deadLetterTopic }))
      return { jobs, spans: responses.flatMap(each => each.spans), deadCount, unlistedCount }
    })
  }

  async #allSpans(): Promise<JobSpan[]> {
    const leaders = await this.#options.retry(() => this.#leaders())
    return Array.from(leaders.keys(), partition => ({ partition, ...ALL_OFFSETS }))
  }

  /** By partition. Cached metadata would lack the partitions that were added since. */
  async #leaders(): Promise<Map<number, number>> {
    const { cluster, topic } = this.#options
    const [metadata] = (await cluster.metadata([topic])).topics
    check(`topic ${topic}`, metadata)
    return new Map(metadata.partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
  }

  async #send<Request, Response>(
    brokerId: number,
    api: ApiSchema<Request, Response>,
    request: Input<Request>
  ): Promise<Response> {
    const { cluster, topic } = this.#options
    if (brokerId < 0) throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, `a partition of queue ${topic}`)
    const connection = await cluster.node(brokerId, PURPOSE)
    if (connection.versionOf(api) !== null) return connection.send(api, request)
    const remedy = 'use StreamBus with metadata.version 34 or higher'
    throw new QueueError('UNSUPPORTED', `broker ${brokerId} cannot list, retry or discard jobs; ${remedy}`)
  }

  #checked<Response extends { readonly errorCode: number; readonly errorMessage: string | null }>(
    response: Response
  ): Response {
    if (response.errorCode === Errors.UNSUPPORTED_VERSION.code)
      throw new QueueError('UNSUPPORTED', response.errorMessage ?? Errors.UNSUPPORTED_VERSION.message)
    check(`queue ${this.#options.topic}`, response)
    return response
  }
}

function isUnfinished(state: string): boolean {
  return UNFINISHED_JOB_STATES.some(each => each === state)
}

function spanOf({ partition, offset }: Position): JobSpan {
  return { partition, fromOffset: offset, toOffset: offset + 1 }
}
