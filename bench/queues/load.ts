// What the queue benchmarks of all systems share: the job, how a backlog is added, and how its rate is measured.

/** About 100 bytes of JSON. */
export const JOB = { to: 'ada@example.com', template: 'welcome', text: 'x'.repeat(48) }
const JOBS_PER_BATCH = 1000

export interface NoOpLoad {
  readonly concurrency: number
  /** The backlog before the worker starts. */
  readonly jobs: number
  /** The measurement ends after this time, or earlier if all jobs are completed. */
  readonly durationMs: number
  /** Whether each job has a unique id. The measurement then includes adding, which is when ids are checked. */
  readonly hasIds?: boolean
}

/** Calls `add` with the job numbers of one batch at a time. */
export async function addAll(jobs: number, add: (numbers: number[]) => Promise<unknown>): Promise<void> {
  for (let added = 0; added < jobs; added += JOBS_PER_BATCH) {
    await add(Array.from({ length: Math.min(JOBS_PER_BATCH, jobs - added) }, (_, index) => added + index))
  }
}

export const jobIdOf = (number: number): string => `job-${number}`

/** Measures completions per second, from the start of the first job. For jobs with ids, from the meter's creation. */
export class RateMeter {
  readonly #load: NoOpLoad
  readonly #result = Promise.withResolvers<number>()
  #startMs: number | null = null
  #count = 0

  constructor(load: NoOpLoad) {
    this.#load = load
    if (load.hasIds) this.started()
  }

  get rate(): Promise<number> {
    return this.#result.promise
  }

  started(): void {
    this.#startMs ??= performance.now()
  }

  completed(): void {
    const elapsedMs = performance.now() - (this.#startMs ?? Number.NaN)
    const isOver = ++this.#count >= this.#load.jobs || elapsedMs >= this.#load.durationMs
    if (isOver) this.#result.resolve((this.#count * 1000) / elapsedMs)
  }
}
