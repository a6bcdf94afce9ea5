// Lists jobs for an operator, and decides what a lookup or a change means for a job in its current state.

import { counted } from '@streambus/base/format'
import { type DeadJobsResult, type JobCluster, JobControl, type JobLists, type PageRequest } from '@streambus/client'
import { SCHEDULE_GROUP_HEADER } from '@streambus/protocol'
import { type DeadJobs, type JobDetails, JobError, listedDetails, recordFields, stateText } from './job-details.ts'

export interface JobOperationsOptions {
  readonly cluster: JobCluster
  readonly groupId: string
  readonly topic: string
  /** Null if the group has none. */
  readonly deadLetterTopic: () => Promise<string | null>
  /** Finds the dead jobs that the queue does not list: those from before metadata.version 34, or beyond a limit. */
  readonly deadJobs: DeadJobs
  /** Without it, only unfinished jobs and `deadJobs` are available. */
  readonly lists?: JobLists
}

export interface JobDetailsPage {
  readonly jobs: readonly JobDetails[]
  readonly cursor: string | null
  readonly unlisted: number
}

export interface DeadJobsPlan {
  /** Null stands for all dead jobs. */
  readonly jobs: readonly JobDetails[] | null
  readonly count: number
  readonly effect: string
  readonly warnings: readonly string[]
  /** Stops early once `timeoutMs` have passed. `message` is for the user. */
  apply(timeoutMs?: number): Promise<DeadJobsResult & { readonly message: string }>
}

export interface JobPlan {
  readonly action: 'cancelled' | 'moved' | 'redriven'
  /** `apply` changes only these jobs, even if another with the same id is added meanwhile. */
  readonly jobs: readonly JobDetails[]
  /** The state of the jobs afterwards. */
  readonly effect: string
  readonly warnings: readonly string[]
  /** Resolves with a message for the user. */
  apply(): Promise<string>
}

const RETRIES_WARNING = 'Every group of the topic receives a retried job, also those that have completed it.'
const DISCARD_WARNING = 'A discarded job does not run again, unless you retry it by itself or redrive its letter.'
const OVERLAP_WARNING = 'Later occurrences of its schedule can overlap the retried job, even with skipIfUnfinished.'
const BLOCKED_WARNING = 'The job is blocked, for example by an earlier job with its key. Its time does not change that.'
const LOCK_HINT = 'a worker holds it, or has lost its lock and may still start it'

/** A reference is a job's id or its `partition:offset`. Methods reject with JobError, or with a request's error. */
export class JobOperations {
  readonly #options: JobOperationsOptions
  readonly #control: JobControl

  constructor(options: JobOperationsOptions) {
    const { cluster, groupId, topic } = options
    this.#options = options
    this.#control = new JobControl({ cluster, groupId, topic, isAdministrative: true })
  }

  async list(request: PageRequest): Promise<JobDetailsPage> {
    const page = await this.#lists.page(request)
    return { ...page, jobs: page.jobs.map(job => listedDetails(this.#options.topic, job)) }
  }

  /** The unfinished jobs that match, or else the latest dead one (`isAnyState`: finished one). Never empty. */
  async lookUp(reference: string, { isAnyState = false } = {}): Promise<JobDetails[]> {
    const jobs = await this.#unfinished(reference)
    if (jobs.length > 0)
      return Promise.all(jobs.map(async job => (await this.#listed(lists => lists.find(job))) ?? job))
    const finished = await this.#listed(lists => lists.findFinished(reference))
    if (finished !== null && (isRetriable(finished) || (isAnyState && finished.state !== 'unknown'))) return [finished]
    const job = await this.#dead(reference, finished).catch((error: unknown) => {
      if (isAnyState && finished !== null && error instanceof JobError) return finished
      throw error
    })
    if (job === finished) return [job]
    // A caller who may not redrive cannot check for a copy either. The job is dead in any case.
    const isRedriven = !(await this.#options.deadJobs.redrive(job, { isDryRun: true }).catch(() => true))
    return [isRedriven ? { ...job, state: 'redriven' } : job]
  }

  async planCancel(reference: string): Promise<JobPlan> {
    const jobs = waiting(reference, await this.#unfinished(reference))
    const cancel = async (job: JobDetails): Promise<string | null> =>
      (await this.#control.cancel(job)) ? null : `${LOCK_HINT}, or it has finished meanwhile`
    const apply = (): Promise<string> => changeEach(jobs, 'cancelled', cancel).then(() => `Cancelled ${nameOf(jobs)}.`)
    return { action: 'cancelled', jobs, effect: 'cancelled', warnings: [], apply }
  }

  /** Null means now. */
  async planMove(reference: string, runAtMs: number | null): Promise<JobPlan> {
    return this.#planMove(waiting(reference, await this.#unfinished(reference)), runAtMs)
  }

  /** Makes a waiting job due now, and redrives a dead one. */
  async planRetry(reference: string): Promise<JobPlan> {
    const jobs = await this.#unfinished(reference)
    if (jobs.length > 0) return this.#planMove(waiting(reference, jobs), null)
    const finished = await this.#listed(lists => lists.findFinished(reference))
    const isListed = finished !== null && (isRetriable(finished) || finished.state === 'redriven')
    const job = isListed ? finished : await this.#dead(reference, finished)
    const send = async (isDryRun: boolean): Promise<boolean> => {
      if (!isListed) return this.#options.deadJobs.redrive(job, { isDryRun })
      if (isDryRun) return isRetriable(job)
      const { count, problem } = await this.#lists.resolve('retry', [job])
      if (problem !== null) throw new Error(problem)
      return count > 0
    }
    const copy = job.redrivenTo === undefined ? '' : ` to ${job.redrivenTo}`
    const redrive = async (isDryRun: boolean): Promise<string> => {
      if (await send(isDryRun)) return `Retried dead job ${job.id}: it starts again with its first attempt.`
      throw new JobError('INVALID_JOB_STATE', `job ${job.id} is dead, and was already retried${copy}`)
    }
    await redrive(true)
    const effect = 'added again as a new job'
    const warnings = [RETRIES_WARNING, ...(SCHEDULE_GROUP_HEADER in job.headers ? [OVERLAP_WARNING] : [])]
    return { action: 'redriven', jobs: [job], effect, warnings, apply: () => redrive(false) }
  }

  /** Retries or discards several dead jobs, or all of them for null. */
  async planDeadJobs(action: 'retry' | 'discard', references: readonly string[] | null): Promise<DeadJobsPlan> {
    const jobs: JobDetails[] = []
    for (const reference of new Set(references)) {
      const found = await this.#lists.findFailed(reference)
      const job = found && listedDetails(this.#options.topic, found)
      if (job === null)
        throw new JobError('JOB_NOT_FOUND', `job ${reference} is not listed as dead; nothing was changed`)
      if (action === 'retry' ? !isRetriable(job) : job.state !== 'dead')
        throw new JobError('INVALID_JOB_STATE', `job ${reference} is ${stateText(job)}; nothing was changed`)
      jobs.push(job)
    }
    const [effect, warning] = action === 'retry' ? ['retried', RETRIES_WARNING] : ['discarded', DISCARD_WARNING]
    const apply: DeadJobsPlan['apply'] = async timeoutMs => {
      const result = await this.#lists.resolve(action, references === null ? 'all' : jobs, timeoutMs)
      const done = `${counted(result.count, 'dead job')} ${effect}; the queue has ${counted(result.remaining, 'dead job')}.`
      return {
        ...result,
        message: result.problem === null ? done : `${done} Not all were ${effect}: ${result.problem}.`
      }
    }
    const count = references === null ? await this.#lists.deadCount() : jobs.length
    return { jobs: references === null ? null : jobs, count, effect, warnings: [warning], apply }
  }

  get #lists(): JobLists {
    if (this.#options.lists === undefined) throw new TypeError('JobOperations needs the option lists for this')
    return this.#options.lists
  }

  /** Null also if the cluster cannot list jobs, or the search takes too long. The caller has another way then. */
  async #listed(find: (lists: JobLists) => ReturnType<JobLists['find']>): Promise<JobDetails | null> {
    const { lists, topic } = this.#options
    try {
      const job = lists === undefined ? null : await find(lists)
      return job && listedDetails(topic, job)
    } catch (error) {
      if (['UNSUPPORTED', 'SEARCH_INCOMPLETE'].includes((error as { code?: string }).code ?? '')) return null
      throw error
    }
  }

  #planMove(jobs: readonly JobDetails[], runAtMs: number | null): JobPlan {
    const effect = runAtMs === null ? 'due now' : `due at ${new Date(runAtMs).toISOString()}`
    const move = async (job: JobDetails): Promise<string | null> => {
      const result = await this.#control.move(job, runAtMs ?? 0)
      return result === 'moved' ? null : `it has ${result === 'running' ? 'started' : 'ended'} meanwhile`
    }
    const warnings = jobs.some(({ state }) => state === 'blocked') ? [BLOCKED_WARNING] : []
    const message = `Moved ${nameOf(jobs)}: ${effect}, with the same attempts.`
    return { action: 'moved', jobs, effect, warnings, apply: () => changeEach(jobs, 'moved', move).then(() => message) }
  }

  async #unfinished(reference: string): Promise<JobDetails[]> {
    const { topic } = this.#options
    return (await this.#control.find(reference)).map(({ partition, record, state, attempts, runAt: runAtMs }) => {
      return { ...recordFields(partition, record), topic, state, attempts, runAtMs, deadLetter: null }
    })
  }

  /** Searches the dead letters. `finished` is what the queue has recorded about the job. */
  async #dead(reference: string, finished: JobDetails | null): Promise<JobDetails> {
    const { deadLetterTopic, deadJobs } = this.#options
    const job = await deadLetterTopic()
      .then(topic => (topic === null ? null : deadJobs.find(topic, reference)))
      .catch((error: Error) => {
        if (error instanceof JobError) throw error
        error.message = `no unfinished job is ${reference}, and the dead letters cannot be searched: ${error.message}`
        throw error
      })
    if (job !== null) return job
    const state = finished === null ? 'completed, cancelled or unknown' : stateText(finished)
    throw new JobError('JOB_NOT_FOUND', `job ${reference} is ${state}, and has no dead letter`)
  }
}

function isRetriable({ state }: JobDetails): boolean {
  return state === 'dead' || state === 'discarded'
}

/** Returns the jobs, unless there is none or one of them cannot be changed. */
function waiting(reference: string, jobs: readonly JobDetails[]): readonly JobDetails[] {
  if (jobs.length === 0)
    throw new JobError('JOB_NOT_FOUND', `job ${reference} is completed, cancelled, dead or unknown`)
  const busy = jobs.find(({ state }) => state === 'inFlight' || state === 'deadLetterPending')
  if (busy === undefined) return jobs
  const position = `${busy.partition}:${busy.offset}`
  throw new JobError('INVALID_JOB_STATE', `job ${reference} at ${position} is ${stateText(busy)}; nothing was changed`)
}

/** `change` resolves with the reason why it has not changed a job, or null. */
async function changeEach(
  jobs: readonly JobDetails[],
  action: string,
  change: (job: JobDetails) => Promise<string | null>
): Promise<void> {
  for (const [index, job] of jobs.entries()) {
    const progress = index === 0 ? '' : `; ${index} of the ${jobs.length} jobs with this id were ${action}`
    const problem = await change(job).catch((error: Error) => {
      error.message += progress
      throw error
    })
    if (problem !== null)
      throw new JobError('INVALID_JOB_STATE', `job ${job.id} was not ${action}: ${problem}${progress}`)
  }
}

function nameOf(jobs: readonly JobDetails[]): string {
  return `${jobs.length === 1 ? 'job' : `${jobs.length} jobs with the id`} ${jobs[0]?.id}`
}
