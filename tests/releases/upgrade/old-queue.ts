// A job queue that the earlier release creates, with finished, waiting and delayed jobs, job ids and a schedule.
import assert from 'node:assert/strict'
import type { AddedJob, Queue } from '@streambus/client/queue'
import { eventually } from '../../../tools/wait.ts'
import { WAIT_MS_MAX } from './record-load.ts'
import { importQueue, type Release, WORKING_TREE } from './release.ts'

const [NAME, SCHEDULE, DELAYED] = ['old-queue', 'tick', 'delayed']
const PERIOD_SECONDS = 2
const JOBS_PER_ROUND = 6
const DAY_MS = 86_400_000

export class OldQueue {
  readonly #release: Release
  /** Every acknowledged job, by its id, which is also its data. */
  readonly #added = new Map<string, AddedJob>()
  readonly #finished = new Set<string>()
  /** The times of the schedule's occurrences that have run. */
  readonly #occurrences = new Set<number>()
  readonly #runAt = Date.now() + DAY_MS

  private constructor(release: Release) {
    this.#release = release
  }

  /** The delayed job is the first, so the broker must remember each later job that finishes in its partition. */
  static async create(release: Release, bootstrap: string): Promise<OldQueue> {
    const created = new OldQueue(release)
    await using queue = await open(release, bootstrap)
    created.#added.set(DELAYED, await queue.add(DELAYED, { id: DELAYED, runAt: created.#runAt }))
    await queue.schedule(SCHEDULE, { cron: `*/${PERIOD_SECONDS} * * * * *`, data: SCHEDULE })
    await created.#addJobs(queue)
    return created
  }

  /** With the client of each release: checks all jobs, runs those that wait, and leaves new ones for the next call. */
  async verify(bootstrap: string): Promise<void> {
    for (const release of [WORKING_TREE, this.#release]) {
      await using queue = await open(release, bootstrap)
      await this.#checkJobs(queue)
      await this.#runJobs(
        queue,
        [...this.#added.keys()].filter(id => id !== DELAYED)
      )
      await this.#addJobs(queue)
    }
  }

  /** Makes the delayed job due, and runs all jobs. Resolves with a summary. */
  async finish(bootstrap: string): Promise<string> {
    await using queue = await open(WORKING_TREE, bootstrap)
    assert.equal(await queue.move(DELAYED, { delay: 0 }), 'moved')
    await this.#runJobs(queue, [...this.#added.keys()])
    return `${this.#finished.size} jobs and ${this.#occurrences.size} occurrences of the schedule have run`
  }

  async #addJobs(queue: Queue<string>): Promise<void> {
    for (let count = 0; count < JOBS_PER_ROUND; count++) {
      const id = `job-${this.#added.size}`
      this.#added.set(id, await queue.add(id, { id }))
    }
  }

  async #checkJobs(queue: Queue<string>): Promise<void> {
    for (const [id, { partition, offset }] of this.#added) {
      const job = await queue.getJob(id)
      if (this.#finished.has(id)) assert.equal(job, null)
      else assert.partialDeepStrictEqual(job, { data: id, state: id === DELAYED ? 'delayed' : 'ready' })
      if (id === DELAYED) assert.equal(job?.runAt, this.#runAt)
      assert.partialDeepStrictEqual(await queue.add('again', { id }), { id, partition, offset, isDuplicate: true })
    }
  }

  /** Runs a worker until exactly the jobs `ids` are finished, and the schedule has a new occurrence and no gap. */
  async #runJobs(queue: Queue<string>, ids: readonly string[]): Promise<void> {
    const sinceMs = Date.now()
    const runs = new Set<string>()
    const worker = queue.work(({ id, data }) => {
      if (data === SCHEDULE) this.#occurrences.add(Date.parse(id.slice(`${SCHEDULE}@`.length)))
      else runs.add(data)
    })
    await eventually(async () => {
      assert.deepEqual(runs, new Set(ids.filter(id => !this.#finished.has(id))))
      for (const id of runs) assert.equal(await queue.getJob(id), null)
      const [firstMs, lastMs] = [Math.min(...this.#occurrences), Math.max(...this.#occurrences)]
      assert(lastMs > sinceMs, 'the schedule adds no job')
      assert.equal(
        this.#occurrences.size,
        (lastMs - firstMs) / (PERIOD_SECONDS * 1_000) + 1,
        'an occurrence is missing'
      )
    }, WAIT_MS_MAX)
    await worker.close()
    for (const id of runs) this.#finished.add(id)
  }
}

async function open(release: Release, bootstrap: string): Promise<Queue<string>> {
  return new (await importQueue(release))<string>(NAME, { bootstrap, partitions: 2, replicationFactor: 3 })
}
